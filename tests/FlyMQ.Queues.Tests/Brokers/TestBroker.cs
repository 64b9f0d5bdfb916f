using System.Security.Cryptography.X509Certificates;
using FlyMQ.TestKit.Logins;

namespace FlyMQ.Queues.Tests.Brokers;

/// <summary>
/// One broker with access rules and three listeners: a plain one whose clients may do all, one with client
/// certificates, and one with TLS and passwords. A login there holds for <see cref="LoginMs"/>.
/// </summary>
public abstract class TestBroker : IAsyncLifetime
{
    public const string User = "anna",
        Password = "öffne, dich=";

    public const int LoginMs = 20_000;

    protected const string SuperUsers = "User:ANONYMOUS;User:CN=client";

    public string Plain { get; protected set; } = "";

    public string Mutual { get; protected set; } = "";

    public string Guarded { get; protected set; } = "";

    /// <summary>The password of <see cref="User"/> for PLAIN.</summary>
    public virtual string PlainPassword => Password;

    internal TestCertificates Certificates { get; } = new();

    internal Administrator Admin => new(Plain);

    public QueueTls Tls(bool showsCertificate = false)
    {
        var tls = new QueueTls();
        tls.Authorities.ImportFromPemFile(Certificates.AuthorityFile);
        if (showsCertificate)
        {
            tls.ClientCertificates.Add(
                X509Certificate2.CreateFromPemFile(Certificates.ClientFile, Certificates.ClientKeyFile)
            );
        }

        return tls;
    }

    public async ValueTask InitializeAsync()
    {
        await StartAsync();
        await Admin.CreateUserAsync(User, Password);
    }

    public abstract Task RestartAsync();

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await EndAsync();
        Certificates.Dispose();
    }

    protected abstract Task StartAsync();

    protected abstract Task EndAsync();
}
