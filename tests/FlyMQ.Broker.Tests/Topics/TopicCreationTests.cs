using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Apis.Cluster;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Replication.Local;
using FlyMQ.Security.Audit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Topics;

public sealed class TopicCreationTests
{
    [Fact]
    public async Task A_caller_that_comes_while_a_topic_is_created_waits_for_its_partitions_too()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        var local = new SlowPartitions(metadata);
        var creation = CreationOf(metadata, local);
        var first = creation.EnsureAsync("orders", AuditOrigin.Broker, CancellationToken.None).AsTask();
        Assert.NotNull(metadata.Image.TopicOrNull("orders"));
        var second = creation.EnsureAsync("orders", AuditOrigin.Broker, CancellationToken.None).AsTask();
        Assert.False(first.IsCompleted);
        Assert.False(second.IsCompleted);
        local.Reached.SetResult();
        Assert.Equal([ErrorCode.None, ErrorCode.None], await Task.WhenAll(first, second));
        // There for good: nobody waits any more.
        Assert.True(creation.EnsureAsync("orders", AuditOrigin.Broker, CancellationToken.None).IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Metadata_names_a_new_topic_to_a_second_client_only_when_its_partitions_are_there()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        var local = new SlowPartitions(metadata);
        var creation = CreationOf(metadata, local);
        // Asked at another node, which knows the leader from the image alone.
        var handler = new MetadataHandler(metadata, new NamedLeaders(nodeId: 2, new PartitionSet()), creation, () => true);
        var first = AskAsync(1);
        Assert.NotNull(metadata.Image.TopicOrNull("orders"));
        var second = AskAsync(2);
        Assert.False(first.IsCompleted);
        Assert.False(second.IsCompleted);
        local.Reached.SetResult();
        foreach (var answer in await Task.WhenAll(first, second))
        {
            var topic = Assert.Single(answer.Topics);
            Assert.Equal((ErrorCode.None, "orders", 1), (topic.ErrorCode, topic.Name, Assert.Single(topic.Partitions).LeaderId));
        }

        Task<MetadataResponse> AskAsync(int client) => handler.HandleAsync(
            new MetadataRequest { Topics = [new() { Name = "orders" }], AllowAutoTopicCreation = true },
            new RequestContext(new ClientInfo(client, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None)).AsTask();
    }

    [Fact]
    public async Task Topic_whose_client_left_during_its_creation_is_created_again_after_its_deletion()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        // The thread that sets this runs the rest of the creation, so the test knows when it is over.
        var local = new SlowPartitions(metadata) { Reached = new TaskCompletionSource() };
        var creation = CreationOf(metadata, local);
        using var client = new CancellationTokenSource();
        var left = creation.EnsureAsync("orders", AuditOrigin.Broker, client.Token).AsTask();
        await client.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        await Task.Run(local.Reached.SetResult, TestContext.Current.CancellationToken);
        await metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [metadata.Image.TopicOrNull("orders")!.Id]));
        Assert.Equal(ErrorCode.None, await creation.EnsureAsync("orders", AuditOrigin.Broker, CancellationToken.None));
        Assert.NotNull(metadata.Image.TopicOrNull("orders"));
    }

    [Fact]
    public async Task Topic_of_the_groups_is_created_when_topics_of_clients_have_all_partitions()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        var configs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        for (var i = 0; i < 10; i++)
        {
            var wide = new NewTopic(Guid.NewGuid(), $"wide{i}", IsInternal: false, [.. Enumerable.Repeat(ImmutableArray.Create(1), 10_000)], configs);
            await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [wide]));
        }

        var local = new SlowPartitions(metadata);
        local.Reached.SetResult();
        var creation = CreationOf(metadata, local);
        Assert.Equal(ErrorCode.PolicyViolation, await creation.EnsureAsync("orders", AuditOrigin.Broker, CancellationToken.None));
        Assert.Equal(ErrorCode.None, await creation.EnsureAsync("__consumer_offsets", AuditOrigin.Broker, CancellationToken.None));
    }

    /// <summary>Older brokers accepted such a name. Then no group worked, and the log did not say why.</summary>
    [Fact]
    public async Task Log_says_once_why_the_topic_of_the_groups_cannot_be_created()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        var colliding = new NewTopic(Guid.NewGuid(), "__consumer.offsets", IsInternal: false, [[1]], ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal));
        await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [colliding]));
        var local = new SlowPartitions(metadata);
        local.Reached.SetResult();
        using var log = new WarningLog(NullLogger.Instance);
        var creation = CreationOf(metadata, local, log);

        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(ErrorCode.InvalidTopicException, await creation.EnsureAsync("__consumer_offsets", AuditOrigin.Broker, CancellationToken.None));
        }

        await metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [colliding.TopicId]));
        Assert.Equal(ErrorCode.None, await creation.EnsureAsync("__consumer_offsets", AuditOrigin.Broker, CancellationToken.None));
        Assert.Matches(@"^Consumer groups do not work yet, because __consumer_offsets cannot be created\. .*__consumer\.offsets", Assert.Single(log.Lines));
    }

    private static TopicCreation CreationOf(IMetadataQuorum metadata, ILocalPartitions local, ILogger? logger = null) => new(
        metadata, new TopicProposals(metadata, new AuditedChanges(metadata, NoAuditTrail.Instance), local, Guid.NewGuid), new TopicDefaults { NumPartitions = 1, ReplicationFactor = 1 },
        logger ?? NullLogger.Instance, Guid.NewGuid);
}
