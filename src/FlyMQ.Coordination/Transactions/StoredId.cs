namespace FlyMQ.Coordination.Transactions;

/// <summary>What a shard keeps of one transactional id, and the memory that it is charged for that.</summary>
/// <param name="payer">The host that began the id.</param>
internal abstract class StoredId(string payer)
{
    /// <summary>An <see cref="IdleId"/>, its place in a table that is half empty, and the head of its text.</summary>
    private const int IdBytes = 176;

    /// <summary>What a <see cref="BusyId"/> and its deadline take more, and each partition of its transaction.</summary>
    private const int TransactionBytes = 400,
        PartitionBytes = 120;

    public string Payer => payer;

    public abstract TransactionState State { get; }

    public static StoredId Of(TransactionState state, string payer) =>
        IdleId.Fits(state) ? new IdleId(state, payer) : new BusyId(state, payer);

    public static long BytesOf(string id, TransactionState? state) =>
        state is null ? 0 : IdBytes + (sizeof(char) * (long)id.Length);

    public static long TransactionBytesOf(TransactionState? state) =>
        state is null || IdleId.Fits(state) ? 0 : TransactionBytes + (PartitionBytes * (long)state.Partitions.Count);
}
