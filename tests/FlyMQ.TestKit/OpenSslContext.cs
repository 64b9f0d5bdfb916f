using System.Runtime.InteropServices;

namespace FlyMQ.TestKit;

internal static class OpenSslContext
{
    /// <summary>The options that a new context of OpenSSL gets in this process. Skips the test on a machine without OpenSSL 3.</summary>
    public static unsafe ulong OptionsOfNew()
    {
        Assert.SkipUnless(NativeLibrary.TryLoad("libssl.so.3", out var library), "This machine has no OpenSSL 3.");
        var context = ((delegate* unmanaged<nint, nint>)NativeLibrary.GetExport(library, "SSL_CTX_new"))(((delegate* unmanaged<nint>)NativeLibrary.GetExport(library, "TLS_method"))());
        var options = ((delegate* unmanaged<nint, ulong>)NativeLibrary.GetExport(library, "SSL_CTX_get_options"))(context);
        ((delegate* unmanaged<nint, void>)NativeLibrary.GetExport(library, "SSL_CTX_free"))(context);
        return options;
    }
}
