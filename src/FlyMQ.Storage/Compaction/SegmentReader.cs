using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// Reads the batches of a closed segment in large pieces, and holds the segment meanwhile. It checks each checksum,
/// because a cleaned batch gets a new one, which would hide the damage.
/// </summary>
internal sealed class SegmentReader : IDisposable
{
    private const int PieceBytes = 1 << 20;

    private readonly Segment _segment;
    private readonly Offset _end;
    private readonly IoThrottle _throttle;
    private readonly PooledBuffer _buffer;
    private ReadOnlyMemory<byte> _unread;
    private Offset _next;

    /// <param name="end">The base of the next segment.</param>
    /// <exception cref="RecordsGoneException">The segment has left its log.</exception>
    public SegmentReader(Segment segment, Offset end, IoThrottle throttle)
    {
        (_segment, _end, _throttle, _next) = (segment, end, throttle, segment.BaseOffset);
        _buffer = new PooledBuffer(sizeHint: (int)Math.Min(PieceBytes, segment.Size));
        if (!segment.TryRetain())
        {
            _buffer.Dispose();
            throw new RecordsGoneException($"{segment.LogPath} was deleted or cut off.");
        }
    }

    /// <summary>The current batch. It is valid until the next call.</summary>
    public ReadOnlyMemory<byte> Batch { get; private set; }

    public RecordBatchHeader Header { get; private set; }

    /// <summary>The position of the current batch. It may be set to another one than the first before the reading begins.</summary>
    public long Position { get; set; }

    public bool IsAtLast => Position + Batch.Length == _segment.Size;

    public static bool HasRightChecksum(ReadOnlySpan<byte> batch, in RecordBatchHeader header) =>
        Crc32C.Compute(batch[RecordBatchHeader.CrcCoverageStart..]) == header.Crc;

    /// <exception cref="IOException"/>
    public bool MoveNext()
    {
        Position += Batch.Length;
        Batch = default;
        if (Position >= _segment.Size)
        {
            return false;
        }

        Require(RecordBatchHeader.Size);
        RecordBatchHeader.TryRead(_unread.Span, out var header);
        if (
            header.Magic != RecordBatchHeader.CurrentMagic
            || header.SizeInBytes < RecordBatchHeader.Size
            || header.BaseOffset < _next
            || header.NextOffset > _end
        )
        {
            throw Damaged();
        }

        Require(header.SizeInBytes);
        var batch = _unread[..header.SizeInBytes];
        if (!HasRightChecksum(batch.Span, header))
        {
            throw Damaged();
        }

        (Batch, Header, _unread, _next) = (batch, header, _unread[batch.Length..], header.NextOffset);
        return true;
    }

    public void Dispose()
    {
        _buffer.Dispose();
        _segment.Release();
    }

    private void Require(int bytes)
    {
        if (_unread.Length >= bytes)
        {
            return;
        }

        var left = _segment.Size - Position;
        if (bytes > left)
        {
            throw Damaged();
        }

        var wanted = (int)Math.Min(left, Math.Max(bytes, PieceBytes));
        var piece = _buffer.GetMemory(wanted)[..wanted];
        _unread = piece[.._segment.Read(piece.Span, Position)];
        _throttle.Spend(wanted);
        if (_unread.Length < bytes)
        {
            throw Damaged();
        }
    }

    private DamagedLogException Damaged() => new(_segment.LogPath, Position);
}
