using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Dispatch;

/// <summary>Requests must not cost a multiple of their own size: neither what is asked for a thousand times, nor names as long as names can be.</summary>
public sealed class AnswerSizeTests(SampleBroker broker) : IClassFixture<SampleBroker>
{
    private const int Times = 1000;

    // A fetch has its own bound in bytes, and a produce brings its bytes along.
    public static TheoryData<ApiKey> Apis => new(Samples.All.Keys.Where(a => a is not (ApiKey.Fetch or ApiKey.Produce)));

    [Theory, MemberData(nameof(Apis))]
    public async Task Question_that_is_repeated_a_thousand_times_is_answered_once(ApiKey api)
    {
        await using var client = await broker.ConnectAsync();
        var version = ApiTable.Find(api)!.StableVersions.Max;
        await foreach (var (list, asked, answered) in Samples.All[api].RepeatAsync(client, broker, version, Times))
        {
            // An answer that echoes its request with a few numbers may grow with it.
            Assert.True(answered < 20_000 + (2 * asked), $"{api}.{list}: {asked} bytes were answered with {answered}.");
        }
    }

    [Fact]
    public async Task A_million_empty_names_are_one_name()
    {
        await using var client = await broker.ConnectAsync();
        var names = Enumerable.Repeat("", 1_000_000).ToList();
        Assert.Single((await client.AskAsync(new DescribeGroupsRequest { Groups = names })).Groups);
        Assert.Single((await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = names })).Coordinators);
        Assert.Single((await client.AskAsync(new DescribeUserScramCredentialsRequest { Users = [.. names.Select(_ => new DescribeUserScramCredentialsRequest.UserName())] })).Results);
    }

    [Fact]
    public async Task A_topic_with_a_thousand_names_beside_its_id_is_one_topic()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("of-many-names", 10);
        var id = broker.Metadata.Image.TopicOrNull("of-many-names")!.Id;
        var answer = await client.AskAsync(new MetadataRequest { Topics = [.. Enumerable.Range(0, 1000).Select(i => new MetadataRequest.MetadataRequestTopic { TopicId = id, Name = $"{i}" })] });
        Assert.Equal(("of-many-names", 10), (Assert.Single(answer.Topics).Name, answer.Topics[0].Partitions.Count));
    }

    [Fact]
    public async Task A_name_as_long_as_a_name_can_be_is_answered_with_an_error()
    {
        await using var client = await broker.ConnectAsync();
        var name = new string('x', short.MaxValue);
        Assert.Equal(name, Assert.Single((await client.AskAsync(new DescribeGroupsRequest { Groups = [name] })).Groups).GroupId);
        Assert.Equal(ErrorCode.ResourceNotFound, Assert.Single((await client.AskAsync(new DescribeUserScramCredentialsRequest { Users = [new() { Name = name }] })).Results).ErrorCode);
        var created = Assert.Single((await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }] })).Topics);
        Assert.Equal((ErrorCode.InvalidTopicException, name), (created.ErrorCode, created.Name));
        Assert.StartsWith("Topic name is invalid", created.ErrorMessage, StringComparison.Ordinal);
        Assert.NotEmpty((await client.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
    }
}
