using System.Collections.Immutable;
using System.Reflection;
using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>A start with logs that the metadata does not have.</summary>
public sealed class UnknownLogsTests : IAsyncLifetime
{
    private static readonly ImmutableSortedDictionary<string, string> NoConfigs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
    private static readonly Guid Orders = new("00000000-0000-4000-8000-00000000000a"), Bills = new("00000000-0000-4000-8000-00000000000b");
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-unknown-").FullName;
    private LogStore _logs = null!;

    public async ValueTask InitializeAsync()
    {
        _logs = LogStore.Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0 }, _ => new LogConfig(), TimeProvider.System, NullLogger.Instance);
        await _logs.CreateAsync("orders", [new TopicIdPartition(Orders, 0), new TopicIdPartition(Orders, 1)], new LogConfig());
    }

    public async ValueTask DisposeAsync()
    {
        await _logs.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Logs_that_older_metadata_does_not_know_are_kept_and_come_back_with_newer_metadata()
    {
        // Another topic has the name there.
        await StartAsync(await MetadataAsync(Topic(Bills, "orders", partitions: 1)));
        Assert.Equal([new TopicIdPartition(Bills, 0)], _logs.Logs.Select(l => l.Id));
        Assert.Equal(2, _logs.StrayLogs);

        await _logs.DeleteAsync([new TopicIdPartition(Bills, 0)]);
        await StartAsync(await MetadataAsync(Topic(Orders, "orders", partitions: 2)));
        Assert.Equal([0, 1], _logs.Logs.Select(l => l.Id.Partition).Order());
        Assert.All(_logs.Logs, l => Assert.Equal(Orders, l.Id.TopicId));
        Assert.Equal(0, _logs.StrayLogs);
    }

    [Fact]
    public async Task Logs_of_a_topic_whose_deletion_the_metadata_knows_are_removed()
    {
        var metadata = await MetadataAsync(Topic(Orders, "orders", partitions: 2));
        await metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [Orders]));
        await StartAsync(metadata);
        Assert.Empty(_logs.Logs);
        Assert.Equal(0, _logs.StrayLogs);
        await Until.TrueAsync(() => Task.FromResult(Directory.GetDirectories(Path.Combine(_folder, "topics")).Length == 0), "the removal of the logs");
    }

    [Fact]
    public async Task Topic_that_is_created_anew_while_the_node_starts_gets_the_folders_of_its_name()
    {
        var metadata = await MetadataAsync(Topic(Orders, "orders", partitions: 2));
        await StartAsync(LateSubscription.Of(metadata, new DeleteTopics(Guid.NewGuid(), [Orders]), new CreateTopics(Guid.NewGuid(), [Topic(Bills, "orders", partitions: 1)])));
        Assert.Equal([new TopicIdPartition(Bills, 0)], _logs.Logs.Select(l => l.Id));
    }

    [Fact]
    public async Task Retention_leaves_a_log_alone_while_the_metadata_does_not_know_it()
    {
        var image = (await MetadataAsync(Topic(Bills, "bills", partitions: 1))).Image;
        var configs = new ConfigResolver(1, new Dictionary<string, string>());
        Assert.Equal([true, false], new[] { Bills, Orders }.Select(id => TopicConfigMapping.OfFoundLog(configs, image, new TopicIdPartition(id, 0)).Delete));
    }

    [Fact]
    public async Task Retention_leaves_a_found_log_alone_if_it_has_other_replicas()
    {
        var metadata = await MetadataAsync(Topic(Bills, "bills", partitions: 1));
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 2, Guid.NewGuid(), [], null, StartFenced: false));
        Assert.True((await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [new NewTopic(Orders, "orders", IsInternal: false, [[1, 2]], NoConfigs)]))).IsOk);
        var configs = new ConfigResolver(1, new Dictionary<string, string>());
        Assert.Equal([true, false], new[] { Bills, Orders }.Select(id => TopicConfigMapping.OfFoundLog(configs, metadata.Image, new TopicIdPartition(id, 0)).Delete));
    }

    private static NewTopic Topic(Guid id, string name, int partitions) => new(id, name, IsInternal: false, [.. Enumerable.Repeat(ImmutableArray.Create(1), partitions)], NoConfigs);

    private static async Task<InMemoryMetadataQuorum> MetadataAsync(NewTopic topic)
    {
        var metadata = new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [topic]));
        return metadata;
    }

    private async Task StartAsync(IMetadataQuorum metadata)
    {
        var configs = new ConfigResolver(1, new Dictionary<string, string>());
        await using var local = new LocalPartitions(
            1, metadata, _logs, new PartitionSet(), configs, new ProducerOptions(), TimeProvider.System, NullLoggerFactory.Instance, reason => throw new InvalidOperationException(reason));
        await local.StartAsync(CancellationToken.None);
    }

    /// <summary>A quorum that commits other nodes' commands just before a subscription begins.</summary>
    public class LateSubscription : DispatchProxy
    {
        private IMetadataQuorum _quorum = null!;
        private MetadataCommand[] _commands = [];

        public static IMetadataQuorum Of(IMetadataQuorum quorum, params MetadataCommand[] commands)
        {
            var proxy = Create<IMetadataQuorum, LateSubscription>();
            (((LateSubscription)proxy)._quorum, ((LateSubscription)proxy)._commands) = (quorum, commands);
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            foreach (var command in targetMethod!.Name == nameof(IMetadataQuorum.Subscribe) ? _commands : [])
            {
                Assert.True(_quorum.ProposeAsync(command, CancellationToken.None).AsTask().GetAwaiter().GetResult().IsOk);
            }

            return targetMethod.Invoke(_quorum, args);
        }
    }
}
