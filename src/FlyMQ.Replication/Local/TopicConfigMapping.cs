using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Replication.Local;

/// <summary>A topic's configuration in the words of the layers below.</summary>
public static class TopicConfigMapping
{
    /// <summary>Kafka's default for <c>max.message.bytes</c>. A group's state may be that large.</summary>
    public const int LowestInternalMessageBytes = 1_048_588;

    /// <summary>
    /// A request of a hundred bytes may have the whole state of its group written again. Groups that read thousands of topics need some MiB, and operators give them ten. Larger values are meant for
    /// the messages of other topics.
    /// </summary>
    public const int HighestInternalMessageBytes = 16 << 20;

    private const int MinIndexInterval = 4096, MaxIndexInterval = 64 << 10;

    /// <summary>The configuration of a log that a start finds. Retention deletes nothing of a log that the metadata does not know, because it may be the only copy of a topic that keeps its records for ever.</summary>
    /// <remarks>Nor does it delete from a log with other replicas, whose leader decides that, or from a tiered one, whose records may wait for their upload.</remarks>
    public static LogConfig OfFoundLog(ConfigResolver configs, ClusterImage image, TopicIdPartition id)
    {
        var config = image.TopicOrNull(id.TopicId) is { } topic ? LogConfigOf(configs.TopicConfig(image, topic), topic) : LogConfig.Default;
        return image.PartitionOrNull(id) is { Replicas.Length: 1 } && image.TopicOrNull(id.TopicId)!.Pointers.IsEmpty ? config : config with { Delete = false };
    }

    /// <summary>A mirror's copy has no retention of its own. Its start follows the source's, which may have kept more.</summary>
    public static LogConfig LogConfigOf(TopicConfig config, TopicImage? topic) =>
        LogConfigOf(topic?.Mirror is null ? config : config with { RetentionMs = -1, RetentionBytes = -1 }, topic?.IsInternal ?? false);

    public static LogConfig LogConfigOf(TopicConfig config, bool isInternal) => new()
    {
        SegmentBytes = config.SegmentBytes,
        SegmentMs = config.SegmentMs,
        SegmentJitterMs = config.SegmentJitterMs,
        SegmentIndexBytes = config.SegmentIndexBytes,
        // With an entry for each batch the index would take as much memory as the records, and with none a fetch would read the whole segment.
        IndexIntervalBytes = Math.Clamp(config.IndexIntervalBytes, MinIndexInterval, MaxIndexInterval),
        RetentionMs = config.RetentionMs,
        RetentionBytes = config.RetentionBytes,
        // Coordinators compact their logs themselves.
        Compaction = config.Compact && !isInternal ? CompactionOf(config) : null,
        // Committed offsets have no age.
        Delete = config.Delete && !isInternal,
        FileDeleteDelayMs = config.FileDeleteDelayMs,
        MayUseReserve = isInternal,
    };

    /// <summary>
    /// The brokers' own topics take whatever their coordinators write: limits that were set for all topics, or on an earlier version, must not end that,
    /// nor let small requests write records of any size.
    /// </summary>
    public static PartitionRules RulesOf(TopicConfig config, bool isInternal) => isInternal
        ? RulesOf(config) with
        {
            MaxMessageBytes = Math.Clamp(config.MaxMessageBytes, LowestInternalMessageBytes, HighestInternalMessageBytes),
            TimestampBeforeMaxMs = long.MaxValue, TimestampAfterMaxMs = long.MaxValue,
            // A coordinator's append takes no turn at the codecs. One compressor at a high level takes tens of MiB, and each shard would have one.
            Compression = null, CompressionLevel = null,
        }
        : RulesOf(config);

    private static CompactionConfig CompactionOf(TopicConfig config) => new()
    {
        MinDirtyRatio = config.MinCleanableDirtyRatio,
        MinLagMs = config.MinCompactionLagMs,
        MaxLagMs = config.MaxCompactionLagMs,
        DeleteRetentionMs = config.DeleteRetentionMs,
    };

    private static PartitionRules RulesOf(TopicConfig config) => new()
    {
        MaxMessageBytes = config.MaxMessageBytes,
        Compression = config.Compression,
        CompressionLevel = config.Compression switch
        {
            CompressionType.Gzip when config.GzipLevel >= 0 => config.GzipLevel,
            CompressionType.Lz4 => config.Lz4Level,
            CompressionType.Zstd => config.ZstdLevel,
            _ => null,
        },
        TimestampType = config.TimestampType,
        TimestampBeforeMaxMs = config.TimestampBeforeMaxMs,
        TimestampAfterMaxMs = config.TimestampAfterMaxMs,
        MinInSyncReplicas = config.MinInsyncReplicas,
        AcceptsLoss = config.UncleanLeaderElection,
        Schemas = config.Schemas,
        Compact = config.Compact,
        Delete = config.Delete,
        RetentionMs = config.Delete ? config.RetentionMs : -1,
    };
}
