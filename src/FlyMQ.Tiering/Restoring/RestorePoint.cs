using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Restoring;

/// <summary>How far a restore brings a partition back: all its records from one offset up to another.</summary>
/// <param name="LastTimestampMs">The greatest timestamp in its last range; null without records.</param>
/// <param name="Problem">Names a manifest that is missing or damaged. The records cannot be read then.</param>
internal sealed record RestorePoint(int Partition, Offset Start, Offset End, long? LastTimestampMs, string? Problem)
{
    private const int ReadsAtOnce = 32;

    /// <summary>One for each partition of each tiered topic.</summary>
    /// <exception cref="ObjectStoreException">The bucket does not answer.</exception>
    public static async Task<ILookup<string, RestorePoint>> OfAsync(Bucket bucket, IEnumerable<TopicImage> topics)
    {
        List<(string Topic, RestorePoint Point)> points = [];
        var partitions = topics.SelectMany(topic => topic.Pointers.Select((_, index) => (topic, index)));
        foreach (var piece in partitions.Chunk(ReadsAtOnce))
        {
            var read = piece.Select(each =>
                OfAsync(bucket, new(each.topic.Id, each.index), each.topic.Pointers[each.index])
            );
            points.AddRange(piece.Select(each => each.topic.Name).Zip(await Task.WhenAll(read).ConfigureAwait(false)));
        }

        return points.ToLookup(each => each.Topic, each => each.Point, StringComparer.Ordinal);
    }

    /// <summary>The later offsets that the bucket has, and that are left out to keep transactions whole.</summary>
    public long LeftOut { get; init; }

    private static async Task<RestorePoint> OfAsync(Bucket bucket, TopicIdPartition partition, TierPointer pointer)
    {
        var point = new RestorePoint(partition.Partition, pointer.Start, pointer.Next, null, null);
        if (!pointer.HasRecords)
        {
            return point;
        }

        try
        {
            var manifest = await bucket.GetManifestAsync(partition, pointer.Manifest!).ConfigureAwait(false);
            var last = manifest.From(pointer.Start).Entries.LastOrDefault(entry => entry.MaxTimestampMs >= 0);
            return point with { LastTimestampMs = last?.MaxTimestampMs };
        }
        catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            return point with { Problem = e.Message };
        }
    }
}
