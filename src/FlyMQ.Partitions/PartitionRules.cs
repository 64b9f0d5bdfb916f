using FlyMQ.Records;

namespace FlyMQ.Partitions;

/// <summary>The part of a topic's configuration that the leader of its partitions uses. Mapped by the broker; replaced whole when it changes.</summary>
public sealed record PartitionRules
{
    /// <summary>The largest batch, in bytes as stored (<c>max.message.bytes</c>).</summary>
    public int MaxMessageBytes { get; init; } = 1_048_588;

    /// <summary>Null stores what producers sent (<c>compression.type=producer</c>).</summary>
    public CompressionType? Compression { get; init; }

    /// <summary>Null is the codec's own default.</summary>
    public int? CompressionLevel { get; init; }

    public TimestampType TimestampType { get; init; } = TimestampType.CreateTime;

    /// <summary>How far a create time may lie in the past, in ms (<c>message.timestamp.before.max.ms</c>).</summary>
    public long TimestampBeforeMaxMs { get; init; } = long.MaxValue;

    /// <summary>And how far in the future (<c>message.timestamp.after.max.ms</c>).</summary>
    public long TimestampAfterMaxMs { get; init; } = 3_600_000;

    public int MinInSyncReplicas { get; init; } = 1;

    /// <summary><c>unclean.leader.election.enable</c>: a follower cuts whatever its leader lacks.</summary>
    public bool AcceptsLoss { get; init; }

    /// <summary>Null unless clients' records are checked against the schema registry (<see cref="AppendOptions.Schemas"/>).</summary>
    public SchemaValidation? Schemas { get; init; }

    /// <summary>Records need keys (<c>cleanup.policy</c> with <c>compact</c>).</summary>
    public bool Compact { get; init; }

    /// <summary>DeleteRecords is allowed even if the topic is compacted (<c>cleanup.policy</c> with <c>delete</c>).</summary>
    public bool Delete { get; init; } = true;

    /// <summary>The age at which retention may delete a record, in ms. −1 if it deletes none for its age.</summary>
    public long RetentionMs { get; init; } = -1;

    /// <summary>
    /// The most bytes that the records of a batch may have when decompressed: 64 for each byte of <see cref="MaxMessageBytes"/>, between 64 and 256 MiB. Each search by time may read them again.
    /// A larger batch gets MESSAGE_TOO_LARGE, which makes the Java client split it. Other clients bound a batch before they compress it, and do not come near.
    /// </summary>
    public int MaxOpenedBytes
    {
        get => field > 0 ? field : (int)Math.Clamp(64L * MaxMessageBytes, 64 << 20, 256 << 20);
        init;
    }
}

/// <summary>Limits on what a partition remembers of idempotent producers.</summary>
public sealed record ProducerOptions
{
    /// <summary>A producer that appended nothing for so long, by this node's clock, is forgotten (<c>producer.id.expiration.ms</c>).</summary>
    public TimeSpan Expiration { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Returns the expiration in ms if it can be changed while the node runs, and 0 while <see cref="Expiration"/> holds. Called for each batch, from any thread.</summary>
    public Func<int>? ChangedExpirationMs { get; init; }

    /// <summary>A partition with so many producers is crowded. It forgets silent producers early, and new ones need room in their address's share (<see cref="ProducerRoom"/>). It takes twice as many at most.</summary>
    public int MaxProducers { get; init; } = 65_536;

    /// <summary>
    /// The partitions of a node are crowded when they remember so many producers together, besides the <see cref="SureProducers"/> of each. The shares of addresses have room for as many again.
    /// A producer takes some 280 bytes, which is several times the smallest batch that makes it known.
    /// </summary>
    public int MaxProducersOfNode { get; init; } = 1_000_000;

    /// <summary>
    /// A crowded partition forgets a producer only when it has been silent for so long, because a forgotten producer's retry is appended twice. At their defaults, clients
    /// give a batch up after two to five minutes.
    /// </summary>
    public TimeSpan RetryTime { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>A partition with fewer producers is never crowded.</summary>
    public int SureProducers { get; init; } = 100;
}
