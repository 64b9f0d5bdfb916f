using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using FlyMQ.Base.Files;

namespace FlyMQ.Cli.Connections;

/// <summary>Asks the admin API of a broker.</summary>
internal sealed class ApiClient : IDisposable
{
    // A long trail takes its time, so only the connection has a limit.
    private readonly HttpClient _http = new(new SocketsHttpHandler { ConnectTimeout = TimeSpan.FromSeconds(10), AllowAutoRedirect = false, UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };

    private readonly string _user;

    public ApiClient(Uri url, string user, string password)
    {
        HomeFolder.Ensure();
        _user = user;
        // A proxy may have the API at a path of its own.
        _http.BaseAddress = new Uri(url.GetLeftPart(UriPartial.Path).TrimEnd('/') + '/');
        LogInWith(password);
        _http.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue("flymq-cli", null));
    }

    /// <summary>The password as it was given, if that had a line end. Released brokers took it for a part of admin's password.</summary>
    public string? WithLineEnd { get; set; }

    public Uri Url => _http.BaseAddress!;

    public string User => _user;

    /// <summary>Sends any request, and reads its whole answer, whatever the status.</summary>
    public Task<HttpResponseMessage> ExchangeAsync(HttpRequestMessage request, CancellationToken cancellation) => _http.SendAsync(request, cancellation);

    /// <summary>Gets what is at a path, while it arrives.</summary>
    /// <exception cref="IOException">The broker does not answer, or refuses; the message says why.</exception>
    public async Task<Stream> GetAsync(string path, CancellationToken cancellation) => await (await SendAsync(path, cancellation)).Content.ReadAsStreamAsync(cancellation);

    /// <summary>The same with the answer's headers.</summary>
    /// <inheritdoc cref="GetAsync"/>
    public async Task<HttpResponseMessage> SendAsync(string path, CancellationToken cancellation)
    {
        HttpResponseMessage response;
        try
        {
            response = await _http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead, cancellation);
        }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new IOException($"{_http.BaseAddress} does not answer: {error.Message}", error);
        }

        if (response.StatusCode == HttpStatusCode.Unauthorized && WithLineEnd is { } password)
        {
            response.Dispose();
            WithLineEnd = null;
            LogInWith(password);
            return await SendAsync(path, cancellation);
        }

        return response.IsSuccessStatusCode
            ? response
            : throw new IOException($"{_http.BaseAddress} refuses the user {_user}'s request: {await ReasonAsync(response, cancellation)}");
    }

    public void Dispose() => _http.Dispose();

    private void LogInWith(string password) =>
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{_user}:{password}")));

    private static async Task<string> ReasonAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        var status = $"{(int)response.StatusCode} {response.ReasonPhrase}";
        if (response.Content.Headers.ContentType?.MediaType != "application/problem+json")
        {
            return status;
        }

        using var problem = await JsonDocument.ParseAsync(await response.Content.ReadAsStreamAsync(cancellation), cancellationToken: cancellation);
        return problem.RootElement.TryGetProperty("detail", out var detail) ? detail.GetString() ?? status : status;
    }
}
