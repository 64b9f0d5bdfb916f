using FlyMQ.Broker.Topics;
using FlyMQ.Coordination.Transactions;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class TransactionKeys
{
    public static readonly OptionSection Section = new(
        "transactions",
        "Transactions and the internal topic that holds their state, __transaction_state. That topic follows "
            + "offsets.topic_replication_factor, offsets.topic_segment_bytes and offsets.commit_timeout_ms."
    );

    private static readonly TransactionOptions Defaults = new();

    public static readonly OptionKey<int> MaxTimeoutMs = Section.Key(
        "max_timeout_ms",
        Whole(1),
        Defaults.MaxTimeoutMs,
        "The longest transaction.timeout.ms that a producer may ask for.",
        "transaction.max.timeout.ms"
    );

    public static readonly OptionKey<int> IdExpirationMs = Section.Key(
        "id_expiration_ms",
        Whole(1),
        Defaults.IdExpirationMs,
        "A transactional id is forgotten when it has had no transaction for this time.",
        "transactional.id.expiration.ms"
    );

    public static readonly OptionKey<long> MemoryBytes = Section.Key(
        "memory_bytes",
        Long(1024 * 1024),
        Defaults.MemoryBytes,
        "The memory that transactional ids may take: 176 bytes each, and two for each character. Above it, new ids "
            + "wait and known ones go on. Open transactions may take a quarter as much again. Hosts that use little "
            + "of it share a reserve of a quarter more."
    );

    public static readonly OptionKey<int> TopicNumPartitions = Section.Key(
        "topic_num_partitions",
        Whole(1, 10_000),
        new TopicDefaults().TransactionPartitions,
        "Partitions of __transaction_state; cannot be changed once the topic exists.",
        "transaction.state.log.num.partitions"
    );

    public static TransactionOptions Read(OptionValues values) =>
        new()
        {
            MaxTimeoutMs = values.Get(MaxTimeoutMs),
            IdExpirationMs = values.Get(IdExpirationMs),
            MemoryBytes = values.Get(MemoryBytes),
        };
}
