using FlyMQ.Base.Buffers;

namespace FlyMQ.Tiering.Http;

/// <summary>
/// Lies between HTTP and TLS, and keeps an upload out of the clients' way. A write that has waited for the socket goes on
/// on a thread that polls all sockets, and would encrypt the next megabytes there. So each piece begins on the pool, and
/// takes one system call instead of one for each record of TLS. One write at a time.
/// </summary>
/// <param name="belowTls">Null if the records cannot be gathered.</param>
public sealed class BulkWrites(Stream plain, GatheringStream? belowTls) : Stream
{
    /// <summary>With the headers of its records, a piece fits the buffer of a <see cref="GatheringStream"/>.</summary>
    public const int PieceBytes = 240 << 10;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        buffer.Length < GatheringStream.LargeFrameBytes
            ? plain.WriteAsync(buffer, cancellationToken)
            : WritePiecesAsync(buffer, cancellationToken);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        plain.ReadAsync(buffer, cancellationToken);

    public override Task FlushAsync(CancellationToken cancellationToken) => plain.FlushAsync(cancellationToken);

    public override void Flush() => plain.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        plain.Dispose();
        base.Dispose(disposing);
    }

    private async ValueTask WritePiecesAsync(ReadOnlyMemory<byte> rest, CancellationToken cancellation)
    {
        while (!rest.IsEmpty)
        {
            if (!Thread.CurrentThread.IsThreadPoolThread)
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            var piece = rest[..Math.Min(rest.Length, PieceBytes)];
            belowTls?.BeginGathering();
            await plain.WriteAsync(piece, cancellation).ConfigureAwait(false);
            await (belowTls?.EndGatheringAsync(cancellation) ?? default).ConfigureAwait(false);
            rest = rest[piece.Length..];
        }
    }
}
