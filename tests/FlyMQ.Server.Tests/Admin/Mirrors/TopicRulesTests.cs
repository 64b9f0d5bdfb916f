using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class TopicRulesTests
{
    private readonly MirroredImage _here = new();
    private readonly Findings _findings = new();

    [Theory]
    [InlineData("retention.ms", "5", true, "retention.ms=5", null)]
    [InlineData("retention.ms", "2592000000", false, "retention.ms=2592000000", null)]
    [InlineData("retention.ms", "604800000", false, "", null)]
    [InlineData("cleanup.policy", "compact", false, "cleanup.policy=compact", null)]
    [InlineData("segment.bytes", "2000000", false, "segment.bytes=2000000", null)]
    [InlineData("compression.type", "zstd", false, "compression.type=zstd", null)]
    [InlineData("unclean.leader.election.enable", "true", false, "unclean.leader.election.enable=true", null)]
    [InlineData("flush.ms", "5", false, "", null)]
    [InlineData("min.insync.replicas", "2", false, "", "replication factor is 1")]
    [InlineData(
        "message.timestamp.difference.max.ms",
        "9223372036854775807",
        false,
        "message.timestamp.after.max.ms=9223372036854775807",
        null
    )]
    [InlineData(
        "message.timestamp.difference.max.ms",
        "5",
        true,
        "message.timestamp.after.max.ms=5 message.timestamp.before.max.ms=5",
        null
    )]
    [InlineData("min.insync.replicas", "1", true, "min.insync.replicas=1", null)]
    [InlineData("min.insync.replicas", "2", true, "", "replication factor is 1")]
    [InlineData("segment.bytes", "100", true, "", "Invalid value 100")]
    [InlineData("message.format.version", "2.8", true, "", "no such key")]
    [InlineData("message.format.version", "2.8", false, "", null)]
    [InlineData("follower.replication.throttled.replicas", "0:7", true, "", "the source's brokers")]
    [InlineData("remote.storage.enable", "true", true, "", "no bucket")]
    public void A_key_is_copied_or_reported(string key, string value, bool isOwn, string copied, string? note)
    {
        var changes = Compare(Source("orders", new SourceConfig(key, value, isOwn)));

        Assert.Equal(copied, string.Join(' ', Assert.Single(changes.New).Configs.Select(c => $"{c.Key}={c.Value}")));
        Assert.Contains(note ?? "none", _findings.Notes.SingleOrDefault()?.Summary ?? "none");
    }

    [Fact]
    public void A_topic_whose_retention_is_not_understood_or_not_known_is_not_created()
    {
        var changes = Compare(
            Source("orders", new SourceConfig("cleanup.policy", "archive", IsOwn: true)),
            Source("orders2") with
            {
                Error = ErrorCode.TopicAuthorizationFailed,
            }
        );

        Assert.Empty(changes.New);
        Assert.Equal(["config_refused orders", "missing_right orders2"], Problems());
    }

    [Fact]
    public void Keys_follow_but_for_those_that_are_this_clusters_own()
    {
        _here.WithMirrored(
            "orders",
            1,
            ("segment.ms", "7"),
            ("retention.ms", "9"),
            ("confluent.value.schema.validation", "true"),
            ("local.retention.ms", "3")
        );

        var changes = Compare(
            Source(
                "orders",
                new("segment.ms", "604800000", IsOwn: false),
                new("retention.ms", "8", IsOwn: true),
                new("min.insync.replicas", "1", IsOwn: false),
                new("local.retention.ms", "-2", IsOwn: false)
            )
        );

        Assert.Equal(
            [
                new("retention.ms", ConfigOperation.Set, "8"),
                new("confluent.value.schema.validation", ConfigOperation.Delete, null),
                new ConfigEntryChange("segment.ms", ConfigOperation.Delete, null),
            ],
            Assert.Single(changes.Configured).Entries.ToList()
        );
    }

    [Fact]
    public void A_default_of_the_source_is_set_on_the_topic_where_one_broker_here_has_another()
    {
        var ofBroker = new ConfigEntryChange("log.roll.ms", ConfigOperation.Set, "5");
        _here.Apply(new RegisterBroker(Guid.NewGuid(), 2, Guid.NewGuid(), [], null, StartFenced: false));
        _here.Apply(new AlterConfigs(Guid.NewGuid(), [new(Metadata.ConfigResource.Broker(2), false, [ofBroker])]));

        var changes = Compare(Source("orders", new SourceConfig("segment.ms", "604800000", IsOwn: false)));

        Assert.Equal("604800000", Assert.Single(changes.New).Configs.GetValueOrDefault("segment.ms"));
    }

    [Fact]
    public void Internal_promoted_and_deleted_topics_are_not_wanted()
    {
        _here.WithMirrored("orders.promoted").WithMirrored("orders.deleted").WithMirrored("no.longer.matching");
        _here.Apply(
            new PromoteMirroredTopics(Guid.NewGuid(), _here.Mirror.Id, [_here["orders.promoted"].Id], IsWhole: false)
        );
        _here.Apply(new DeleteTopics(Guid.NewGuid(), [_here["orders.deleted"].Id]));
        string[] names =
        [
            "orders",
            "orders.promoted",
            "orders.deleted",
            "no.longer.matching",
            "my.orders",
            "__consumer_offsets",
            "__transaction_state",
            "__remote_log_metadata",
            "__heartbeats",
            "orders/x",
        ];

        Assert.Equal(["orders", "no.longer.matching", "__heartbeats"], names.Where(Rules().IsWanted));
    }

    [Fact]
    public void Topics_that_exist_here_or_are_gone_there_are_reported_and_left_alone()
    {
        _here.WithOwn("orders.own").WithOwn("orders.a_b").WithMirrored("orders.gone").WithMirrored("orders.grown", 2);

        var changes = Compare(
            Source("orders.own"),
            Source("orders.a.b"),
            Source("orders.grown") with
            {
                Partitions = 5,
            }
        );

        Assert.Equal(
            ["topic_exists orders.own", "topic_exists orders.a.b", "source_topic_missing orders.gone"],
            Problems()
        );
        Assert.Equal([(_here["orders.grown"], 5)], changes.Grown);
        Assert.Empty(changes.New);
    }

    [Fact]
    public void Nothing_of_a_topic_that_was_created_again_reaches_the_copy()
    {
        _here.WithMirrored("orders");

        var changes = Compare(
            Source("orders", new SourceConfig("retention.ms", "1", true)) with
            {
                Id = Guid.NewGuid(),
                Partitions = 3,
            }
        );

        Assert.Equal([_here["orders"]], changes.Recreated);
        Assert.Empty(changes.Configured);
        Assert.Empty(changes.Grown);
    }

    [Fact]
    public void A_source_cannot_make_the_findings_long_or_write_control_characters()
    {
        Compare(
            Source(
                "orders",
                [
                    .. Enumerable
                        .Range(0, 500)
                        .Select(i => new SourceConfig($"\e[2J{i}{new string('x', 2000)}", "", true)),
                ]
            )
        );

        Assert.Equal(101, _findings.Notes.Count);
        Assert.All(_findings.Notes, note => Assert.True(note.Summary.Length <= 1000 && !note.Summary.Contains('\e')));
    }

    private static SourceTopic Source(string name, params SourceConfig[] configs) =>
        new(name, MirroredImage.SourceId, Partitions: 1, configs);

    private IEnumerable<string> Problems() => _findings.Problems.Select(problem => $"{problem.Reason} {problem.Topic}");

    private TopicChanges Compare(params SourceTopic[] sources) => Rules().Compare(sources, _findings);

    private TopicRules Rules()
    {
        var resolver = new ConfigResolver(1, new Dictionary<string, string>());
        return new(_here.Image, _here.Mirror, new ConfigRules(_here.Image, resolver, hasBucket: false), replicas: 1);
    }
}
