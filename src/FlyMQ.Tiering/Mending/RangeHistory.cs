using System.Collections.Immutable;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// Reads the leader epochs and the producers of a lost manifest from its ranges. It downloads few of them. Its methods
/// throw <see cref="ObjectStoreException"/>.
/// </summary>
internal sealed class RangeHistory(TierParts parts, Bucket bucket, TopicIdPartition partition)
{
    /// <summary>A producer that has been silent for longer is forgotten, as after its expiry.</summary>
    private const int ReplayedRanges = 1024,
        ReplayedBytes = 256 << 20;

    private readonly SortedDictionary<int, Offset> _epochs = [];

    public static async Task<byte[]> DownloadAsync(Bucket bucket, TopicIdPartition partition, ManifestEntry range)
    {
        var index = await bucket.GetIndexAsync(partition, range).ConfigureAwait(false);
        return await bucket.GetBlocksAsync(partition, range, index.Blocks).ConfigureAwait(false);
    }

    /// <summary>The epochs of all batches that it has seen, and those of a manifest. One that had holes lacks some.</summary>
    public ImmutableArray<EpochStart> EpochsWith(ImmutableArray<EpochStart> known)
    {
        foreach (var (epoch, start) in known)
        {
            Note(epoch, start);
        }

        return [.. _epochs.Select(each => new EpochStart(new(each.Key), each.Value))];
    }

    public (LeaderEpoch First, LeaderEpoch Last) NoteEpochs(ReadOnlyMemory<byte> batches)
    {
        var (first, last) = ((LeaderEpoch?)null, LeaderEpoch.None);
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            last = reader.Header.LeaderEpoch;
            first ??= last;
            Note(last, reader.Header.BaseOffset);
        }

        return (first ?? LeaderEpoch.None, last);
    }

    /// <param name="ranges">Those that can be read.</param>
    /// <param name="last">The manifest's last offset, with its epoch.</param>
    public async Task<ImmutableArray<EpochStart>> EpochsAsync(List<ManifestEntry> ranges, EpochStart last)
    {
        Note(last.Epoch, last.Start);
        if (ranges.Count > 0)
        {
            var (first, final) = (await ReadAsync(0).ConfigureAwait(false), await ReadAsync(^1).ConfigureAwait(false));
            await SearchAsync(0, first.Last, ranges.Count - 1, final.First).ConfigureAwait(false);
        }

        return EpochsWith([]);

        // Epochs only rise, so none begins between two batches of the same one.
        async Task SearchAsync(int low, LeaderEpoch lowEpoch, int high, LeaderEpoch highEpoch)
        {
            if (high - low > 1 && (lowEpoch != highEpoch || lowEpoch == LeaderEpoch.None))
            {
                var middle = (low + high) / 2;
                var epochs = await ReadAsync(middle).ConfigureAwait(false);
                await SearchAsync(low, lowEpoch, middle, epochs.First).ConfigureAwait(false);
                await SearchAsync(middle, epochs.Last, high, highEpoch).ConfigureAwait(false);
            }
        }

        async Task<(LeaderEpoch First, LeaderEpoch Last)> ReadAsync(Index place)
        {
            var data = await DownloadAsync(bucket, partition, ranges[place]).ConfigureAwait(false);
            return NoteEpochs(data);
        }
    }

    /// <param name="ranges">Without a gap, up to the manifest's end.</param>
    public async Task<List<ProducerSnapshotEntry>> ProducersAsync(List<ManifestEntry> ranges, long nowMs)
    {
        var (first, bytes) = (ranges.Count, 0L);
        while (first > 0 && ranges.Count - first < ReplayedRanges && bytes < ReplayedBytes)
        {
            bytes += ranges[--first].Bytes;
        }

        var producers = new TieredProducers(parts.Producers, [], nowMs);
        foreach (var range in ranges[first..])
        {
            var data = await DownloadAsync(bucket, partition, range).ConfigureAwait(false);
            producers = producers.IsFull ? new(parts.Producers, producers.Snapshot(), nowMs) : producers;
            for (var reader = new RecordBatchReader(data); reader.MoveNext(); )
            {
                // The producers have gone on in records that were given up, and an old sequence would have their next batches refused.
                if (reader.Header.LeaderEpoch == LeaderEpoch.None)
                {
                    producers = new TieredProducers(parts.Producers, [], nowMs);
                }

                producers.Apply(reader.Current, reader.Header);
            }
        }

        return producers.Snapshot();
    }

    private void Note(LeaderEpoch epoch, Offset offset)
    {
        if (epoch != LeaderEpoch.None)
        {
            _epochs[epoch.Value] = Offset.Min(_epochs.GetValueOrDefault(epoch.Value, offset), offset);
        }
    }
}
