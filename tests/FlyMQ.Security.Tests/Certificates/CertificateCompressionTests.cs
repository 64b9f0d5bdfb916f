using System.Runtime.InteropServices;
using FlyMQ.Security.Certificates;

namespace FlyMQ.Security.Tests.Certificates;

public sealed class CertificateCompressionTests
{
    /// <summary>The machine's OpenSSL may be too old to compress, so the test reads the option. It cannot tell whether that is the right one.</summary>
    [Fact]
    public unsafe void A_new_context_of_OpenSSL_accepts_no_compressed_certificates()
    {
        Assert.SkipUnless(NativeLibrary.TryLoad("libssl.so.3", out var library), "This machine has no OpenSSL 3.");

        CertificateCompression.TurnOff();

        var context = ((delegate* unmanaged<nint, nint>)NativeLibrary.GetExport(library, "SSL_CTX_new"))(((delegate* unmanaged<nint>)NativeLibrary.GetExport(library, "TLS_method"))());
        var options = ((delegate* unmanaged<nint, ulong>)NativeLibrary.GetExport(library, "SSL_CTX_get_options"))(context);
        ((delegate* unmanaged<nint, void>)NativeLibrary.GetExport(library, "SSL_CTX_free"))(context);
        Assert.Equal(CertificateCompression.NotReceived, options & CertificateCompression.NotReceived);
    }
}
