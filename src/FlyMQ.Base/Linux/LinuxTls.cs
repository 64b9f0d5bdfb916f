using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Linux;

internal sealed class LinuxTls : ITls
{
    public SslProtocols BetweenNodes => SslProtocols.Tls13;

    // OpenSSL would choose AES-256, which has 14 rounds instead of 10. The key exchange has 128 bits of strength anyway.
    public CipherSuitesPolicy CiphersBetweenNodes =>
        new([TlsCipherSuite.TLS_AES_128_GCM_SHA256, TlsCipherSuite.TLS_AES_256_GCM_SHA384]);

    public X509Certificate2 ForHandshakes(X509Certificate2 certificate) => certificate;

    public void SetOpenSslOptions(ulong options) => OpenSslOptions.Set(options);
}
