using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>.NET hides its contexts of OpenSSL. So this class registers a function that OpenSSL calls for each new context of the process.</summary>
internal static unsafe class OpenSslOptions
{
    /// <summary><c>CRYPTO_EX_INDEX_SSL_CTX</c>.</summary>
    private const int ClassOfContexts = 1;

    private static readonly Lock Gate = new();
    private static delegate* unmanaged<nint, ulong, ulong> _setOptions;
    private static ulong _options;

    /// <summary>Call before the first handshake. Does nothing on a system without OpenSSL 3 or later.</summary>
    /// <exception cref="InvalidOperationException">OpenSSL has not taken the function.</exception>
    public static void Set(ulong options)
    {
        lock (Gate)
        {
            if (
                _setOptions is not null
                || !(
                    NativeLibrary.TryLoad("libssl.so.3", out var library)
                    || NativeLibrary.TryLoad("libssl.so.4", out library)
                )
            )
            {
                return;
            }

            _options = options;
            _setOptions = (delegate* unmanaged<nint, ulong, ulong>)
                NativeLibrary.GetExport(library, "SSL_CTX_set_options");
            var register = (delegate* unmanaged<
                int,
                CLong,
                nint,
                delegate* unmanaged<nint, nint, nint, int, CLong, nint, void>,
                nint,
                nint,
                int>)
                NativeLibrary.GetExport(library, "CRYPTO_get_ex_new_index");
            if (register(ClassOfContexts, default, 0, &OnNewContext, 0, 0) < 0)
            {
                throw new InvalidOperationException("OpenSSL could not be told to refuse compressed certificates.");
            }
        }
    }

    [UnmanagedCallersOnly]
    private static void OnNewContext(nint context, nint value, nint data, int index, CLong number, nint argument) =>
        _setOptions(context, _options);
}
