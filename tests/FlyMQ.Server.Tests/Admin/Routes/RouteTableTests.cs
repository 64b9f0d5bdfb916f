using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routes;
using FlyMQ.Admin.Routing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>Holds the documents to the routes. The broker serves the OpenAPI file, so it needs no code to make one.</summary>
[Collection(nameof(SharedBroker))]
public sealed class RouteTableTests(SharedBroker shared)
{
    private static readonly string Docs = Path.Combine(Repository.Root, "docs");

    internal static List<(string Method, string Pattern, RouteInfo Info)> Routes
    {
        get
        {
            using var app = NewApplication();
            return
            [
                .. from endpoint in ((IEndpointRouteBuilder)app)
                    .DataSources.SelectMany(s => s.Endpoints)
                    .Cast<RouteEndpoint>()
                select (
                    endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods[0],
                    endpoint.RoutePattern.RawText![AdminPaths.Root.Length..],
                    endpoint.Metadata.GetMetadata<RouteInfo>()
                        ?? throw new InvalidOperationException($"{endpoint} declares no right.")
                ),
            ];
        }
    }

    [Fact]
    public void Each_route_declares_a_right_and_the_manual_names_it()
    {
        var rows = File.ReadAllLines(Path.Combine(Docs, "admin-api.md"));
        Assert.Equal(
            ["/me", "/openapi.json"],
            Routes.Where(r => r.Info.Right.Operation is null).Select(r => r.Pattern)
        );
        foreach (var (method, pattern, info) in Routes)
        {
            var row = Assert.Single(rows, row => row.StartsWith($"| `{method} {pattern}` |", StringComparison.Ordinal));
            Assert.StartsWith($" {RightOf(info.Right)}", row.Split('|')[2], StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_OpenAPI_document_says_what_the_routes_say()
    {
        await using var app = NewApplication();
        await app.StartAsync(TestContext.Current.CancellationToken);
        var document = await app
            .Services.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1")
            .GetOpenApiDocumentAsync(TestContext.Current.CancellationToken);
        var text =
            await document.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1, TestContext.Current.CancellationToken)
            + "\n";
        if (Environment.GetEnvironmentVariable("FLYMQ_WRITE_DOCS") == "1")
        {
            await File.WriteAllTextAsync(
                Path.Combine(Docs, "openapi.json"),
                text,
                TestContext.Current.CancellationToken
            );
        }

        var served = await shared.Api.Http.GetStringAsync("openapi.json", TestContext.Current.CancellationToken);
        Assert.True(
            served == text,
            "docs/openapi.json is stale: run this test with FLYMQ_WRITE_DOCS=1, and build again"
        );
        Assert.NotNull(
            JsonNode.Parse(served)!["components"]!["schemas"]!["CreateTopic"]!["properties"]!["replication_factor"]
        );
    }

    private static string RightOf(RouteRight right) =>
        right.Operation is null
            ? "none"
            : $"{right.Operation} {right.Type.ToString().Replace("Id", " id", StringComparison.Ordinal).ToLowerInvariant()}";

    private static WebApplication NewApplication()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        AdminRouter
            .AddServices(builder.Services)
            .AddOpenApi(options =>
                options.AddOperationTransformer(DescribeAsync).AddDocumentTransformer(DescribeAsync)
            );
        // The converter of times would hide their type from the generator.
        builder.Services.ConfigureHttpJsonOptions(options => options.SerializerOptions.Converters.Clear());
        builder.Services.ConfigureHttpJsonOptions(options =>
            options.SerializerOptions.TypeInfoResolverChain.Add(new StreamBodies())
        );
        var app = builder.Build();
        AllRoutes.Map(app);
        return app;
    }

    private static Task DescribeAsync(
        OpenApiDocument document,
        OpenApiDocumentTransformerContext context,
        CancellationToken cancellation
    )
    {
        document.Info = new OpenApiInfo { Title = "FlyMQ admin API", Version = "1" };
        document.Servers = [];
        document.AddComponent<IOpenApiSecurityScheme>(
            "basic",
            new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "basic" }
        );
        document.Security =
        [
            new OpenApiSecurityRequirement { [new OpenApiSecuritySchemeReference("basic", document)] = [] },
        ];
        return Task.CompletedTask;
    }

    private static async Task DescribeAsync(
        OpenApiOperation operation,
        OpenApiOperationTransformerContext context,
        CancellationToken cancellation
    )
    {
        var (route, info) = (
            context.Description,
            context.Description.ActionDescriptor.EndpointMetadata.OfType<RouteInfo>().Single()
        );
        var path = $"/{route.RelativePath}"[AdminPaths.Root.Length..];
        var isList = route.SupportedResponseTypes.Any(r => r.Type?.Name == typeof(Page<>).Name);
        operation.OperationId ??= OperationIds.Of(route.HttpMethod!, path, isList);
        if (route.HttpMethod == "GET" && StreamedAnswers.Of(path, context.Document!) is { } content)
        {
            operation.Responses!["200"] = new OpenApiResponse { Description = "OK", Content = content };
        }

        operation.Description = $"Right: {RightOf(info.Right)}";
        operation.Parameters =
        [
            .. from part in route.RelativePath!.Split('/')
            where part[0] == '{'
            select new OpenApiParameter
            {
                Name = part[1..^1],
                In = ParameterLocation.Path,
                Required = true,
                Schema = SchemaOf("string"),
            },
            .. from p in route.HttpMethod is "GET" or "HEAD"
                ? info.Parameters
                : [.. info.Parameters, QueryParameter.DryRun]
            select new OpenApiParameter
            {
                Name = p.Name,
                In = ParameterLocation.Query,
                Description = p.Description,
                Schema = SchemaOf(p.Type),
            },
        ];
        context.Document!.AddComponent<IOpenApiSchema>(
            nameof(ApiProblem),
            await context.GetOrCreateSchemaAsync(typeof(ApiProblem), null, cancellation)
        );
        operation.Responses!["default"] = new OpenApiResponse
        {
            Description = "An error",
            Content = new Dictionary<string, IOpenApiMediaType>
            {
                ["application/problem+json"] = new OpenApiMediaType
                {
                    Schema = new OpenApiSchemaReference(nameof(ApiProblem), context.Document),
                },
            },
        };
    }

    private static OpenApiSchema SchemaOf(string type) =>
        new()
        {
            Type = Enum.Parse<JsonSchemaType>(type, ignoreCase: true),
            Items = type == "array" ? SchemaOf("string") : null,
        };

    /// <summary>The generator asks for the JSON type of a body of bytes too, which the broker never needs.</summary>
    private sealed class StreamBodies : IJsonTypeInfoResolver
    {
        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
            type == typeof(Stream) ? new DefaultJsonTypeInfoResolver().GetTypeInfo(type, options) : null;
    }
}
