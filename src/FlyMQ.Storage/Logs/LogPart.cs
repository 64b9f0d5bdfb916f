using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>A place where a log's next batches lie: a segment, or one batch of the tail. Its file or memory stays until this is disposed.</summary>
public readonly struct LogPart : IDisposable
{
    private readonly TailBatch _batch;

    /// <param name="segment">Retained by the caller.</param>
    /// <param name="end">The offset at which the next part begins.</param>
    /// <param name="mayGrow">The settler appends to it.</param>
    public LogPart(Segment segment, Offset end, bool mayGrow) => (Segment, End, MayGrow) = (segment, end, mayGrow);

    /// <param name="batch">Its chunk was retained by the caller.</param>
    public LogPart(in TailBatch batch) => (_batch, End) = (batch, batch.NextOffset);

    /// <summary>Null for a batch of the tail.</summary>
    public Segment? Segment { get; }

    /// <summary>True for the log's last segment, which may have grown since this part was taken.</summary>
    public bool MayGrow { get; }

    /// <summary>The batch of the tail.</summary>
    public ReadOnlyMemory<byte> Batch => _batch.Bytes;

    /// <summary>The header of the tail's batch.</summary>
    public RecordBatchHeader Header
    {
        get
        {
            RecordBatchHeader.TryRead(Batch.Span, out var header);
            return header;
        }
    }

    /// <summary>Every batch of the log below this offset is in this part or before it.</summary>
    public Offset End { get; }

    public void Dispose()
    {
        if (Segment is null)
        {
            _batch.Chunk.Release();
        }
        else
        {
            Segment.Release();
        }
    }
}
