using System.Net;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Logins;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Compatibility.Security;

/// <summary>
/// A broker with two encrypted listeners, and the files that clients need. One listener asks for the admin's password or a token, the other for a certificate. The broker reads the keys of
/// tokens from a web server.
/// </summary>
public sealed class EncryptedBroker : IAsyncLifetime
{
    public const string Password = Secrets.Right;

    private WebApplication? _keyServer;

    internal BrokerProcess Process { get; private set; } = null!;

    /// <summary>The address of the SASL_SSL listener.</summary>
    internal string Guarded => $"localhost:{Process.Port + 4}";

    /// <summary>The address of the SSL listener that asks for a certificate.</summary>
    internal string Mutual => $"localhost:{MutualPort}";

    internal int MutualPort => Process.Port + 5;

    internal TestCertificates Certificates { get; } = new();

    internal TokenIssuer Issuer { get; } = new();

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _keyServer = builder.Build();
        _keyServer.Run(context => context.Response.WriteAsync(Issuer.Keys));
        await _keyServer.StartAsync();
        Process = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Flags = port => new Dictionary<string, string>(Certificates.MutualListener(port))
            {
                ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4},mutual=127.0.0.1:{port + 5}",
                ["advertised_listeners"] = "guarded=localhost,mutual=localhost",
                ["security.protocols"] = "guarded=SASL_SSL,mutual=SSL",
                ["security.admin_password"] = Password,
                ["security.sasl_mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
                ["security.oauth.keys"] = $"{_keyServer.Urls.Single()}/keys",
                ["security.oauth.issuer"] = TokenIssuer.Name,
                ["security.oauth.audience"] = TokenIssuer.Audience,
                ["admin.tls"] = "true",
            },
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (Process is not null)
        {
            await Process.DisposeAsync();
        }

        if (_keyServer is not null)
        {
            await _keyServer.DisposeAsync();
        }

        Issuer.Dispose();
        Certificates.Dispose();
    }
}
