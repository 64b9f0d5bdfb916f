using FlyMQ.Records;

namespace FlyMQ.Load;

internal sealed record Settings(
    string Bootstrap, string Topic, int Partitions, int PartitionsPerRequest, int Connections, int InFlight, short Acks, int BatchRecords, int RecordBytes, double Seconds,
    double WarmupSeconds)
{
    /// <summary>The nodes of a cluster, which lead the partitions in turn. Null for a single broker.</summary>
    public IReadOnlyList<string>? Leaders { get; init; }

    /// <summary>The pace of <see cref="FixedRate"/>.</summary>
    public int BatchesPerSecond { get; init; } = FixedRate.BatchesPerSecond;

    public CompressionType Compression { get; init; }

    /// <summary>Each connection is an <see cref="IdempotentProducer"/>.</summary>
    public bool IsIdempotent { get; init; }

    /// <summary>Each value begins with this id of a schema, as a serializer writes it.</summary>
    public int? SchemaId { get; init; }

    /// <summary>What the topic keeps over all of its partitions. Null for everything.</summary>
    public long? RetentionBytes { get; init; }
}
