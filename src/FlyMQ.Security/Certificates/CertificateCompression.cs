using System.Runtime.InteropServices;

namespace FlyMQ.Security.Certificates;

/// <summary>
/// Keeps OpenSSL from accepting compressed certificates (RFC 8879), which it does since version 3.2. The limits of a handshake count the bytes on the wire, and a stranger's 1.4 KB became 97 KB.
/// </summary>
/// <remarks>.NET has no option for this, and hides its contexts. So this class registers a function that OpenSSL calls for each new context of the process.</remarks>
public static unsafe class CertificateCompression
{
    /// <summary><c>SSL_OP_NO_RX_CERTIFICATE_COMPRESSION</c>. Earlier versions ignore it.</summary>
    internal const ulong NotReceived = 1UL << 33;

    /// <summary><c>CRYPTO_EX_INDEX_SSL_CTX</c>.</summary>
    private const int ClassOfContexts = 1;

    private static readonly Lock Gate = new();
    private static delegate* unmanaged<nint, ulong, ulong> _setOptions;

    /// <summary>Call before the first handshake. Does nothing on a system without OpenSSL 3 or later.</summary>
    /// <exception cref="InvalidOperationException">OpenSSL has not taken the function.</exception>
    public static void TurnOff()
    {
        lock (Gate)
        {
            if (_setOptions is not null || !OperatingSystem.IsLinux() || !(NativeLibrary.TryLoad("libssl.so.3", out var library) || NativeLibrary.TryLoad("libssl.so.4", out library)))
            {
                return;
            }

            _setOptions = (delegate* unmanaged<nint, ulong, ulong>)NativeLibrary.GetExport(library, "SSL_CTX_set_options");
            var register = (delegate* unmanaged<int, CLong, nint, delegate* unmanaged<nint, nint, nint, int, CLong, nint, void>, nint, nint, int>)NativeLibrary.GetExport(library, "CRYPTO_get_ex_new_index");
            if (register(ClassOfContexts, default, 0, &OnNewContext, 0, 0) < 0)
            {
                throw new InvalidOperationException("OpenSSL could not be told to refuse compressed certificates.");
            }
        }
    }

    [UnmanagedCallersOnly]
    private static void OnNewContext(nint context, nint value, nint data, int index, CLong number, nint argument) => _setOptions(context, NotReceived);
}
