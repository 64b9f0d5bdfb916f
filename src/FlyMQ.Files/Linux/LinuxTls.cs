using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Files.Platforms;

namespace FlyMQ.Files.Linux;

internal sealed class LinuxTls : ITls
{
    public SslProtocols BetweenNodes => SslProtocols.Tls13;

    public X509Certificate2 ForHandshakes(X509Certificate2 certificate) => certificate;

    public void SetOpenSslOptions(ulong options) => OpenSslOptions.Set(options);
}
