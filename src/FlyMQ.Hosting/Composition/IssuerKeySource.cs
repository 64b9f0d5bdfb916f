using System.Text.Json;
using FlyMQ.Hosting.Options;
using FlyMQ.Observability.Otlp;
using FlyMQ.Security.Bearer;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Composition;

/// <summary>
/// Reads the keys of the issuer of OAuth tokens, from a file or from an address. The address may be that of a discovery
/// document (OpenID Connect Discovery, RFC 8414), which names the address of the keys.
/// </summary>
internal static class IssuerKeySource
{
    private const int MaxBytes = 1 << 20;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    /// <returns>A function that reads the key set, for one caller at a time.</returns>
    /// <exception cref="InvalidDataException">The file of certificates cannot be used.</exception>
    public static Func<CancellationToken, Task<string>> Of(BearerOptions options, ILogger logger)
    {
        var location = options.Keys!;
        if (!IsAddress(location))
        {
            return cancellation => File.ReadAllTextAsync(location, cancellation);
        }

        var settings = new EndpointSettings($"{OAuthKeys.Section.Name}.")
        {
            Authorities = options.CertificateFile,
            FollowsRedirects = true,
            MaxAnswerBytes = MaxBytes,
        };
        // It lives as long as the process.
        var client = new EndpointClient(settings, new EndpointEvents(logger));
        return async cancellation =>
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            ending.CancelAfter(Limit);
            var address = new Uri(location);
            var text = await GetAsync(client, address, ending.Token);
            return KeysAddressIn(text, address, options.Issuer) is { } keys
                ? await GetAsync(client, keys, ending.Token)
                : text;
        };
    }

    internal static bool IsAddress(string location) =>
        location.StartsWith("https://", StringComparison.OrdinalIgnoreCase)
        || location.StartsWith("http://", StringComparison.OrdinalIgnoreCase);

    private static async Task<string> GetAsync(EndpointClient client, Uri address, CancellationToken cancellation)
    {
        string problem;
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, address);
            using var response = await client.SendAsync(request, cancellation);
            if (response.IsSuccessStatusCode)
            {
                return await response.Content.ReadAsStringAsync(cancellation);
            }

            problem = client.Describe(address, $"it answers {(int)response.StatusCode} {response.ReasonPhrase}");
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            problem = client.Describe(address, e);
        }

        throw new IOException($"{address.Scheme}://{address.Authority}{address.AbsolutePath}: {problem}");
    }

    /// <returns>Null if the text is no discovery document.</returns>
    private static Uri? KeysAddressIn(string text, Uri source, string? issuer)
    {
        using var document = Parse(text);
        if (TextOf(document.RootElement, "jwks_uri") is not { } keys)
        {
            return null;
        }

        if (TextOf(document.RootElement, "issuer") is var named && named != issuer)
        {
            throw new InvalidDataException(
                $"The discovery document is that of the issuer \"{named}\", and {OAuthKeys.Issuer.Name} is \"{issuer}\"."
            );
        }

        return
            Uri.TryCreate(keys, UriKind.Absolute, out var address)
            && (address.Scheme == Uri.UriSchemeHttps || address.Scheme == source.Scheme)
            ? address
            : throw new InvalidDataException(
                $"The discovery document has the jwks_uri \"{keys}\"; accepted: an address with https://."
            );
    }

    private static JsonDocument Parse(string text)
    {
        try
        {
            return JsonDocument.Parse(
                text,
                new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip }
            );
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                "The answer is not JSON; accepted: a key set (JWKS) or a discovery document.",
                e
            );
        }
    }

    private static string? TextOf(JsonElement document, string name) =>
        document.ValueKind == JsonValueKind.Object
        && document.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;
}
