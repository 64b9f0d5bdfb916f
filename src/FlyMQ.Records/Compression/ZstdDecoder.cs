using System.Runtime.InteropServices;
using ZstdSharp.Unsafe;

namespace FlyMQ.Records.Compression;

/// <summary>
/// The library's decompressor, held to the window that a frame declares. By itself it lets a match reach all of its buffer. Once that buffer has wrapped, a match can read bytes of other clients'
/// batches there (docs/decisions/0012). Used by one thread at a time.
/// </summary>
internal sealed unsafe class ZstdDecoder : SafeHandle
{
    /// <summary>The bytes that the library has asked for: at most one block, and the header of the next. 0 between frames.</summary>
    private nuint _wanted;

    /// <exception cref="InsufficientMemoryException"/>
    public ZstdDecoder()
        : this(&NativeMemory.Alloc)
    {
    }

    /// <param name="allocate">Works as <see cref="NativeMemory.Alloc(nuint)"/>. Tests let it fail.</param>
    /// <exception cref="InsufficientMemoryException"/>
    public ZstdDecoder(delegate*<nuint, void*> allocate)
        : base(invalidHandleValue: 0, ownsHandle: true)
    {
        var memory = new ZSTD_customMem { customAlloc = (delegate*<void*, nuint, void*>)&AllocateOrNull, customFree = (delegate*<void*, void*, void>)&Free, opaque = allocate };
        SetHandle((nint)Methods.ZSTD_createDCtx_advanced(memory) is not 0 and var context ? context : throw NoMemory());
    }

    public override bool IsInvalid => handle == 0;

    public bool IsBetweenFrames => _wanted == 0;

    private ZSTD_DCtx_s* Context => (ZSTD_DCtx_s*)handle;

    /// <summary>Decompresses one block at most. Bytes that do not fit the destination come with the next call.</summary>
    /// <returns>False if the frame is corrupt.</returns>
    /// <exception cref="InsufficientMemoryException"/>
    public bool TryDecompress(ReadOnlySpan<byte> source, Span<byte> destination, out int consumed, out int written)
    {
        ObjectDisposedException.ThrowIf(IsClosed, this);
        HideBytesBeforeWindow();
        fixed (byte* from = source, to = destination)
        {
            // A frame's first byte goes alone. The library decodes a whole frame by a shortcut, which skips checks such as that of the window's size. The Java client makes them.
            var input = new ZSTD_inBuffer_s { src = from, size = Math.Min((nuint)source.Length, Math.Max(_wanted, 1)) };
            var output = new ZSTD_outBuffer_s { dst = to, size = (nuint)destination.Length };
            _wanted = Methods.ZSTD_decompressStream(Context, &output, &input);
            (consumed, written) = ((int)input.pos, (int)output.pos);
        }

        GC.KeepAlive(this);
        return Methods.ZSTD_getErrorCode(_wanted) == ZSTD_ErrorCode.ZSTD_error_memory_allocation ? throw NoMemory() : !Methods.ZSTD_isError(_wanted);
    }

    /// <summary>Gives up the frame that is under way.</summary>
    public void Reset()
    {
        Methods.ZSTD_DCtx_reset(Context, ZSTD_ResetDirective.ZSTD_reset_session_only);
        _wanted = 0;
    }

    protected override bool ReleaseHandle() => !Methods.ZSTD_isError(Methods.ZSTD_freeDCtx(Context));

    private static InsufficientMemoryException NoMemory() => new("There is no memory for a zstd decompressor.");

    // The library frees its buffer before it allocates a larger one. After an exception it would still point to the old buffer, and free it a second time.
    private static void* AllocateOrNull(void* allocate, nuint bytes)
    {
        try
        {
            return ((delegate*<nuint, void*>)allocate)(bytes);
        }
        catch (OutOfMemoryException)
        {
            return null;
        }
    }

    private static void Free(void* allocate, void* address) => NativeMemory.Free(address);

    // The library refuses a match that begins before both of these pointers. prefixStart is the first byte since the buffer last wrapped, and virtualStart includes the bytes before that wrap.
    private void HideBytesBeforeWindow()
    {
        var end = (byte*)Context->previousDstEnd;
        var window = Context->fParams.windowSize;
        if ((ulong)(end - (byte*)Context->prefixStart) > window)
        {
            Context->prefixStart = end - window;
        }

        if ((ulong)(end - (byte*)Context->virtualStart) > window)
        {
            Context->virtualStart = end - window;
        }
    }
}
