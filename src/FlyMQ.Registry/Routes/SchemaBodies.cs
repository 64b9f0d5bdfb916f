using System.Text.Json.Nodes;
using FlyMQ.Admin.Contracts;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Routes;

/// <summary>Turns the admin API's bodies into the registry's requests. It throws as <see cref="SchemaRequest.Read"/> does.</summary>
public static class SchemaBodies
{
    private const int MaxAttachedTokens = 10_000;

    public static SchemaRequest RequestOf(NewSchema body) =>
        SchemaRequest.Read(FieldsOf(body)) with
        {
            IsOfOperator = true,
        };

    public static SchemaRequest RequestOf(ImportSchema body)
    {
        var fields = FieldsOf(new(body.Schema, body.Type, body.References, body.Metadata, body.RuleSet));
        fields["guid"] = body.Guid;
        return SchemaRequest.Read(fields) with { Id = body.Id, Version = body.Version };
    }

    /// <summary>The body as the registry's port gets it, so that one reader judges both.</summary>
    private static JsonObject FieldsOf(NewSchema body) =>
        new()
        {
            ["schemaType"] = body.Type,
            ["schema"] = body.Schema,
            ["references"] = new JsonArray([
                .. (body.References ?? []).Select(reference =>
                    reference is null
                        ? null
                        : new JsonObject
                        {
                            ["name"] = reference.Name,
                            ["subject"] = reference.Subject,
                            ["version"] = reference.Version ?? -1,
                        }
                ),
            ]),
            ["metadata"] = NodeOf(body.Metadata),
            ["ruleSet"] = NodeOf(body.RuleSet),
        };

    private static JsonNode? NodeOf(string? json) =>
        json is null ? null : JsonText.Parse(json, Budget.ToParse(MaxAttachedTokens));
}
