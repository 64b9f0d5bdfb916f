using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Groups;

namespace FlyMQ.Hosting.Options;

/// <summary>Adds up what clients can leave in the broker's memory for good. Every limit on lasting state has to appear here (docs/decisions/0036). Pure.</summary>
internal static class LastingMemory
{
    /// <summary>The results of recent metadata commands.</summary>
    private const double RememberedResults = 11e6;

    /// <summary>A shard beyond the usual ones, with its partition. That may come on top of the limit of partitions.</summary>
    private const int BytesOfShard = 20 << 10;

    /// <summary>An estimate for a pair of a group and a topic, with its counters of fetches, commits and lost records.</summary>
    private const int BytesOfPair = 1000;

    /// <summary>The bytes with every limit reached at once. The sizes are measured, or the most that a limit allows.</summary>
    public static double MostBytes(BrokerOptions options)
    {
        var (state, work) = (options.State, new WorkLimits(options.MemoryBytes, Cores: 1));
        var (groups, storage, partitions) = (state.Limit(options.Groups), state.Limit(options.Storage), (long)state.Image.Partitions);
        var producers = (2L * state.ProducersOfNode) + (state.Limit(options.Producers).SureProducers * partitions);
        var segments = Math.Max(storage.SmallSegments, 3 * partitions);

        var ofLogs = (partitions * (7 << 10)) + (segments << 10) + storage.IndexMemoryBytes + (producers * 550);
        var ofMetadata = (2.5 * state.Image.ConfigBytes) + (4 * work.AclBytes) + RememberedResults;
        var ofTrash = options.Bucket.Name is not null && options.Tiering.TrashMs > 0 ? state.Image.ConfigBytes : 0;
        var shards = Math.Max(GroupOptions.UsualShards, options.Topics.OffsetsPartitions);
        var ofShards = (2.4 * shards * groups.Groups.ForOneOf(shards).UnusedBytes) + ((long)(shards - GroupOptions.UsualShards) * BytesOfShard);
        var ofGroups = (GroupMemory.LimitsWithReserve * ((double)groups.OffsetMemoryBytes + groups.MemberMemoryBytes)) + (GroupMemory.NewLimitsWithReserve * groups.AssignmentMemoryBytes)
            + ofShards + (135L * work.FirstOffsets) + (410L * work.LagPositions);
        return ofLogs + ofMetadata + ofTrash + ofGroups + TransactionMemory.MostBytes(groups.Transactions) + ((long)BytesOfPair * state.Limit(options.Metrics.Limits).MaxPairs);
    }

    /// <summary>The warning for limits that leave no memory for requests; null if they fit. A machine that is too small anyway has a warning of its own.</summary>
    public static string? WarningOf(BrokerOptions options) => options.MemoryBytes >= MemoryDefaults.SmallestBytes && MostBytes(options) is var most && most > options.MemoryBytes / 16 * 11
        ? $"With {OffsetKeys.MemoryBytes.Name}, {OffsetKeys.TopicNumPartitions.Name}, {GroupKeys.MemberMemoryBytes.Name} and {TransactionKeys.MemoryBytes.Name} as they are set, clients can fill {(long)(most / (1 << 20))} "
            + $"of the {options.MemoryBytes >> 20} MiB that this process may have. Large requests would then fail, and so may the next start. Lower them, or give the broker more memory."
        : null;
}
