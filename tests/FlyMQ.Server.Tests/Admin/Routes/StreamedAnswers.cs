using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using Microsoft.OpenApi.Reader;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>The schemas of routes that write their answers themselves, so that no type describes them.</summary>
internal static class StreamedAnswers
{
    private const string Json = "application/json";

    private const string Page = """
        {
          "type": "object",
          "required": ["events", "next"],
          "properties": {
            "events": { "type": "array", "items": { "$ref": "#/components/schemas/AuditEvent" } },
            "next": { "type": ["integer", "null"], "format": "int64" },
            "nodes": { "type": "array", "items": { "type": "integer", "format": "int32" } },
            "missing_nodes": { "type": "array", "items": { "type": "integer", "format": "int32" } }
          }
        }
        """;

    private const string Head = """
        {
          "type": "object",
          "required": ["seq", "hash"],
          "properties": {
            "seq": { "type": "integer", "format": "int64" },
            "hash": { "type": "string" },
            "node_id": { "type": "integer", "format": "int32" }
          }
        }
        """;

    /// <summary>The content of the answer to a GET; null if the route has a type for it.</summary>
    /// <param name="path">The part below <c>/api/v1</c>.</param>
    public static Dictionary<string, IOpenApiMediaType>? Of(string path, OpenApiDocument document)
    {
        var text = new OpenApiMediaType { Schema = new OpenApiSchema { Type = JsonSchemaType.String } };
        return path switch
        {
            "/openapi.json" => new()
            {
                [Json] = new OpenApiMediaType { Schema = new OpenApiSchema { Type = JsonSchemaType.Object } },
            },
            "/audit/events" => new()
            {
                [Json] = new OpenApiMediaType { Schema = Component("AuditPage", Page, document) },
            },
            "/audit/head" => new()
            {
                [Json] = new OpenApiMediaType { Schema = Component("AuditHead", Head, document) },
            },
            "/audit/export" => new()
            {
                [Json] = new OpenApiMediaType
                {
                    Schema = new OpenApiSchema { Type = JsonSchemaType.Array, Items = Event(document) },
                },
                ["application/jsonl"] = text,
                ["text/csv"] = text,
            },
            _ => null,
        };
    }

    private static OpenApiSchemaReference Event(OpenApiDocument document)
    {
        var schema = JsonNode.Parse(
            File.ReadAllText(Path.Combine(Repository.Root, "docs", "audit-event.schema.json"))
        )!;
        schema.AsObject().Remove("$schema");
        return Component("AuditEvent", schema.ToJsonString(), document);
    }

    private static OpenApiSchemaReference Component(string name, string json, OpenApiDocument document)
    {
        var schema = OpenApiModelFactory.Parse<OpenApiSchema>(
            json,
            OpenApiSpecVersion.OpenApi3_1,
            document,
            out var diagnostic,
            "json"
        );
        Assert.Empty(diagnostic.Errors);
        document.AddComponent<IOpenApiSchema>(name, schema!);
        return new OpenApiSchemaReference(name, document);
    }
}
