using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Broker.Tests.Topics;

public sealed class TopicConfigMappingTests
{
    [Theory]
    [InlineData("0", 4096)]
    [InlineData("5000", 5000)]
    [InlineData("2147483647", 65536)]
    public void Index_entries_of_a_topic_are_neither_for_each_batch_nor_missing(string configured, int interval)
    {
        var config = new ConfigResolver(1, new Dictionary<string, string> { ["log.index.interval.bytes"] = configured }).TopicConfig(ClusterImage.Empty, null);

        Assert.Equal(interval, TopicConfigMapping.LogConfigOf(config, isInternal: false).IndexIntervalBytes);
    }

    /// <summary>With zstd at level 22 on the offsets, the commits of fifty groups got a broker of 512 MiB killed.</summary>
    [Theory]
    [InlineData(false, CompressionType.Zstd, 22)]
    [InlineData(true, null, null)]
    public void The_brokers_own_topics_do_not_compress_what_their_coordinators_write(bool isInternal, CompressionType? codec, int? level)
    {
        var defaults = new Dictionary<string, string> { ["compression.type"] = "zstd", ["compression.zstd.level"] = "22" };

        var rules = TopicConfigMapping.RulesOf(new ConfigResolver(1, defaults).TopicConfig(ClusterImage.Empty, null), isInternal);

        Assert.Equal((codec, level), (rules.Compression, rules.CompressionLevel));
    }

    [Theory]
    [InlineData("delete", false, true, false)]
    [InlineData("compact", false, false, true)]
    [InlineData("compact,delete", false, true, true)]
    [InlineData("compact", true, false, false)]
    public void The_policy_chooses_retention_and_the_cleaner(string policy, bool isInternal, bool deletes, bool isCleaned)
    {
        var defaults = new Dictionary<string, string>
        {
            ["log.cleanup.policy"] = policy, ["log.retention.bytes"] = "1000", ["log.retention.ms"] = "5000", ["log.cleaner.min.cleanable.ratio"] = "0.25",
            ["log.cleaner.min.compaction.lag.ms"] = "1", ["log.cleaner.max.compaction.lag.ms"] = "2", ["log.cleaner.delete.retention.ms"] = "3",
        };

        var log = TopicConfigMapping.LogConfigOf(new ConfigResolver(1, defaults).TopicConfig(ClusterImage.Empty, null), isInternal);

        Assert.Equal((deletes, 5000, 1000), (log.Delete, log.RetentionMs, log.RetentionBytes));
        Assert.Equal(isCleaned ? new CompactionConfig { MinDirtyRatio = 0.25, MinLagMs = 1, MaxLagMs = 2, DeleteRetentionMs = 3 } : null, log.Compaction);
    }
}
