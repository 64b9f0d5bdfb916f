using FlyMQ.Broker.Coordinators;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;

namespace FlyMQ.Broker.Transactions;

/// <summary>The budgets that the shards of this node's transaction coordinator share. Any thread.</summary>
public sealed class TransactionMemory(TransactionOptions options, TransactionEvents events, TimeProvider time)
{
    private const string Key = "transactions.memory_bytes";

    public GroupMemory Ids { get; } = Budget(options.MemoryBytes, events.NoRoomForId, time);

    public GroupMemory Open { get; } = Budget(options.OpenMemoryBytes, events.NoRoomForTransaction, time);

    /// <summary>The most that requests can fill. A load is never refused, and may go beyond it.</summary>
    public static double MostBytes(TransactionOptions options) =>
        GroupMemory.NewLimitsWithReserve * ((double)options.MemoryBytes + options.OpenMemoryBytes);

    private static GroupMemory Budget(long limit, Action<string, long> warn, TimeProvider time) =>
        new(limit, new FullMemoryWarning(Key, limit, warn, time).Refused)
        {
            Ceiling = GroupMemory.NewLimitsWithReserve,
        };
}
