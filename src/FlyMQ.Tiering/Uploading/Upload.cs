using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// One upload of a leader: some ranges from the tiered end on, and then a manifest. It changes nothing until its
/// <see cref="TierChange"/> is committed, and the sweep deletes the objects of one that never is.
/// </summary>
/// <param name="view">The leader's. The upload ends at its last stable offset at the latest.</param>
internal sealed class Upload(
    NodeTiers tiers,
    UploadSlots slots,
    Partition partition,
    TierPointer pointer,
    ReadView view
)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly ObjectWriter _writer = new(tiers, tiers.BucketFor(TierWork.Upload, partition), partition.Id);
    private readonly long _nowMs = partition.NowMs();
    private readonly List<ManifestEntry> _ranges = [];
    private readonly List<EpochStart> _epochs = [];
    private readonly List<OffsetSpan> _skipped = [];

    // No batch of a transaction lies at it or beyond.
    private Offset _plainFrom;

    /// <returns>Null if there was nothing to upload.</returns>
    /// <exception cref="IOException">The bucket or the log has failed.</exception>
    public async Task<TierChange?> RunAsync(Offset upTo)
    {
        var start = Offset.Max(pointer.Start, view.LogStartOffset);
        var from = Offset.Max(pointer.End, start);
        var before = (await LoadPreviousAsync(start).ConfigureAwait(false)).From(start);
        _epochs.AddRange(before.Epochs);
        _skipped.AddRange(before.Skipped?.Below(from) ?? []);
        _plainFrom = before.End - before.PlainOffsets;
        var producers = new TieredProducers(
            _parts.Producers,
            pointer.HasInheritedManifest ? [] : before.Producers,
            _nowMs
        );
        await PutRangesAsync(from, Offset.Min(upTo, view.LastStableOffset), producers).ConfigureAwait(false);
        if (_ranges.Count == 0)
        {
            return null;
        }

        var manifest = new Manifest([.. before.Entries, .. _ranges], [.. _epochs], producers.Snapshot())
        {
            PlainOffsets = _ranges[^1].End - _plainFrom,
            Skipped = Manifest.SkippedOf(_skipped),
        };
        var (id, bytes) = await _writer.PutManifestAsync(manifest).ConfigureAwait(false);
        return new TierChange(partition.Id, view.LeaderEpoch, pointer.Revision, start)
        {
            Manifest = new ManifestLink(id, bytes, manifest.End, _epochs[^1].Epoch)
            {
                CleanedBelow = pointer.CleanedBelow,
                Rewrites = pointer.Rewrites,
            },
            Bytes = _ranges.Sum(range => range.Bytes),
        };
    }

    private async Task<Manifest> LoadPreviousAsync(Offset start)
    {
        // After a gap the producers may have gone on, and an old sequence would have their next batches refused.
        if (pointer.Manifest is not { } link || start > pointer.End)
        {
            return Manifest.Empty;
        }

        try
        {
            return await tiers.Bucket.GetManifestAsync(partition.Id, link).ConfigureAwait(false);
        }
        catch (ObjectStoreException e)
            when (start == pointer.End && e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            // All of its records are deleted, so no repair brings it back.
            return Manifest.Empty;
        }
    }

    private async Task PutRangesAsync(Offset from, Offset upTo, TieredProducers producers)
    {
        List<Task> puts = [];
        try
        {
            while (
                from < upTo
                && _ranges.Count < _parts.Options.RangesOfUpload
                && (_ranges.Count == 0 || !_writer.IsLate)
                && !producers.IsFull
                && partition.View.LeaderEpoch == view.LeaderEpoch
                && !puts.Exists(put => put.IsFaulted)
            )
            {
                var slot = await slots.TakeAsync().ConfigureAwait(false);
                var range = new RangeBuffer(from, slot, _parts.Options);
                RangeObjects? read = null;
                try
                {
                    read = await ReadAsync(range, upTo, producers).ConfigureAwait(false);
                }
                finally
                {
                    puts.Add(PutRangeAsync(slot, read));
                }

                if (read is not { Entry: var entry })
                {
                    break;
                }

                _ranges.Add(entry);
                _skipped.AddRange(read.Skipped);
                from = entry.End;
            }
        }
        finally
        {
            await Task.WhenAll(puts).ConfigureAwait(false);
        }
    }

    private async Task<RangeObjects?> ReadAsync(RangeBuffer range, Offset upTo, TieredProducers producers)
    {
        _parts.Stopping.ThrowIfCancellationRequested();
        RangeObjects? described = null;
        await _parts
            .OnDiskAsync(() =>
            {
                range.Fill(partition, upTo);
                for (var reader = new RecordBatchReader(range.Data); reader.MoveNext(); )
                {
                    var header = reader.Header;
                    producers.Apply(reader.Current, header);
                    _plainFrom = header is { IsTransactional: true, IsControl: false } ? header.NextOffset : _plainFrom;
                    if (_epochs.Count == 0 || header.LeaderEpoch > _epochs[^1].Epoch)
                    {
                        _epochs.Add(new EpochStart(header.LeaderEpoch, header.BaseOffset));
                    }
                }

                described = range.Data.IsEmpty ? null : range.Describe(partition, view, _writer.NewId(), _nowMs);
            })
            .ConfigureAwait(false);
        return described;
    }

    /// <summary>Gives the slot back in any case.</summary>
    private async Task PutRangeAsync(byte[] slot, RangeObjects? range)
    {
        try
        {
            if (range is not null)
            {
                await _writer.PutRangeAsync(range).ConfigureAwait(false);
            }
        }
        finally
        {
            slots.GiveBack(slot);
        }
    }
}
