using System.Collections.Immutable;
using System.Net;
using FlyMQ.Base.Files;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>The loop that owns the node's partitions: it follows the metadata, tries again to create logs, and forgets silent producers.</summary>
public sealed class LocalPartitionsTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-retried-").FullName;
    private readonly InMemoryMetadataQuorum _metadata = new(1);
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly PartitionSet _partitions = new();
    private LogStore _store = null!;
    private HeldLogs _logs = null!;
    private LocalPartitions _local = null!;

    public async ValueTask InitializeAsync()
    {
        await _metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        _store = LogStore.Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0 }, _ => new LogConfig(), TimeProvider.System, NullLogger.Instance);
        _logs = new HeldLogs(_store);
        _local = new LocalPartitions(
            1, _metadata, _logs, _partitions, new ConfigResolver(1, new Dictionary<string, string>()), new ProducerOptions { MaxProducersOfNode = 2, SureProducers = 1 }, _time, NullLoggerFactory.Instance,
            reason => throw new InvalidOperationException(reason));
        await _local.StartAsync(CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await _local.DisposeAsync();
        await _store.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Topics_that_fail_later_do_not_put_off_the_retry_of_the_first()
    {
        var first = await CreateAsync("unlucky-first");
        Assert.Equal("No room in this test.", await FailureOfAsync(first));
        _time.Advance(TimeSpan.FromMilliseconds(600));
        Assert.Equal("No room in this test.", await FailureOfAsync(await CreateAsync("unlucky-second")));

        _logs.IsFullForThem = false;
        _time.Advance(TimeSpan.FromMilliseconds(600));
        // The retry has begun before this later change is followed.
        await CreateAsync("orders");
        Assert.Null(await FailureOfAsync(first));
    }

    [Fact]
    public async Task A_topic_is_not_tried_again_before_its_last_piece_has_failed()
    {
        var stuck = await CreateAsync("stuck", 2001);
        while (_logs.Attempts.Count < 2)
        {
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(await FailureOfAsync(await CreateAsync("orders")));
        _logs.Release("stuck");
        Assert.Equal("No room in this test.", await FailureOfAsync(stuck));
        Assert.Equal([0, 2000], _logs.Attempts);
    }

    /// <summary>Each piece costs two flushes of the disk.</summary>
    [Theory, InlineData(false, 2000), InlineData(true, 100)]
    public async Task A_topic_is_created_in_large_pieces_unless_another_is_under_way(bool isOtherUnderWay, int piece)
    {
        if (isOtherUnderWay)
        {
            await CreateAsync("held");
        }

        var topic = await CreateAsync("stuck", 9000);
        _logs.Release("stuck");
        await FailureOfAsync(topic);
        _logs.Release("held");

        Assert.Equal(Enumerable.Range(0, 9000).Where(first => first % piece == 0), _logs.Attempts);
    }

    [Fact]
    public async Task A_partition_that_nobody_uses_gives_back_the_room_of_its_silent_producers()
    {
        var topic = await CreateAsync("orders");
        Assert.Null(await FailureOfAsync(topic));
        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.None, ErrorCode.None], Enumerable.Range(0, 4).Select(producer => Append(0, producer)));
        Assert.Equal((ErrorCode.None, ErrorCode.RequestTimedOut), (Append(1, 0), Append(1, 1)));

        _time.Advance(TimeSpan.FromMinutes(14));
        Assert.Equal(ErrorCode.None, Append(1, 0, sequence: 1));
        _time.Advance(TimeSpan.FromMinutes(1));
        await Until.TrueAsync(() => Task.FromResult(Append(1, 1) == ErrorCode.None), "room for a second producer");

        ErrorCode Append(int partition, int producer, int sequence = 0) =>
            _partitions.Find(new TopicIdPartition(topic, partition))!.Append(new(Batches.OfProducer(producer, sequence, ["a"])), new AppendOptions(1) { Network = IPAddress.Loopback }).Error;
    }

    /// <summary>With 100 ms, a client wrote under two million ids between two checkpoints. After a crash they all came back, and the broker did not start.</summary>
    [Theory]
    [InlineData("100", 120)]
    [InlineData("300000", 300)]
    public async Task A_changed_expiration_of_producers_holds_but_none_is_forgotten_within_two_minutes(string configuredMs, int rememberedSeconds)
    {
        var topic = await CreateAsync("orders");
        await _metadata.ProposeAsync(new AlterConfigs(
            Guid.NewGuid(), [new ConfigChange(new ConfigResource(ConfigResourceType.Broker, ""), ReplaceAll: false, [new ConfigEntryChange("producer.id.expiration.ms", ConfigOperation.Set, configuredMs)])]));
        Assert.Null(await FailureOfAsync(topic));
        Assert.Equal(ErrorCode.None, Append(sequence: 0));

        _time.Advance(TimeSpan.FromSeconds(rememberedSeconds - 1));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Append(sequence: 7));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.None, Append(sequence: 7));

        ErrorCode Append(int sequence) => _partitions.Find(new TopicIdPartition(topic, 0))!.Append(new(Batches.OfProducer(901, sequence, ["a"])), new AppendOptions(1)).Error;
    }

    /// <summary>A client changed a broker's setting faster than the node could apply it. Memory grew without end, and new topics waited behind all of it.</summary>
    [Fact]
    public async Task Changes_that_come_while_the_loop_is_busy_are_applied_as_one()
    {
        var replaced = await CreateAsync("replaced");
        Assert.Null(await FailureOfAsync(replaced));
        using var release = new ManualResetEventSlim();
        var isBusy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _local.LeadershipChanged += (_, _) =>
        {
            isBusy.TrySetResult();
            release.Wait();
        };
        var kept = await CreateAsync("kept");
        List<WeakReference> images = [];
        Guid successor;
        try
        {
            await isBusy.Task;
            for (var i = 1; i <= 100; i++)
            {
                images.Add(await ConfigureAsync(1000 * i));
            }

            await _metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [replaced, await CreateAsync("passing")]));
            successor = await CreateAsync("replaced", partitions: 1);
            GC.Collect();
            Assert.InRange(images.Count(image => image.IsAlive), 0, 10);
        }
        finally
        {
            release.Set();
        }

        Assert.Null(await FailureOfAsync(successor));
        Assert.Null(await FailureOfAsync(kept));
        Assert.Equal(
            [("kept", kept, 100_000), ("kept", kept, 100_000), ("replaced", successor, 100_000)],
            _partitions.All.Select(partition => (partition.Topic, partition.Id.TopicId, partition.Rules.MaxMessageBytes)).OrderBy(partition => partition.Topic, StringComparer.Ordinal));

        async Task<WeakReference> ConfigureAsync(int bytes)
        {
            await _metadata.ProposeAsync(new AlterConfigs(
                Guid.NewGuid(), [new ConfigChange(new ConfigResource(ConfigResourceType.Broker, ""), ReplaceAll: false, [new ConfigEntryChange("message.max.bytes", ConfigOperation.Set, $"{bytes}")])]));
            return new WeakReference(_metadata.Image);
        }
    }

    /// <summary>A client created topics faster than the disk deleted them. After five minutes the broker held nine times its limit, and ended for lack of memory.</summary>
    [Fact]
    public async Task Partitions_count_towards_the_limit_until_their_logs_are_deleted()
    {
        var limits = ImageLimits.Plenty with { Partitions = 10 };
        var (kept, deleted) = (await CreateAsync("kept"), await CreateAsync("lasting", 5));
        Assert.Equal((null, null), (await FailureOfAsync(kept), await FailureOfAsync(deleted)));
        var refusal = (
            ErrorCode.KafkaStorageError,
            "There are 2 partitions, 5 are still being deleted, and 4 more are asked for; accepted: at most 10 in all. Try again when the deletion is done.");

        await _metadata.ProposeAsync(new DeleteTopics(Guid.NewGuid(), [deleted]));

        // The loop may not have heard of the deletion yet.
        Assert.Equal(ErrorCode.KafkaStorageError, _local.RefusalOf(4, limits)?.Error);
        await _local.WaitForAsync(_metadata.Image.Version, TestContext.Current.CancellationToken);
        Assert.Equal((null, refusal), (_local.RefusalOf(3, limits), _local.RefusalOf(4, limits)));
        _logs.Release("lasting");
        await FailureOfAsync(deleted);
        Assert.Equal((null, ErrorCode.PolicyViolation), (_local.RefusalOf(8, limits), _local.RefusalOf(9, limits)?.Error));
    }

    [Fact]
    public async Task Logs_that_wait_for_their_creation_keep_no_old_image_of_their_topic()
    {
        var topic = await CreateAsync("held", 1);
        List<WeakReference> images = [];
        for (var partitions = 1; partitions <= 50; partitions++)
        {
            images.Add(await GrowAsync(partitions));
        }

        GC.Collect();
        var alive = images.Count(image => image.IsAlive);
        _logs.Release("held");

        Assert.InRange(alive, 0, 10);
        Assert.Null(await FailureOfAsync(topic));
        Assert.Equal(Enumerable.Range(0, 51), _partitions.All.Select(partition => partition.Id.Partition).Order());

        async Task<WeakReference> GrowAsync(int from)
        {
            await _metadata.ProposeAsync(new CreatePartitions(Guid.NewGuid(), [new NewPartitions(topic, from, [[1]])]));
            await _local.WaitForAsync(_metadata.Image.Version, TestContext.Current.CancellationToken);
            return new WeakReference(_metadata.Image.TopicOrNull(topic));
        }
    }

    private async Task<Guid> CreateAsync(string topic, int partitions = 2)
    {
        var id = Guid.NewGuid();
        var configs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        await _metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [new NewTopic(id, topic, IsInternal: false, [.. Enumerable.Repeat(ImmutableArray.Create(1), partitions)], configs)]));
        return id;
    }

    private ValueTask<string?> FailureOfAsync(Guid topic) => _local.WaitForAsync(_metadata.Image.Version, topic, TestContext.Current.CancellationToken);
}
