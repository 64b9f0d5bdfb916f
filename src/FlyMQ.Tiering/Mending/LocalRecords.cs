using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Mending;

/// <summary>The stable records that a replica's log has when a repair begins. The replica may lead or follow.</summary>
internal sealed class LocalRecords
{
    private readonly TierParts _parts;
    private readonly Partition _partition;
    private readonly ReadView _view;
    private readonly int _cuts;
    private byte[]? _slot;

    public LocalRecords(TierParts parts, TieredLog log)
    {
        (_parts, _partition) = (parts, log.Partition);
        _cuts = _partition.Cuts;
        _view = _partition.View;
        Start = _partition.Log.StartOffset;
        // A log that is behind, or from before an unclean election, may have other records than the bucket had.
        var isSound = _cuts % 2 == 0 && _partition.Log.FenceReason is null && !log.Bounds.Contradicts(_partition.Log);
        End = isSound ? Offset.Max(Start, _view.LastStableOffset) : Start;
    }

    public Offset Start { get; }

    public Offset End { get; }

    /// <summary>The next range. Its bytes are valid until the next call.</summary>
    /// <returns>Null if compaction has left no batch between the two offsets.</returns>
    /// <exception cref="IOException"/>
    public async Task<RangeObjects?> ReadAsync(Offset from, Offset upTo, ObjectId id)
    {
        _parts.Stopping.ThrowIfCancellationRequested();
        var buffer = new RangeBuffer(from, _slot ??= new byte[_parts.Options.RangeBytes], _parts.Options);
        RangeObjects? range = null;
        await _parts
            .OnDiskAsync(() =>
            {
                buffer.Fill(_partition, upTo);
                range = buffer.Data.IsEmpty ? null : buffer.Describe(_partition, _view, id, _partition.NowMs());
            })
            .ConfigureAwait(false);
        return _partition.Cuts == _cuts && _partition.Log.StartOffset <= from
            ? range
            : throw new IOException($"The log has given up offset {from} while it was read.");
    }
}
