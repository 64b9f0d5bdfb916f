using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Holding;

namespace FlyMQ.Tiering.Restoring;

/// <summary>How far a restore brings a partition back: all its records from one offset up to another.</summary>
/// <param name="LastTimestampMs">The greatest timestamp in its last range; null without records.</param>
/// <param name="Problem">Names a manifest that is missing or damaged. The records cannot be read then.</param>
internal sealed record RestorePoint(int Partition, Offset Start, Offset End, long? LastTimestampMs, string? Problem)
{
    private const int ReadsAtOnce = 32;

    /// <summary>The records that would go at once without the hold on the restored topic's retention.</summary>
    public long HeldRecords { get; init; }

    /// <summary>One for each partition of each tiered topic.</summary>
    /// <param name="rulesOf">Gives the rules that a topic has after its restore.</param>
    /// <exception cref="ObjectStoreException">The bucket does not answer.</exception>
    public static async Task<ILookup<string, RestorePoint>> OfAsync(
        Bucket bucket,
        IEnumerable<TopicImage> topics,
        Func<TopicImage, HeldRules> rulesOf
    )
    {
        List<(string Topic, RestorePoint Point)> points = [];
        var partitions = topics.SelectMany(topic => topic.Pointers.Select((_, index) => (topic, index)));
        foreach (var piece in partitions.Chunk(ReadsAtOnce))
        {
            var read = piece.Select(each =>
                OfAsync(bucket, new(each.topic.Id, each.index), each.topic.Pointers[each.index], rulesOf(each.topic))
            );
            points.AddRange(piece.Select(each => each.topic.Name).Zip(await Task.WhenAll(read).ConfigureAwait(false)));
        }

        return points.ToLookup(each => each.Topic, each => each.Point, StringComparer.Ordinal);
    }

    /// <summary>The later offsets that the bucket has, and that are left out to keep transactions whole.</summary>
    public long LeftOut { get; init; }

    private static async Task<RestorePoint> OfAsync(
        Bucket bucket,
        TopicIdPartition partition,
        TierPointer pointer,
        HeldRules rules
    )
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
            var held = await rules.CountAsync(bucket, partition, manifest, pointer.Start).ConfigureAwait(false);
            return point with { LastTimestampMs = last?.MaxTimestampMs, HeldRecords = held };
        }
        catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            return point with { Problem = e.Message };
        }
    }
}
