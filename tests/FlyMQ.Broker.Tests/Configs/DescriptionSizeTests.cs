using System.Collections.Immutable;
using FlyMQ.Broker.Apis.Configs;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Tests.Telemetry;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Tests.Configs;

/// <summary>The size of one answer of DescribeConfigs. A few bytes of the request name a topic.</summary>
public sealed class DescriptionSizeTests
{
    private const int Topics = 5000;

    private readonly InMemoryMetadataQuorum _metadata = new(7);

    [Fact]
    public async Task Thousands_of_topics_are_described_in_one_answer()
    {
        await CreateAsync();
        var results = await DescribeAsync(0);
        Assert.All(results, r => Assert.Equal((ErrorCode.None, TopicConfigs.Table.Keys.Count(key => !key.IsListedOnlyIfSet)), (r.ErrorCode, r.Configs.Count)));
    }

    [Fact]
    public async Task Answer_that_is_full_refuses_the_other_topics_and_the_next_one_has_them()
    {
        await CreateAsync();
        // Each topic repeats what is set on all brokers, as its value and as a synonym.
        var longest = string.Join(',', Enumerable.Repeat("delete", 4600));
        var change = new ConfigChange(ConfigResource.AllBrokers, ReplaceAll: false, [new ConfigEntryChange("log.cleanup.policy", ConfigOperation.Set, longest)]);
        Assert.True((await _metadata.ProposeAsync(new AlterConfigs(Guid.NewGuid(), [change]))).IsOk);

        var results = await DescribeAsync(0);
        var described = results.TakeWhile(r => r.ErrorCode == ErrorCode.None).Count();
        Assert.InRange(described, 500, 1500);
        Assert.All(results.Skip(described), r => Assert.Equal((ErrorCode.InvalidRequest, 0), (r.ErrorCode, r.Configs.Count)));
        Assert.Equal(("topic-" + described, ErrorCode.None), (await DescribeAsync(described))[0] is var next ? (next.ResourceName, next.ErrorCode) : default);
    }

    /// <summary>The objects of 12,000 such topics took 100 MiB, and a few answers ended a small broker.</summary>
    [Fact]
    public async Task Topics_with_settings_of_their_own_share_the_objects_of_all_other_keys()
    {
        await CreateAsync(retentionMsOf: topic => 1000 + topic);

        var results = await DescribeAsync(0);

        Assert.Equal(Enumerable.Range(1000, Topics).Select(ms => $"{ms}"), results.Select(r => r.Configs.Single(c => c.Name == "retention.ms").Value));
        Assert.Equal(Topics + TopicConfigs.Table.Keys.Count(key => !key.IsListedOnlyIfSet) - 1, results.SelectMany(r => r.Configs).Distinct(ReferenceEqualityComparer.Instance).Count());
    }

    private async Task CreateAsync(Func<int, int>? retentionMsOf = null)
    {
        await _metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 7, Guid.NewGuid(), [], null, StartFenced: false));
        var none = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        var created = await _metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [.. Enumerable.Range(0, Topics).Select(TopicOf)]));
        Assert.All(created.Items, topic => Assert.Equal(ErrorCode.None, topic.Error));

        NewTopic TopicOf(int i) => new(Guid.NewGuid(), $"topic-{i}", IsInternal: false, [[7]], retentionMsOf is null ? none : none.Add("retention.ms", $"{retentionMsOf(i)}"));
    }

    private async Task<List<DescribeConfigsResponse.DescribeConfigsResult>> DescribeAsync(int first)
    {
        var handler = new DescribeConfigsHandler(_metadata, new ConfigResolver(7, new Dictionary<string, string>()), new LoggerConfigs(new LogLevels(LogLevel.Information)), WorkLimits.Plenty);
        var request = new DescribeConfigsRequest
        {
            Resources = [.. Enumerable.Range(first, Topics - first).Select(i => new DescribeConfigsRequest.DescribeConfigsResource { ResourceType = 2, ResourceName = $"topic-{i}" })],
            IncludeSynonyms = true,
            IncludeDocumentation = true,
        };
        return (await handler.HandleAsync(request, TelemetryBench.From("client"))).Results;
    }
}
