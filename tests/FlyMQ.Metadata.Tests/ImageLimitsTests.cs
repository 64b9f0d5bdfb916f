using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Tests;

/// <summary>Clients send many requests at once, and each is accepted by an image that lacks the others. The bounds hold when the commands are applied.</summary>
public sealed class ImageLimitsTests
{
    private readonly Some _some = new();
    private readonly InMemoryMetadataQuorum _quorum = new();

    [Fact]
    public async Task Topics_that_are_created_at_once_have_no_more_partitions_than_the_bound()
    {
        await _quorum.ProposeAsync(_some.Broker(1));
        int[][] wide = [.. Enumerable.Repeat<int[]>([1], 10_000)];
        for (var i = 0; i < 10; i++)
        {
            Assert.Equal(ErrorCode.None, (await _quorum.ProposeAsync(_some.Topic($"wide{i}", wide))).Items[0].Error);
        }

        var topic = _quorum.Image.TopicOrNull("wide0")!;
        Assert.Equal(ErrorCode.PolicyViolation, (await _quorum.ProposeAsync(_some.Topic("more", [1]))).Items[0].Error);
        Assert.Equal(ErrorCode.PolicyViolation, (await _quorum.ProposeAsync(new CreatePartitions(_some.Id(), [new NewPartitions(topic.Id, 10_000, [[1]])]))).Items[0].Error);
        Assert.Equal(100_000, _quorum.Image.PartitionCount);

        // The brokers' own topics come when they are first needed.
        var offsets = _some.NewTopic("__consumer_offsets", [1]) with { IsInternal = true };
        Assert.Equal(ErrorCode.None, (await _quorum.ProposeAsync(new CreateTopics(_some.Id(), [offsets]))).Items[0].Error);
    }

    /// <summary>After a move to a smaller machine no group could begin, because the configurations were above the new bound and its reserve.</summary>
    [Fact]
    public async Task The_brokers_own_topics_are_created_in_an_image_that_a_larger_node_has_filled()
    {
        await _quorum.ProposeAsync(_some.Broker(1));
        for (var i = 0; i < 40; i++)
        {
            Assert.Equal(ErrorCode.None, await SetAsync($"{i}", new string('x', 30_000)));
        }

        var offsets = _some.NewTopic("__consumer_offsets", [1]) with { IsInternal = true, Configs = Some.Configs(("cleanup.policy", "compact")) };
        var limits = CreateTopics.LimitsOf([offsets], ImageLimits.Plenty with { ConfigBytes = 1000 });

        Assert.Null(limits.RefusalOfConfigs(_quorum.Image, ConfigResource.Topic(offsets.Name), offsets.Configs));
    }

    [Fact]
    public async Task A_command_is_judged_by_the_bounds_of_the_node_that_proposed_it()
    {
        var small = new InMemoryMetadataQuorum { Limits = ImageLimits.Plenty with { Partitions = 2 } };
        await small.ProposeAsync(_some.Broker(1));
        Assert.Equal(ErrorCode.None, (await small.ProposeAsync(_some.Topic("two", [1], [1]))).Items[0].Error);

        Assert.Equal(
            "There are 2 partitions, and 1 more are asked for; accepted: at most 2 in all. A broker with more memory accepts more.",
            (await small.ProposeAsync(_some.Topic("more", [1]))).Items[0].Message);
        var offsets = _some.NewTopic("__consumer_offsets", [1]) with { IsInternal = true };
        Assert.Equal(ErrorCode.None, (await small.ProposeAsync(new CreateTopics(_some.Id(), [offsets]))).Items[0].Error);
    }

    [Fact]
    public async Task Configurations_of_all_resources_share_a_bound_and_make_room_when_they_are_deleted()
    {
        var accepted = 0;
        ErrorCode error;
        while ((error = await SetAsync($"{accepted}", new string('x', 32_000))) == ErrorCode.None && accepted < 10_000)
        {
            accepted++;
        }

        Assert.Equal(ErrorCode.PolicyViolation, error);
        Assert.InRange(_quorum.Image.ConfigBytes, ImageLimits.Plenty.ConfigBytes * 9 / 10, ImageLimits.Plenty.ConfigBytes);
        Assert.Equal(accepted, _quorum.Image.Configs.Count);

        // Smaller is always accepted.
        Assert.Equal(ErrorCode.None, await SetAsync("0", "x"));
        Assert.Equal(ErrorCode.None, await SetAsync("again", new string('x', 30_000)));
    }

    [Fact]
    public async Task Patterns_count_for_the_memory_that_they_take_once_they_are_compiled()
    {
        Assert.Equal(ErrorCode.None, await AlterAsync("a", new ConfigEntryChange("match", ConfigOperation.Set, "client_id=a,client_id=b")));

        Assert.InRange(_quorum.Image.ConfigBytes, 512 << 10, 513 << 10);
    }

    [Theory]
    [InlineData("match", "client_id=a", 30)]
    [InlineData("metrics", "m", 400)]
    public async Task Subscriptions_that_are_proposed_at_once_share_their_bounds_also_after_a_snapshot(string key, string element, int count)
    {
        var entry = new ConfigEntryChange(key, ConfigOperation.Set, string.Join(',', Enumerable.Repeat(element, count)));
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.PolicyViolation], await Task.WhenAll(AlterAsync("a", entry), AlterAsync("b", entry), AlterAsync("c", entry)));
        Assert.Equal(["a", "b"], _quorum.Image.Configs.Keys.Select(resource => resource.Name));
        Assert.Equal(key == "match" ? new(2 * count, 0) : new(0, 2 * count), ImageCodec.Decode(ImageCodec.Encode(_quorum.Image).Span).Subscriptions);

        Assert.Equal(ErrorCode.None, await AlterAsync("a", entry with { Operation = ConfigOperation.Delete }));
        Assert.Equal(ErrorCode.None, await AlterAsync("c", entry));
    }

    [Fact]
    public void A_command_from_before_the_bounds_of_subscriptions_is_applied_without_them()
    {
        var writer = new MetadataWriter();
        writer.Int(1);
        writer.Int(2);
        writer.Int(3);
        var reader = new MetadataReader(writer.Written.Span);

        Assert.Equal(new ImageLimits(1, 2, 3, new(int.MaxValue, int.MaxValue)), Structures.ReadLimits(ref reader));
    }

    [Fact]
    public async Task Lists_that_are_appended_to_at_once_stay_as_short_as_a_response_can_carry()
    {
        var outcomes = new List<ErrorCode>();
        for (var i = 0; i < 3; i++)
        {
            outcomes.Add(await AlterAsync("list", new ConfigEntryChange("metrics", ConfigOperation.Append, $"{i}{new string('x', 15_000)}", "")));
        }

        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.InvalidConfig], outcomes);
    }

    [Fact]
    public void The_size_of_the_configurations_is_that_of_their_sum_after_any_history_and_after_a_snapshot()
    {
        var image = RandomCommands.Generate(seed: 7, 2000).Aggregate(ClusterImage.Empty, (i, c) => MetadataStateMachine.Apply(i, c).Image);

        var sum = image.Configs.Sum(c => ImageLimits.SizeOf(c.Key, c.Value)) + image.Topics.Values.Sum(ImageLimits.SizeOf) + image.Users.Values.Sum(ImageLimits.SizeOf)
            + image.Quotas.Sum(q => ImageLimits.SizeOf(q.Key, q.Value));
        Assert.True(sum > 0);
        Assert.Equal(sum, image.ConfigBytes);
        Assert.Equal(sum, ImageCodec.Decode(ImageCodec.Encode(image).Span).ConfigBytes);
    }

    [Fact]
    [Trait("long", "sizes")]
    public async Task Resources_with_long_names_that_are_deleted_again_leave_little_behind()
    {
        for (var i = 0; i < 100; i++)
        {
            ImmutableArray<ConfigResource> resources = [.. Enumerable.Range(0, 100).Select(j => new ConfigResource(ConfigResourceType.ClientMetrics, $"{i}-{j}-{new string('n', 32_000)}"))];
            foreach (var operation in new[] { ConfigOperation.Set, ConfigOperation.Delete })
            {
                await _quorum.ProposeAsync(new AlterConfigs(_some.Id(), [.. resources.Select(r => new ConfigChange(r, false, [new ConfigEntryChange("metrics", operation, "x")]))]));
            }
        }

        Assert.Empty(_quorum.Image.Configs);
        Assert.InRange(ImageCodec.Encode(_quorum.Image).Length, 0, 4_000_000);
    }

    /// <summary>The buffer doubled, and its last two sizes together ended a broker of 512 MiB.</summary>
    [Fact]
    public async Task A_snapshot_takes_no_more_memory_than_its_size()
    {
        ImmutableArray<ConfigResource> resources = [.. Enumerable.Range(0, 70).Select(i => new ConfigResource(ConfigResourceType.ClientMetrics, $"{i}{new string('\u4e2d', 10_000)}"))];
        await _quorum.ProposeAsync(new AlterConfigs(_some.Id(), [.. resources.Select(r => new ConfigChange(r, false, [new ConfigEntryChange("metrics", ConfigOperation.Set, "x")]))]));
        var before = GC.GetAllocatedBytesForCurrentThread();

        var snapshot = ImageCodec.Encode(_quorum.Image);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 4_000_000, snapshot.Length + 500_000);
        Assert.Equal(resources.Order(), ImageCodec.Decode(snapshot.Span).Configs.Keys);
    }

    private Task<ErrorCode> SetAsync(string resource, string value) => AlterAsync(resource, new ConfigEntryChange("interval.ms", ConfigOperation.Set, value));

    private async Task<ErrorCode> AlterAsync(string resource, ConfigEntryChange entry)
    {
        var result = await _quorum.ProposeAsync(new AlterConfigs(_some.Id(), [new ConfigChange(new ConfigResource(ConfigResourceType.ClientMetrics, resource), false, [entry])]));
        return result.Items[0].Error;
    }
}
