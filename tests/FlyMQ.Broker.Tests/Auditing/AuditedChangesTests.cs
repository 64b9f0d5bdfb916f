using FlyMQ.Broker.Tests.Configs;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Auditing;

/// <summary>Administrative changes by a client on a socket, and their events.</summary>
public sealed class AuditedChangesTests : IAsyncLifetime
{
    private const sbyte Topic = 2, Broker = 4, Logger = 8, ClientMetrics = 16, Group = 32, Set = 0, Delete = 1;
    private const string Client = "ANONYMOUS@127.0.0.1";

    private readonly AuditedBroker _broker = new();

    private HeldTrail Trail => _broker.Trail;

    public ValueTask InitializeAsync() => _broker.InitializeAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task Each_change_of_a_topic_has_an_event_with_old_and_new_values()
    {
        await using var client = await _broker.ConnectAsync();
        await client.AskAsync(new CreateTopicsRequest
        {
            Topics = [new() { Name = "orders", NumPartitions = 2, ReplicationFactor = 1, Configs = [new() { Name = "retention.ms", Value = "1000" }] }], TimeoutMs = 10_000,
        });
        await AlterConfigsTests.AlterAsync(client, Topic, "orders", ("retention.ms", Set, "2000"), ("flush.ms", Set, "5"));
        await AlterConfigsTests.AlterAsync(client, Topic, "orders", ("flush.ms", Delete, null));
        await client.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = "orders", Count = 3 }], TimeoutMs = 10_000 });
        await client.AskAsync(new DeleteTopicsRequest { Topics = [new() { Name = "orders" }], TimeoutMs = 10_000 });
        Assert.Equal(
            [
                $"topic.create Create by {Client} CreateTopics: Success partitions ->2 replication.factor ->1 retention.ms ->1000",
                $"topic.modify AlterConfigs by {Client} IncrementalAlterConfigs: Success flush.ms ->5 retention.ms 1000>2000",
                $"topic.modify AlterConfigs by {Client} IncrementalAlterConfigs: Success flush.ms 5>-",
                $"topic.modify Alter by {Client} CreatePartitions: Success partitions 2>3",
                $"topic.delete Delete by {Client} DeleteTopics: Success",
            ],
            Trail.About("Topic:orders"));
    }

    [Fact]
    public async Task Nodes_have_events_when_they_join_and_leave()
    {
        Assert.Equal([$"cluster.join Register by @ : Success"], Trail.About("Broker:7"));
        await _broker.Metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 9, Guid.NewGuid(), [], Rack: null, StartFenced: true));
        await using (var client = await _broker.ConnectAsync())
        {
            await client.AskAsync(new UnregisterBrokerRequest { BrokerId = 9 });
        }

        Assert.Equal([$"cluster.leave Unregister by {Client} UnregisterBroker: Success"], Trail.About("Broker:9"));
        await _broker.Broker.StopAsync(CancellationToken.None);
        Assert.Equal("cluster.leave Shutdown by @ : Success", Trail.About("Broker:7")[1]);
    }

    [Fact]
    public async Task A_change_is_acknowledged_when_its_event_is_on_disk()
    {
        await using var client = await _broker.ConnectAsync();
        await using var other = await _broker.ConnectAsync();
        var written = new TaskCompletionSource<string?>();
        Trail.Written = written.Task;
        var creating = client.CreateAsync("held");
        await Until.TrueAsync(() => Task.FromResult(Trail.About("Topic:held").Count == 1), "the event");
        await Until.TrueAsync(async () => (await other.AskAsync(new MetadataRequest { Topics = [new() { Name = "held" }] })).Topics[0].ErrorCode == ErrorCode.None, "the topic");
        Assert.False(creating.IsCompleted);
        written.SetResult(null);
        await creating;
    }

    [Fact]
    public async Task Changes_are_refused_while_the_trail_cannot_be_written_and_messages_flow_on()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("there");
        Trail.Refusal = "Refused: the disk is full.";
        var creation = (await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = "new", NumPartitions = 1, ReplicationFactor = 1 }], TimeoutMs = 10_000 })).Topics[0];
        Assert.Equal((ErrorCode.PolicyViolation, Trail.Refusal), (creation.ErrorCode, creation.ErrorMessage));
        var deletion = (await client.AskAsync(new DeleteTopicsRequest { Topics = [new() { Name = "there" }], TimeoutMs = 10_000 })).Responses[0];
        Assert.Equal((ErrorCode.PolicyViolation, Trail.Refusal), (deletion.ErrorCode, deletion.ErrorMessage));
        Assert.Equal(ErrorCode.PolicyViolation, await AlterConfigsTests.AlterAsync(client, Topic, "there", ("flush.ms", Set, "5")));
        Assert.Null(_broker.Metadata.Image.TopicOrNull("new"));
        Assert.Equal(0, await client.AppendAsync("there", Batches.Of("a")));
        Trail.Refusal = null;
        await client.CreateAsync("new");
    }

    [Fact]
    public async Task A_change_whose_event_could_not_be_written_is_not_acknowledged()
    {
        await using var client = await _broker.ConnectAsync();
        Trail.Written = Task.FromResult<string?>("The change was made, but not recorded.");
        var creation = (await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = "unrecorded", NumPartitions = 1, ReplicationFactor = 1 }], TimeoutMs = 10_000 })).Topics[0];
        Assert.Equal((ErrorCode.PolicyViolation, "The change was made, but not recorded."), (creation.ErrorCode, creation.ErrorMessage));
    }

    [Fact]
    public async Task A_change_whose_events_find_no_room_is_not_made()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("there");
        Trail.HasRoom = false;
        var deletion = (await client.AskAsync(new DeleteTopicsRequest { Topics = [new() { Name = "there" }], TimeoutMs = 10_000 })).Responses[0];
        Assert.Equal(ErrorCode.RequestTimedOut, deletion.ErrorCode);
        Assert.Contains("Nothing was changed", deletion.ErrorMessage, StringComparison.Ordinal);
        Assert.NotNull(_broker.Metadata.Image.TopicOrNull("there"));
    }

    [Fact]
    public async Task A_repeated_change_of_a_configuration_is_acknowledged_only_with_an_event_of_its_own()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("orders");
        await AlterConfigsTests.AlterAsync(client, Topic, "orders", ("flush.ms", Set, "5"));
        var version = _broker.Metadata.Image.Version;
        Assert.Equal(ErrorCode.None, await AlterConfigsTests.AlterAsync(client, Topic, "orders", ("flush.ms", Set, "5"), ("retention.ms", Delete, null)));
        Assert.Equal($"request.unchanged AlterConfigs by {Client} IncrementalAlterConfigs: Success flush.ms 5>5 retention.ms ->-", Trail.About("Topic:orders")[^1]);
        Assert.Equal(version, _broker.Metadata.Image.Version);
        Trail.Written = Task.FromResult<string?>("Not recorded.");
        Assert.Equal(ErrorCode.PolicyViolation, await AlterConfigsTests.AlterAsync(client, Topic, "orders", ("flush.ms", Set, "5")));
    }

    [Fact]
    public async Task A_repeated_change_of_a_rule_is_acknowledged_only_with_an_event_of_its_own()
    {
        await using var client = await _broker.ConnectAsync();
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.None, ErrorCode.None], [await CreateAsync(), await CreateAsync(), await DeleteAsync(), await DeleteAsync()]);
        const string rule = "Allow Read from *, Literal";
        Assert.Equal(
            [
                $"acl.change Create by {Client} CreateAcls: Success User:anna ->{rule}",
                $"request.unchanged Create by {Client} CreateAcls: Success User:anna {rule}>{rule}",
                $"acl.change Delete by {Client} DeleteAcls: Success User:anna {rule}>-",
                $"request.unchanged Delete by {Client} DeleteAcls: Success User:anna: Any Read from <any>, Literal ->-",
            ],
            Trail.About("Topic:secret"));

        Trail.Written = Task.FromResult<string?>("Not recorded.");
        Assert.All([await DeleteAsync(), await CreateAsync(), await CreateAsync()], error => Assert.Equal(ErrorCode.PolicyViolation, error));

        async Task<ErrorCode> CreateAsync() => (await client.AskAsync(new CreateAclsRequest
        {
            Creations = [new() { ResourceType = Topic, ResourceName = "secret", Principal = "User:anna", Host = "*", Operation = 3, PermissionType = 3 }],
        })).Results[0].ErrorCode;

        async Task<ErrorCode> DeleteAsync() => (await client.AskAsync(new DeleteAclsRequest
        {
            Filters = [new() { ResourceTypeFilter = Topic, ResourceNameFilter = "secret", PrincipalFilter = "User:anna", Operation = 3, PermissionType = 1 }],
        })).FilterResults[0].ErrorCode;
    }

    [Theory]
    [InlineData(Broker, "", "Broker:<default>", "log.retention.ms", "-", "1")]
    [InlineData(Broker, "7", "Broker:7", "log.retention.ms", "-", "1")]
    [InlineData(Logger, "7", "BrokerLogger:7", "root", "INFO", "FATAL")]
    [InlineData(ClientMetrics, "all", "ClientMetrics:all", "interval.ms", "-", "1000")]
    [InlineData(Group, "billing", "Group:billing", "consumer.session.timeout.ms", "-", "50000")]
    public async Task Each_kind_of_configuration_is_changed_only_with_an_event(sbyte type, string name, string resource, string key, string old, string value)
    {
        await using var client = await _broker.ConnectAsync();
        Trail.Refusal = "Refused: the disk is full.";
        Assert.Equal(ErrorCode.PolicyViolation, await AlterConfigsTests.AlterAsync(client, type, name, (key, Set, value)));
        Trail.Refusal = null;
        Assert.Equal(ErrorCode.None, await AlterConfigsTests.AlterAsync(client, type, name, (key, Set, value)));
        Assert.Equal($"config.change AlterConfigs by {Client} IncrementalAlterConfigs: Success {key} {old}>{value}", Trail.About(resource)[^1]);
    }

    [Fact]
    public async Task A_deletion_of_records_has_an_event_and_goes_on_while_the_trail_cannot_be_written()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("orders");
        await client.AppendAsync("orders", Batches.Of("a", "b", "c"));
        Trail.HasRoom = false;
        Assert.Equal((ErrorCode.RequestTimedOut, -1), await DeleteAsync(2));
        Trail.HasRoom = true;
        Assert.Equal((ErrorCode.None, 1), await DeleteAsync(1));
        Assert.Equal((ErrorCode.OffsetOutOfRange, -1), await DeleteAsync(9));
        Trail.Refusal = "Refused: the disk is full.";
        Trail.Written = new TaskCompletionSource<string?>().Task;
        Assert.Equal((ErrorCode.None, 3), await DeleteAsync(-1));
        const string deleted = $"topic.modify DeleteRecords by {Client} DeleteRecords: Success partition.0.start.offset";
        Assert.Equal([$"{deleted} 0>1", $"{deleted} 1>3"], Trail.About("Topic:orders").Skip(1));

        async Task<(ErrorCode, long)> DeleteAsync(long offset)
        {
            var answer = (await client.AskAsync(new DeleteRecordsRequest { Topics = [new() { Name = "orders", Partitions = [new() { Offset = offset }] }] })).Topics[0].Partitions[0];
            return (answer.ErrorCode, answer.LowWatermark);
        }
    }

    private sealed class AuditedBroker : TestBroker
    {
        public HeldTrail Trail { get; } = new();

        private protected override NodeContext Change(NodeContext node) => node with { Audit = Trail, Authorizer = new Authorizer(new AuthorizerOptions([Principal.Anonymous]), () => Metadata.Image) };
    }
}
