using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Apis.Configs;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Configs;

public sealed class WaitingAlterationTests : IAuditTrail
{
    private const string Key = "leader.replication.throttled.replicas";
    private readonly List<WeakReference> _newValues = [];

    string? IAuditTrail.Refusal => null;

    /// <summary>Fifty requests of 6 KB that appended to long lists filled a heap of 512 MiB while they waited.</summary>
    [Fact]
    public async Task A_request_that_waits_for_the_partitions_keeps_no_copy_of_a_stored_list()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        var list = string.Join(',', Enumerable.Range(0, 4000).Select(partition => $"{partition}:1"));
        var configs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add(Key, list);
        string[] topics = ["changed", "unchanged", "refused"];
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [.. topics.Select(name => new NewTopic(Guid.NewGuid(), name, IsInternal: false, [[1]], configs))]));
        var local = new SlowPartitions(metadata);

        var altering = AlterAsync(
            metadata, local, [.. topics.Zip(["0:2", "0:1", "nonsense"], (topic, value) => new ConfigChange(ConfigResource.Topic(topic), ReplaceAll: false, [new(Key, ConfigOperation.Append, value)]))]);
        GC.Collect();

        Assert.False(altering.IsCompleted);
        Assert.False(Assert.Single(_newValues).IsAlive);
        local.Reached.SetResult();
        var outcomes = await altering;
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.InvalidConfig], outcomes.Select(outcome => outcome.Error));
        Assert.Matches($"^Invalid value 0:1,1:1,.{{92}}… for configuration {Key}: .{{1,200}}$", outcomes[2].Message);
        Assert.Equal(list + ",0:2", metadata.Image.TopicOrNull("changed")!.Configs[Key]);
    }

    /// <summary>An operator undid a change that had timed out. The image still had the old value, so nothing was proposed, and then the change deleted the records.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2)]
    public async Task A_request_that_changes_nothing_is_proposed_while_other_commands_are_pending(bool arePending, int commands)
    {
        var metadata = new InMemoryMetadataQuorum(1);
        var local = new SlowPartitions(metadata);
        local.Reached.SetResult();
        ConfigChange[] changes = [new(ConfigResource.AllBrokers, ReplaceAll: false, [new("log.retention.ms", ConfigOperation.Set, "-1")])];
        await AlterAsync(metadata, local, changes);
        var before = metadata.CommitIndex;
        if (arePending)
        {
            metadata.Delay(new AlterConfigs(Guid.NewGuid(), [changes[0] with { Entries = [new("log.retention.ms", ConfigOperation.Set, "1000")] }]));
        }

        Assert.Equal(ErrorCode.None, Assert.Single(await AlterAsync(metadata, local, changes)).Error);

        Assert.Equal(commands, metadata.CommitIndex - before);
        Assert.Equal("-1", metadata.Image.ConfigsOf(ConfigResource.AllBrokers)["log.retention.ms"]);
    }

    IAuditRoom? IAuditTrail.TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk)
    {
        // A value that stays is the image's own string, and no copy.
        _newValues.AddRange(events.SelectMany(happened => happened.Changes).Where(change => change.New != change.Old).Select(change => new WeakReference(change.New)));
        return NoAuditTrail.Instance;
    }

    void IAuditTrail.Record(AuditEvent happened)
    {
    }

    string? IAuditTrail.ProblemOfSize(IReadOnlyList<AuditEvent> events) => null;

    ValueTask<string?> IAuditTrail.RecordOnDiskAsync(AuditEvent happened) => default;

    private ValueTask<IReadOnlyList<(ErrorCode Error, string? Message)>> AlterAsync(IMetadataQuorum metadata, SlowPartitions local, ConfigChange[] changes)
    {
        var (configs, loggers) = (new ConfigResolver(1, new Dictionary<string, string>()), new LoggerConfigs(new LogLevels(LogLevel.Information)));
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 0, "client", CancellationToken.None);
        return new ConfigAlteration(metadata, new AuditedChanges(metadata, this), local, configs, loggers, NullLoggerFactory.Instance, Guid.NewGuid).AlterAsync(changes, validateOnly: false, context);
    }
}
