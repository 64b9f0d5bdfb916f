using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>Reads the headers of a segment's batches one after the other, several with one call where batches are small. Finds damage that shows in the headers.</summary>
internal struct HeaderReader(Segment segment, IFile log, long size) : IDisposable
{
    private const int BufferBytes = 8192;

    private byte[]? _buffer;
    private long _start;
    private int _count;
    private long _last = -1;
    private Offset _next = Offset.Zero;

    /// <summary>The first batch from a position on that has what is looked for; null when none has.</summary>
    /// <exception cref="DamagedLogException"/>
    public static (long Position, RecordBatchHeader Header)? Find(Segment segment, IFile log, long position, Func<RecordBatchHeader, bool> found)
    {
        var size = segment.Size;
        var headers = new HeaderReader(segment, log, size);
        try
        {
            while (position < size)
            {
                var header = headers.HeaderAt(position);
                if (found(header))
                {
                    return (position, header);
                }

                position += header.SizeInBytes;
            }

            return null;
        }
        finally
        {
            headers.Dispose();
        }
    }

    /// <param name="position">The beginning of a batch, at or behind the one that was read before.</param>
    /// <exception cref="DamagedLogException"/>
    public RecordBatchHeader HeaderAt(long position)
    {
        _buffer ??= ArrayPool<byte>.Shared.Rent(BufferBytes);
        if (position < _start || position + RecordBatchHeader.Size > _start + _count)
        {
            // After a large batch the next one is probably large too, and the buffer would hold only its records.
            var wanted = _last >= 0 && position - _last >= BufferBytes ? RecordBatchHeader.Size : BufferBytes;
            _start = position;
            _count = Read((int)Math.Min(wanted, size - position));
        }

        var offset = (int)(position - _start);
        if (!RecordBatchHeader.TryRead(_buffer.AsSpan(offset, Math.Max(0, _count - offset)), out var header)
            || header.Magic != RecordBatchHeader.CurrentMagic || header.BatchLength < RecordBatchHeader.Size - RecordBatchHeader.LogOverhead
            || header.SizeInBytes > size - position || header.LastOffsetDelta < 0)
        {
            throw new DamagedLogException(segment.LogPath, position);
        }

        // No checksum covers the base offset, but batches ascend.
        if (position != _last)
        {
            if (header.BaseOffset < Offset.Max(_next, segment.BaseOffset))
            {
                throw new DamagedLogException(segment.LogPath, position);
            }

            (_last, _next) = (position, header.NextOffset);
        }

        return header;
    }

    /// <summary>The bytes that were read with the last header, from its position on.</summary>
    public readonly ReadOnlyMemory<byte> Buffered => _buffer.AsMemory((int)(_last - _start).._count);

    // What the disk cannot read may lie behind the header that is asked for.
    private readonly int Read(int count)
    {
        try
        {
            return log.Read(_buffer.AsSpan(0, count), _start);
        }
        catch (IOException e) when (e is not (StorageShortageException or RecordsGoneException) && (count > RecordBatchHeader.Size || e is not DamagedLogException))
        {
            return count > RecordBatchHeader.Size ? Read(RecordBatchHeader.Size) : throw new DamagedLogException(segment.LogPath, _start, isUnread: true);
        }
    }

    public void Dispose()
    {
        if (_buffer is not null)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = null;
        }
    }
}
