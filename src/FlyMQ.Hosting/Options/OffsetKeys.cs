using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Topics;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class OffsetKeys
{
    public const long MsPerMinute = 60_000;

    public static readonly OptionSection Section = new("offsets", "Committed offsets and the internal topic that holds them, __consumer_offsets.");

    private static readonly CoordinatorOptions Defaults = new();

    private static readonly TopicDefaults Topic = new();

    public static readonly OptionKey<int> RetentionMinutes = Section.Key(
        "retention_minutes", Whole(1), (int)(Defaults.Groups.OffsetsRetentionMs / MsPerMinute), "Offsets of a group without members expire after this many minutes.", "offsets.retention.minutes");

    public static readonly OptionKey<long> RetentionCheckIntervalMs = Section.Key(
        "retention_check_interval_ms", Long(1), Defaults.ExpirationCheckIntervalMs, "How often the broker looks for expired offsets.", "offsets.retention.check.interval.ms");

    public static readonly OptionKey<int> CommitTimeoutMs = Section.Key(
        "commit_timeout_ms", Whole(1), Defaults.CommitTimeoutMs, "How long a commit waits until it is durable on every replica.", "offsets.commit.timeout.ms");

    public static readonly OptionKey<int> MetadataMaxBytes = Section.Key(
        "metadata_max_bytes", Whole(0), Defaults.Groups.OffsetMetadataMaxBytes, "The longest text that may accompany a committed offset.", "offset.metadata.max.bytes");

    public static readonly OptionKey<long> MemoryBytes = Section.Key(
        "memory_bytes", Long(1024 * 1024), Defaults.OffsetMemoryBytes,
        "The memory that the committed offsets of all groups may take, about 200 bytes each and their texts. A group takes 3 KB more, and 400 bytes for each further topic. Above it, the consumers of new groups wait to join. Running groups can still commit. Offsets of their new partitions may take half as much again. Hosts that use little of it share a reserve of a quarter more.");

    public static readonly OptionKey<int> TopicNumPartitions = Section.Key(
        "topic_num_partitions", Whole(1, 100_000), Topic.OffsetsPartitions, "Partitions of __consumer_offsets; cannot be changed once the topic exists.", "offsets.topic.num.partitions");

    public static readonly OptionKey<int> TopicReplicationFactor = Section.Key(
        "topic_replication_factor", Whole(1, short.MaxValue), Topic.OffsetsReplicationFactor, "Replicas of __consumer_offsets, or one per node where there are fewer nodes.",
        "offsets.topic.replication.factor");

    public static readonly OptionKey<int> TopicSegmentBytes = Section.Key(
        "topic_segment_bytes", Whole(1024 * 1024), Topic.OffsetsSegmentBytes, "The segment size of __consumer_offsets.", "offsets.topic.segment.bytes");
}
