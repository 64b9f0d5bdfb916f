using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Records;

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

    /// <summary>Updates of one key pushed the only values of a hundred others out of the log. Kafka kept them, because it had compacted the updates.</summary>
    [Theory]
    [InlineData("delete", 1000)]
    [InlineData("compact,delete", -1)]
    public void A_topic_that_should_be_compacted_loses_records_by_age_only(string policy, long retentionBytes)
    {
        var defaults = new Dictionary<string, string> { ["log.cleanup.policy"] = policy, ["log.retention.bytes"] = "1000", ["log.retention.ms"] = "5000" };

        var log = TopicConfigMapping.LogConfigOf(new ConfigResolver(1, defaults).TopicConfig(ClusterImage.Empty, null), isInternal: false);

        Assert.Equal((true, 5000, retentionBytes), (log.Delete, log.RetentionMs, log.RetentionBytes));
    }
}
