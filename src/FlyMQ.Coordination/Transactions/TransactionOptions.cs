namespace FlyMQ.Coordination.Transactions;

/// <summary>The settings of transactions (configuration section <c>transactions</c>).</summary>
public sealed record TransactionOptions
{
    /// <summary>The longest <c>transaction.timeout.ms</c> that a producer may ask for.</summary>
    public int MaxTimeoutMs { get; init; } = 900_000;

    /// <summary>A transactional id without a transaction is forgotten after this time.</summary>
    public int IdExpirationMs { get; init; } = 604_800_000;

    /// <summary>The memory that the ids of a node may take.</summary>
    public long MemoryBytes { get; init; } = 256L << 20;

    /// <summary>The memory that their open transactions may take in addition.</summary>
    public long OpenMemoryBytes => MemoryBytes / 4;
}
