using FlyMQ.Observability.Process;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// The broker as an HTTP client of one server. It reads the files for TLS before each request, and connects anew when
/// they have changed. While the new files cannot be used, the old ones stay. Used by one request at a time.
/// </summary>
public sealed class EndpointClient : IDisposable
{
    private readonly EndpointSettings _settings;
    private readonly EndpointEvents _events;
    private EndpointCertificates _certificates;
    private HttpClient _client;
    private string? _refusal;

    /// <exception cref="InvalidDataException">A file cannot be used. The message names its path and the cause.</exception>
    public EndpointClient(EndpointSettings settings, EndpointEvents events)
    {
        (_settings, _events) = (settings, events);
        _certificates = EndpointCertificates.Read(settings);
        _client = Connect(_certificates);
    }

    /// <summary>Sends a request, and reads the whole answer. Only <paramref name="cancellation"/> limits the time.</summary>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        Reload();
        try
        {
            return await _client.SendAsync(request, cancellation).ConfigureAwait(false);
        }
        finally
        {
            // The answer arrives on a thread that polls clients' sockets too. The caller must not go on there.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }

    /// <summary>The reason why a request has failed, in sentences.</summary>
    public string Describe(Uri address, Exception error) =>
        Describe(
            address,
            error switch
            {
                OperationCanceledException => "it does not answer in time",
                _ => error.GetBaseException().Message,
            }
        );

    /// <summary>Ends a reason as a sentence, and names the proxy if the request went through one.</summary>
    public string Describe(Uri address, string reason)
    {
        reason = reason.EndsWith('.') ? reason : $"{reason}.";
        if (_settings.Proxy.IsBypassed(address) || _settings.Proxy.GetProxy(address) is not { } proxy)
        {
            return reason;
        }

        // Some messages of .NET quote the proxy's address with its password.
        reason =
            proxy.UserInfo.Length > 0 ? reason.Replace($"{proxy.UserInfo}@", "", StringComparison.Ordinal) : reason;
        return $"{reason} The request went to the proxy {proxy.Scheme}://{proxy.Authority} ({address.Scheme}_proxy or all_proxy). "
            + $"To bypass it, add {address.Host} to no_proxy.";
    }

    public void Dispose() => _client.Dispose();

    private void Reload()
    {
        try
        {
            if (EndpointCertificates.Read(_settings) is var certificates && certificates != _certificates)
            {
                var client = Connect(certificates);
                _client.Dispose();
                (_client, _certificates) = (client, certificates);
                _events.CertificatesLoaded(_settings.KeyPrefix);
            }

            _refusal = null;
        }
        catch (InvalidDataException error)
        {
            // Whoever renews the files may not be done yet.
            if (error.Message != _refusal)
            {
                _events.CertificatesRefused(_refusal = error.Message);
            }
        }
    }

    private HttpClient Connect(EndpointCertificates certificates)
    {
        var handler = new SocketsHttpHandler
        {
            SslOptions = certificates.ToOptions(),
            AllowAutoRedirect = _settings.FollowsRedirects,
            UseCookies = false,
            Proxy = _settings.Proxy,
            ActivityHeadersPropagator = null,
            // The addresses of an endpoint's name may change.
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
            ConnectTimeout = _settings.ConnectTimeout,
        };
        var client = new HttpClient(handler)
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = _settings.MaxAnswerBytes,
        };
        foreach (var (name, value) in _settings.Headers)
        {
            client.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
        }

        // Some firewalls refuse requests without this header.
        if (!client.DefaultRequestHeaders.NonValidated.Contains("User-Agent"))
        {
            client.DefaultRequestHeaders.TryAddWithoutValidation("User-Agent", $"FlyMQ/{ProductVersion.Text}");
        }

        return client;
    }
}
