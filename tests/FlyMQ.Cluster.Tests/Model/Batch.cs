using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A batch that a producer has made, and what has become of it.</summary>
internal sealed class Batch
{
    public required long ProducerId { get; init; }

    /// <summary>Its place among the batches of its producer.</summary>
    public required int Number { get; init; }

    public required short Acks { get; init; }

    public required int Records { get; init; }

    public required long CreatedAtMs { get; init; }

    public required byte[] Bytes { get; init; }

    public Transaction? Transaction { get; init; }

    /// <summary>When its producer stopped sending it.</summary>
    public long? ClosedAtMs { get; set; }

    public Offset? CommittedAt { get; set; }

    public LeaderEpoch LeaderEpoch { get; set; }

    public override string ToString() => $"batch {Number} of producer {ProducerId}";
}
