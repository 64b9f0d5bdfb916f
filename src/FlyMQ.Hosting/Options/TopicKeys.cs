using FlyMQ.Broker.Topics;
using FlyMQ.Metadata.Configs;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class TopicKeys
{
    public static readonly OptionSection Section = new("topics", "The creation of topics, and the defaults of their configurations.");

    private static readonly TopicDefaults Creation = new();

    public static readonly OptionKey<bool> AutoCreate = Section.Key(
        "auto_create", OptionTypes.Boolean, Creation.AutoCreate, "Whether a topic is created when a client asks for one that does not exist.", "auto.create.topics.enable");

    public static readonly OptionKey<bool> AllowDelete = Section.Key(
        "allow_delete", OptionTypes.Boolean, Creation.AllowDelete, "Whether clients may delete topics. As in Kafka, that includes `__consumer_offsets`, and all committed offsets go with it.", "delete.topic.enable");

    public static readonly OptionKey<int> NumPartitions = Section.Key(
        "num_partitions", Whole(1, 100_000), Creation.NumPartitions, "The number of partitions of a topic that is created without a number.", "num.partitions");

    public static readonly OptionKey<int> DefaultReplicationFactor = Section.Key(
        "default_replication_factor", Whole(1, short.MaxValue), Creation.ReplicationFactor, "The number of replicas of a topic that is created without a number. The default in a cluster is 3.", "default.replication.factor");

    /// <summary>One key for every topic configuration that a broker gives a default to: <c>topics.retention_ms</c> is Kafka's <c>log.retention.ms</c>.</summary>
    public static readonly IReadOnlyList<OptionKey<string>> Defaults =
    [
        .. from key in TopicConfigs.Table.Keys
           where key.BrokerSynonyms.Count > 0
           select Section.Key(
               key.Name.Replace('.', '_'), Topic(key), key.Default ?? "", key.Documentation, key.BrokerSynonyms[0].Name, dynamic: true, notThereYet: key.NoEffectYet),
    ];

    /// <summary>The settings of topics that are created: those of this section, and those of <c>__consumer_offsets</c>.</summary>
    public static TopicDefaults Read(OptionValues values) => new()
    {
        AutoCreate = values.Get(AutoCreate),
        AllowDelete = values.Get(AllowDelete),
        NumPartitions = values.Get(NumPartitions),
        ReplicationFactor = (short)values.Get(DefaultReplicationFactor),
        TransactionPartitions = values.Get(TransactionKeys.TopicNumPartitions),
        OffsetsPartitions = values.Get(OffsetKeys.TopicNumPartitions),
        OffsetsReplicationFactor = (short)values.Get(OffsetKeys.TopicReplicationFactor),
        OffsetsSegmentBytes = values.Get(OffsetKeys.TopicSegmentBytes),
    };
}
