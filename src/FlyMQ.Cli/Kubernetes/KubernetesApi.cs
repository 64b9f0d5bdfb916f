using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Cli.Connections;

namespace FlyMQ.Cli.Kubernetes;

/// <summary>Sends requests to Kubernetes as a pod's service account, in that pod's namespace.</summary>
internal sealed class KubernetesApi : IDisposable
{
    private readonly string _account;
    private readonly string _namespace;
    private readonly HttpClient _http;

    /// <param name="account">The folder with <c>token</c>, <c>ca.crt</c> and <c>namespace</c>.</param>
    /// <exception cref="IOException">The folder lacks one of them.</exception>
    public KubernetesApi(Uri server, string account)
    {
        _account = account;
        _namespace = File.ReadAllText(Path.Combine(account, "namespace")).Trim();
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        try
        {
            trust.CustomTrustStore.ImportFromPemFile(Path.Combine(account, "ca.crt"));
        }
        catch (CryptographicException error)
        {
            throw new IOException($"ca.crt in {account} cannot be used: {error.Message}", error);
        }

        var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } };
        _http = new HttpClient(handler) { BaseAddress = server, Timeout = TimeSpan.FromSeconds(30) };
    }

    /// <param name="group">Such as <c>api/v1</c>.</param>
    /// <param name="path">What follows the namespace.</param>
    /// <exception cref="ApiException">Kubernetes has refused, or has not answered.</exception>
    public async Task<JsonNode> SendAsync(
        HttpMethod method,
        string group,
        string path,
        JsonNode? body,
        CancellationToken cancellation
    )
    {
        var type = method == HttpMethod.Patch ? "application/merge-patch+json" : "application/json";
        using var request = new HttpRequestMessage(method, $"{group}/namespaces/{_namespace}/{path}")
        {
            Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, type),
        };
        // The kubelet renews the token.
        var token = await File.ReadAllTextAsync(Path.Combine(_account, "token"), cancellation);
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token.Trim());
        try
        {
            using var response = await _http.SendAsync(request, cancellation);
            var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancellation)) ?? new JsonObject();
            return response.IsSuccessStatusCode
                ? answer
                : throw new ApiException($"Kubernetes answers: {answer["message"]}", StatusOf(response.StatusCode));
        }
        catch (Exception error)
            when (error is HttpRequestException or JsonException or TaskCanceledException
                && !cancellation.IsCancellationRequested
            )
        {
            throw new ApiException(
                $"Kubernetes does not answer at {_http.BaseAddress}: {(error is JsonException ? "The answer is no JSON." : error.Message)}"
            );
        }
    }

    public void Dispose() => _http.Dispose();

    // Its own errors and its rate limit pass like a restart does.
    private static int StatusOf(HttpStatusCode status) =>
        (int)(
            status is HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests
                ? HttpStatusCode.ServiceUnavailable
                : status
        );
}
