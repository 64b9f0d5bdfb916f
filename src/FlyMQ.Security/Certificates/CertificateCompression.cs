using FlyMQ.Base.Platforms;

namespace FlyMQ.Security.Certificates;

/// <summary>
/// Keeps OpenSSL from accepting compressed certificates (RFC 8879), which it does since version 3.2. The limits of a handshake count the bytes on the wire, and a stranger's 1.4 KB became 97 KB.
/// </summary>
public static class CertificateCompression
{
    /// <summary><c>SSL_OP_NO_RX_CERTIFICATE_COMPRESSION</c>. Earlier versions ignore it.</summary>
    internal const ulong NotReceived = 1UL << 33;

    /// <summary>Call before the first handshake. Does nothing on a system without OpenSSL 3 or later.</summary>
    /// <exception cref="InvalidOperationException">OpenSSL has not taken the function.</exception>
    public static void TurnOff() => Platform.Tls.SetOpenSslOptions(NotReceived);
}
