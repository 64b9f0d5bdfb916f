using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Registry.Routes;

/// <summary>One request to the registry: the names in its path, its parameters and its body.</summary>
/// <param name="values">The parts of the path that its route leaves open.</param>
/// <param name="cancellation">The client is gone, or its time is over.</param>
internal sealed class RegistryCall(
    HttpContext context,
    IReadOnlyList<string> values,
    RegistryRights rights,
    LargeTurn turn,
    CancellationToken cancellation
)
{
    /// <summary>A schema of the greatest size, in which most characters are escaped.</summary>
    private const int MaxBodyBytes = (2 * SchemaLimits.MaxBytes) + (256 << 10);

    /// <summary>The names, values and brackets of a body.</summary>
    private const int MaxBodyTokens = 10_000;

    public RegistryRights Rights => rights;

    public CancellationToken Cancellation => cancellation;

    public RegistryCaller Caller => field ??= new(rights, cancellation) { Normalizes = Flag("normalize") };

    public RegistryAnswer Answer { get; } = new(context.Response, turn, cancellation);

    /// <summary>The first open part of the path, as it is.</summary>
    public string Value => values[0];

    public string Subject => SubjectNames.Require(values[0]);

    /// <summary>The subject of a route that also serves the global settings; null for those.</summary>
    public string? SubjectOrGlobal =>
        values is [] || SubjectNames.WithoutContext(values[0]).Length == 0 ? null : Subject;

    /// <summary>The version in the path; null for the latest.</summary>
    public int? Version =>
        values[1] is "-1" || values[1].Equals("latest", StringComparison.OrdinalIgnoreCase) ? null
        : int.TryParse(values[1], NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
        : throw new RegistryError(
            RegistryError.InvalidVersion,
            $"The version {SchemaException.Quote(values[1])} is not valid; accepted: 1 to {int.MaxValue}, -1 or latest."
        );

    public bool HasVersion => values.Count > 1;

    /// <summary>Whether a parameter is true. .NET's client writes <c>False</c>.</summary>
    public bool Flag(string name) => string.Equals(Parameter(name), "true", StringComparison.OrdinalIgnoreCase);

    public string? Parameter(string name) => Parameters(name).FirstOrDefault();

    public IEnumerable<string> Parameters(string name) => context.Request.Query[name].OfType<string>();

    /// <summary>The part of a list that <c>offset</c> and <c>limit</c> ask for. A negative limit is none.</summary>
    public IEnumerable<T> Page<T>(IEnumerable<T> all) =>
        all.Skip(Number("offset") ?? 0).Take(Number("limit") is { } limit and >= 0 ? limit : int.MaxValue);

    /// <exception cref="RegistryError">It is too large, or no JSON object.</exception>
    public async Task<JsonObject> BodyAsync()
    {
        // The server's own bound would end the connection, and the client would not learn why.
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = 4L * MaxBodyBytes;
        var body = new ArrayBufferWriter<byte>();
        for (var read = -1; read != 0; body.Advance(read))
        {
            if (Math.Max(body.WrittenCount, context.Request.ContentLength ?? 0) > MaxBodyBytes)
            {
                throw new RegistryError(
                    RegistryError.TooLarge,
                    $"The request has more than {MaxBodyBytes} bytes. A schema may have {SchemaLimits.MaxBytes}."
                );
            }

            await turn.TakeIfLargeAsync(body.WrittenCount, cancellation).ConfigureAwait(false);
            read = await context.Request.Body.ReadAsync(body.GetMemory(4096), cancellation).ConfigureAwait(false);
        }

        return ObjectOf(body.WrittenSpan);
    }

    private static JsonObject ObjectOf(ReadOnlySpan<byte> body)
    {
        try
        {
            return (
                    Utf8.IsValid(body)
                        ? JsonText.Parse(Encoding.UTF8.GetString(body), Budget.ToParse(MaxBodyTokens))
                        : null
                ) as JsonObject
                ?? throw new RegistryError(
                    StatusCodes.Status400BadRequest,
                    "The body has to be a JSON object in UTF-8."
                );
        }
        catch (SchemaException error)
        {
            throw error.IsTooLarge
                ? new RegistryError(
                    RegistryError.TooLarge,
                    $"The body has more than {MaxBodyTokens} tokens, or more than {SchemaLimits.MaxDepth} levels."
                )
                : new RegistryError(StatusCodes.Status400BadRequest, $"The body is not accepted. {error.Message}");
        }
    }

    private int? Number(string name) =>
        Parameter(name) is not { Length: > 0 } text ? null
        : int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new RegistryError(
            StatusCodes.Status400BadRequest,
            $"The parameter {name} is {SchemaException.Quote(text)}; accepted: a whole number."
        );
}
