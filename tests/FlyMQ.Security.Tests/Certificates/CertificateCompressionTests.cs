using FlyMQ.Security.Certificates;

namespace FlyMQ.Security.Tests.Certificates;

public sealed class CertificateCompressionTests
{
    /// <summary>The machine's OpenSSL may be too old to compress, so the test reads the option. It cannot tell whether that is the right one.</summary>
    [Fact]
    public void A_new_context_of_OpenSSL_accepts_no_compressed_certificates()
    {
        CertificateCompression.TurnOff();

        Assert.Equal(CertificateCompression.NotReceived, OpenSslContext.OptionsOfNew() & CertificateCompression.NotReceived);
    }
}
