using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// Gets tokens for client credentials (RFC 6749, section 4.4). It follows no redirect, and its errors have nothing of an
/// answer but the status and a standard code, because the address may be that of any service.
/// </summary>
internal sealed class TokenEndpoint(Uri address, string clientId, string secret, string? scope, TlsClient tls)
{
    private const int MaxAnswerBytes = 1 << 20;

    /// <summary>The life of a token whose answer names none, and the longest that is believed.</summary>
    private const int UsualSeconds = 60,
        LongestSeconds = 86_400;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private string Failure => $"Cannot get a token for {clientId} from {address.GetLeftPart(UriPartial.Path)}.";

    /// <exception cref="IOException">The endpoint cannot be asked now.</exception>
    /// <exception cref="RefusedException">It refuses the credentials, is not trusted, or gives no token.</exception>
    public async Task<(string Token, TimeSpan Life)> AskAsync()
    {
        string? distrust = null;
        using var handler = new SocketsHttpHandler
        {
            SslOptions = tls.OptionsFor(address.IdnHost, reason => distrust = reason),
            AllowAutoRedirect = false,
            UseProxy = !address.IsLoopback,
            ActivityHeadersPropagator = null,
        };
        using var http = new HttpClient(handler) { Timeout = Timeout, MaxResponseContentBufferSize = MaxAnswerBytes };
        using var request = NewRequest();
        try
        {
            using var answer = await http.SendAsync(request).ConfigureAwait(false);
            return TokenIn(answer.StatusCode, await answer.Content.ReadAsByteArrayAsync().ConfigureAwait(false));
        }
        catch (HttpRequestException error) when (distrust is not null)
        {
            throw new RefusedException(Refusal.Authentication, $"{Failure} Its certificate {distrust}.", error);
        }
        catch (HttpRequestException error)
        {
            // The message of a malformed answer quotes it.
            var reason =
                error.HttpRequestError == HttpRequestError.InvalidResponse ? "It does not speak HTTP." : error.Message;
            throw new IOException($"{Failure} {reason}");
        }
        catch (OperationCanceledException error)
        {
            throw new IOException($"{Failure} It has not answered in time.", error);
        }
    }

    /// <returns>The texts and numbers at the top of an object. None if the body is something else.</returns>
    private static Dictionary<string, string> FieldsOf(byte[] body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return json
                .RootElement.EnumerateObject()
                .Where(field => field.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number)
                .DistinctBy(field => field.Name)
                .ToDictionary(field => field.Name, field => field.Value.ToString());
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    private HttpRequestMessage NewRequest()
    {
        Dictionary<string, string> form = new() { ["grant_type"] = "client_credentials" };
        if (!string.IsNullOrEmpty(scope))
        {
            form["scope"] = scope;
        }

        return new HttpRequestMessage(HttpMethod.Post, address)
        {
            Content = new FormUrlEncodedContent(form),
            Headers =
            {
                // Like Kafka's clients, and unlike the RFC, it does not percent-encode the two.
                Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{clientId}:{secret}"))),
                Accept = { new("application/json") },
                // Some firewalls refuse requests without this header.
                UserAgent = { new("FlyMQ", productVersion: null) },
            },
        };
    }

    private (string Token, TimeSpan Life) TokenIn(HttpStatusCode status, byte[] body)
    {
        var fields = FieldsOf(body);
        if ((int)status is < 200 or > 299)
        {
            var code = fields.GetValueOrDefault("error")
                is (
                        "invalid_request"
                        or "invalid_client"
                        or "invalid_grant"
                        or "invalid_scope"
                        or "unauthorized_client"
                        or "unsupported_grant_type"
                        or "access_denied"
                    )
                    and var known
                ? $" ({known})"
                : "";
            var message = $"{Failure} It answers {(int)status}{code}.";
            throw status
                is >= HttpStatusCode.InternalServerError
                    or HttpStatusCode.TooManyRequests
                    or HttpStatusCode.RequestTimeout
                ? new IOException(message)
                : new RefusedException(Refusal.Authentication, message);
        }

        if (
            fields.GetValueOrDefault("access_token") is not [_, ..] token
            || token.AsSpan().ContainsAnyExceptInRange('!', '~')
        )
        {
            throw new RefusedException(Refusal.Authentication, $"{Failure} Its answer has no access_token.");
        }

        var hasLife = long.TryParse(
            fields.GetValueOrDefault("expires_in"),
            CultureInfo.InvariantCulture,
            out var seconds
        );
        return (token, TimeSpan.FromSeconds(hasLife ? Math.Clamp(seconds, 1, LongestSeconds) : UsualSeconds));
    }
}
