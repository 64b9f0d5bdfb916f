using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

internal sealed class PortableTls : ITls
{
    // The system's best version. A server has no TLS 1.3 on macOS, or on Windows 10.
    public SslProtocols BetweenNodes => SslProtocols.None;

    // Windows shakes hands in another process, which cannot reach a key that is only in this one's memory.
    public X509Certificate2 ForHandshakes(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    public void SetOpenSslOptions(ulong options) { }
}
