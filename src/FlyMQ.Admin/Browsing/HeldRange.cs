using FlyMQ.Admin.Contracts;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>Counts what lies between a partition's last stable offset and its end, by the headers of the batches.</summary>
internal sealed class HeldRange(int partition, long stable, long end)
{
    private readonly Dictionary<long, long> _undecided = [];
    private readonly long _stable = stable;
    private long _committed;
    private long? _timestamp,
        _producerId;

    /// <summary>The offset to read on from.</summary>
    public long Next { get; private set; } = stable;

    public bool IsRead => Next >= end;

    public OpenTransactionInfo Result => new(partition, _stable, end, _committed, IsRead, _timestamp, _producerId);

    /// <summary>The records before this offset were deleted.</summary>
    public void SkipTo(long start) => Next = start;

    /// <param name="batches">From <see cref="Next"/> on, with markers and aborted batches.</param>
    public void Read(ReadOnlyMemory<byte> batches)
    {
        for (var reader = new RecordBatchReader(batches); !IsRead && reader.MoveNext(); )
        {
            var header = reader.Header;
            Next = header.NextOffset.Value;
            if (header.IsControl)
            {
                _undecided.Remove(header.ProducerId, out var records);
                _committed +=
                    ControlRecord.TryReadMarker(reader.Current, header, out var commits, out _) && commits
                        ? records
                        : 0;
                continue;
            }

            var time = header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : header.BaseTimestamp;
            _timestamp = Math.Min(_timestamp ?? time, time);
            if (header.IsTransactional)
            {
                _producerId ??= header.ProducerId;
                _undecided[header.ProducerId] = _undecided.GetValueOrDefault(header.ProducerId) + header.RecordCount;
            }
            else
            {
                _committed += header.RecordCount;
            }
        }
    }
}
