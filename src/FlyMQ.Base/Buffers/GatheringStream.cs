using System.Runtime.CompilerServices;

namespace FlyMQ.Base.Buffers;

/// <summary>
/// Lies between TLS and a socket. TLS reads and writes one record of 16 KiB at a time, which would cost a system call
/// each. While a large frame passes, this stream moves many records with one. One read and one write at a time.
/// </summary>
public sealed class GatheringStream(Stream socket) : Stream
{
    /// <summary>A frame of this size or more is worth the copy.</summary>
    public const int LargeFrameBytes = 48 << 10;

    /// <summary>Fits a processor's second cache.</summary>
    private const int BufferBytes = 256 << 10;

    private readonly FrameBuffer _input = new(),
        _output = new();

    private Memory<byte> _unread;
    private Memory<byte> _gathered;
    private int _gatheredBytes;

    /// <summary>Set while the reader awaits a large frame.</summary>
    public bool ReadsAhead { get; set; }

    public long Capacity => _input.Capacity + _output.Capacity;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Writes may stay here until <see cref="EndGatheringAsync"/>.</summary>
    public void BeginGathering() => _gathered = _output.Begin(BufferBytes);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask EndGatheringAsync(CancellationToken cancellation)
    {
        await socket.WriteAsync(_gathered[.._gatheredBytes], cancellation).ConfigureAwait(false);
        (_gathered, _gatheredBytes) = (default, 0);
        _output.End();
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_gathered.IsEmpty)
        {
            return socket.WriteAsync(buffer, cancellationToken);
        }

        if (!buffer.TryCopyTo(_gathered[_gatheredBytes..]))
        {
            return SendAndWriteAsync(buffer, cancellationToken);
        }

        _gatheredBytes += buffer.Length;
        return ValueTask.CompletedTask;
    }

    // TLS waits for bytes with an empty read, before it takes a buffer.
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        !_unread.IsEmpty ? new(Take(buffer))
        : ReadsAhead ? ReadAheadAsync(buffer, cancellationToken)
        : socket.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc cref="FrameBuffer.Sweep"/>
    public void Sweep()
    {
        _input.Sweep();
        _output.Sweep();
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() { }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        socket.Dispose();
        base.Dispose(disposing);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendAndWriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellation)
    {
        await socket.WriteAsync(_gathered[.._gatheredBytes], cancellation).ConfigureAwait(false);
        _gatheredBytes = buffer.TryCopyTo(_gathered) ? buffer.Length : 0;
        if (_gatheredBytes == 0)
        {
            await socket.WriteAsync(buffer, cancellation).ConfigureAwait(false);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> ReadAheadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        var bytes = _input.Begin(BufferBytes);
        _unread = bytes[..await socket.ReadAsync(bytes, cancellation).ConfigureAwait(false)];
        _input.End();
        return Take(buffer);
    }

    private int Take(Memory<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        // An empty slice would keep the array.
        _unread = count < _unread.Length ? _unread[count..] : default;
        return count;
    }
}
