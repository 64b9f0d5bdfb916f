using Confluent.Kafka.Admin;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class TopicTests(SharedBroker broker)
{
    [Fact]
    public async Task A_topic_is_created_with_its_partitions_and_keys()
    {
        const string Create = "topics create created --partitions 4 --config retention.ms=2d -c segment.bytes=64MiB";
        Assert.StartsWith(
            "Would create",
            (await broker.RunAsync($"{Create} --dry-run")).Output,
            StringComparison.Ordinal
        );
        Assert.Equal(0, broker.PartitionsOf("created"));

        Assert.Equal(
            ["Created the topic created, with 4 partitions and a replication factor of 1."],
            (await broker.RunAsync(Create)).Lines
        );
        Assert.Equal(4, broker.PartitionsOf("created"));
        Assert.Equal(["retention.ms=172800000", "segment.bytes=67108864"], await SetKeysAsync("created"));

        (await broker.TryAsync("topics create created")).FailedWith("exists");
        await broker.RunAsync("topics create created --partitions 9 --if-not-exists");
        Assert.Equal(4, broker.PartitionsOf("created"));
    }

    [Fact]
    public async Task Topics_are_listed_and_described_in_each_format()
    {
        await broker.CreateAsync("listed", 2, "a", "b", "c");
        var table = await broker.RunAsync("topics list --filter listed");
        Assert.Equal("TOPIC PARTITIONS REPLICAS RECORDS SIZE UNDER_REPLICATED OFFLINE", table.Rows[0]);
        Assert.Matches(@"^listed 2 1 3 \d+ B 0 0$", Assert.Single(table.Rows[1..]));
        Assert.Matches(
            @"^listed,2,1,3,\d+,0,0$",
            (await broker.RunAsync("topics list --filter listed -o csv")).Lines[1]
        );
        Assert.Equal(
            "listed",
            (await broker.RunAsync("topics list --filter listed --output json")).Json[0].GetProperty("name").GetString()
        );
        Assert.Equal("[]\n", (await broker.RunAsync("topics list --filter no-such-name --output json")).Output);

        Assert.Contains((await broker.RunAsync("topics describe listed")).Rows, row =>
            row.StartsWith("0 1 1 1 0 3 ", StringComparison.Ordinal)
        );
        Assert.Contains(
            "cleanup.policy default_config delete",
            (await broker.RunAsync("topics describe listed --all-configs")).Rows
        );
        (await broker.TryAsync("topics describe never-made")).FailedWith("flymq-cli topics list");
    }

    [Fact]
    public async Task A_topic_is_altered_whole_or_not_at_all()
    {
        await broker.RunAsync("topics create altered --partitions 2 --config segment.ms=1h");
        (await broker.TryAsync("topics alter altered --config retention.ms=5 --partitions 1")).FailedWith(
            "has 2 partition"
        );
        Assert.Equal(["segment.ms=3600000"], await SetKeysAsync("altered"));

        await broker.RunAsync(
            "topics alter altered --config retention.ms=5000 --delete-config segment.ms --partitions 3"
        );
        Assert.Equal(["retention.ms=5000"], await SetKeysAsync("altered"));
        Assert.Equal(3, broker.PartitionsOf("altered"));
        Assert.Contains(
            "retention.ms dynamic_topic_config 5000",
            (await broker.RunAsync("topics describe altered")).Rows
        );
    }

    [Fact]
    public async Task Records_are_purged_by_offset_by_time_or_all()
    {
        await broker.CreateAsync("purged", 2);
        var hourAgo = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();
        await Task.WhenAll(
            broker.WriteAsync("purged", "a", time: hourAgo),
            broker.WriteAsync("purged", "b", time: hourAgo),
            broker.WriteAsync("purged", "c"),
            broker.WriteAsync("purged", "d", partition: 1)
        );

        await broker.RunAsync("topics purge purged --partition 0 --before 1 --yes");
        Assert.Equal(["b", "c", "d"], broker.Values("purged"));
        await broker.RunAsync("topics purge purged --before 30m --yes");
        Assert.Equal(["c", "d"], broker.Values("purged"));
        Assert.Equal("Deleted 2 records.", (await broker.RunAsync("topics purge purged -y")).Lines[0]);
        Assert.Empty(broker.Values("purged"));
    }

    [Fact]
    public async Task A_topic_is_deleted_only_after_a_yes()
    {
        await broker.CreateAsync("deleted");
        (await broker.TryAsync("topics delete deleted", "yes\n")).FailedWith("Add --yes");
        (await broker.TryAsync("topics delete deleted", "\n", atTerminal: true)).FailedWith("Nothing was changed");
        (await broker.TryAsync("topics delete deleted", "", atTerminal: true)).FailedWith("Nothing was changed");
        await broker.RunAsync("topics delete deleted --yes --dry-run");
        Assert.Equal(1, broker.PartitionsOf("deleted"));

        var asked = await broker.RunAsync("topics delete deleted", "y\n", atTerminal: true);
        Assert.EndsWith(
            $"Delete the topic deleted on {new Uri(broker.Url).Authority}? [y/N] ",
            asked.Error,
            StringComparison.Ordinal
        );
        Assert.Equal(0, broker.PartitionsOf("deleted"));
        (await broker.TryAsync("topics delete deleted --yes")).FailedWith("flymq-cli topics list");
        await broker.RunAsync("topics delete deleted --if-exists");
    }

    private async Task<string[]> SetKeysAsync(string topic)
    {
        var described = await broker.Admin.DescribeConfigsAsync([
            new ConfigResource { Type = ResourceType.Topic, Name = topic },
        ]);
        return
        [
            .. described
                .Single()
                .Entries.Values.Where(e => e.Source == ConfigSource.DynamicTopicConfig)
                .Select(e => $"{e.Name}={e.Value}")
                .Order(),
        ];
    }
}
