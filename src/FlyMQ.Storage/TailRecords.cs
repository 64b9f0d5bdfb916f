using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage;

/// <summary>
/// Batches that a reader found in a log's tail, copied straight from its memory. The reader holds their chunks until it disposes the source or releases its memory; after that the rest is
/// read from the log again, piece by piece, wherever it lies by then.
/// </summary>
internal sealed class TailRecords(LogHandle handle, TailBatch[] batches, int count, int length, Offset end) : IRecordsSource
{
    /// <summary>The most batches of one read. Each costs memory, and time under the log's lock, however small it is. A tail may have a million.</summary>
    public const int MaxBatches = 2048;

    /// <summary>The bytes that are found again at one time. A slow client takes about as much before it waits again.</summary>
    private const int ReadAgainBytes = 256 << 10;

    private TailBatch[]? _batches = batches;
    private FileRecords? _file;
    private int _filePosition;
    private int _count = count;
    private int _index;
    // Bytes that are copied: of everything, and of the batch at _next.
    private int _copied;
    private int _copiedOfBatch;
    // The first batch that is not copied whole; known while neither memory nor a file is held.
    private Offset _next;
    private bool _disposed;

    public int Length => length;

    public int HeldBatches => _batches is null ? 0 : _count;

    public void CopyTo(IBufferWriter<byte> destination, int position, int count)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        ArgumentOutOfRangeException.ThrowIfNotEqual(position, _copied);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, length - position);
        while (count > 0)
        {
            if (_batches is null && _file is null)
            {
                ReadAgain();
            }

            var copied = _file is null ? CopyFromMemory(destination, count) : CopyFromFile(_file, destination, count);
            _copied += copied;
            count -= copied;
        }
    }

    public void ReleaseMemory()
    {
        if (_batches is null)
        {
            return;
        }

        _next = _index < _count ? _batches[_index].BaseOffset : _batches[_count - 1].NextOffset;
        GiveBackChunks();
    }

    public void Dispose()
    {
        _disposed = true;
        GiveBackChunks();
        _file?.Dispose();
        _file = null;
    }

    private int CopyFromMemory(IBufferWriter<byte> destination, int count)
    {
        ref readonly var batch = ref _batches![_index];
        var copied = Math.Min(count, batch.Length - _copiedOfBatch);
        destination.Write(batch.Chunk.Span(batch.Position + _copiedOfBatch, copied));
        handle.Metrics.Gave(copied);
        _copiedOfBatch += copied;
        if (_copiedOfBatch == batch.Length)
        {
            _copiedOfBatch = 0;
            if (++_index == _count)
            {
                ReleaseMemory();
            }
        }

        return copied;
    }

    private int CopyFromFile(FileRecords file, IBufferWriter<byte> destination, int count)
    {
        var copied = Math.Min(count, file.Length - _filePosition);
        file.CopyTo(destination, _filePosition, copied);
        _filePosition += copied;
        if (_filePosition == file.Length)
        {
            file.Dispose();
            _file = null;
        }

        return copied;
    }

    private void ReadAgain()
    {
        var log = handle.Log ?? throw Gone(LogFault.Fenced);
        var maxBytes = Math.Min(length - _copied + _copiedOfBatch, ReadAgainBytes);
        var read = log.ReadPart(_next, end, maxBytes, atLeastOneBatch: true, out _);
        if (read.Fault == LogFault.OffsetOutOfRange && log.Locate(_next, mayReadFiles: true) is { } first && first.Holds(_next))
        {
            // DeleteRecords has moved the log's start into the batch. The log keeps the batch whole, and finds it by its last offset.
            read = log.ReadPart(first.NextOffset - 1, end, maxBytes, atLeastOneBatch: true, out _);
        }

        switch (read.Records)
        {
            case TailRecords again:
                (_batches, _count, _index) = (again._batches, again._count, 0);
                again._batches = null;
                break;
            case FileRecords file:
                (_file, _filePosition, _next, _copiedOfBatch) = (file, _copiedOfBatch, read.NextOffset, 0);
                break;
            default:
                throw Gone(read.Fault);
        }
    }

    private RecordsGoneException Gone(LogFault fault) => new($"The records of {handle.Name} from offset {_next} on were deleted ({fault}) while their reader was slow to take them.");

    private void GiveBackChunks()
    {
        if (_batches is not { } held)
        {
            return;
        }

        _batches = null;
        for (var i = 0; i < _count; i++)
        {
            held[i].Chunk.Release();
        }

        ArrayPool<TailBatch>.Shared.Return(held, clearArray: true);
    }
}
