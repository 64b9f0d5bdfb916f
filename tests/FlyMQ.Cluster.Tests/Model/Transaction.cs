namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A transaction in one partition, and what has become of it.</summary>
internal sealed class Transaction
{
    public List<Batch> Batches { get; } = [];

    /// <summary>The coordinator has decided to commit it.</summary>
    public bool Commits { get; set; }

    /// <summary>Null until the ledger has its marker.</summary>
    public Records.Offset? MarkerAt { get; set; }
}
