using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Broker.Tests.Tiering;

/// <summary>The upload that comes before each kind of deletion, and <c>backup.enable</c>.</summary>
public sealed class BackupTests
{
    private const string Topic = "orders";
    private const string WayOut = "remote.log.copy.disable";

    public static TheoryData<string> Deletions => ["topic", "records", "tiering"];

    [Theory]
    [MemberData(nameof(Deletions))]
    public async Task A_catalog_has_the_records_before_a_deletion_takes_them(string what)
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var batch = Batches.Of("first", "second");
        await client.AppendAsync(Topic, batch);

        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, what)).Error);

        Assert.Contains((0, 2), CatalogedOffsets(broker, id));
        var data = Assert.Single(broker.ObjectsOf(id), key => key.EndsWith(".data", StringComparison.Ordinal));
        // The broker sets the offset and the leader epoch.
        Assert.Equal(batch[16..], broker.Store.Objects[data][16..]);
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public async Task Without_the_bucket_nothing_is_deleted_until_the_uploads_are_disabled(string what)
    {
        await using var broker = await StartAsync(waitMs: 100);
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("kept"));
        broker.Store.IsAway = true;

        var (error, message) = await DeleteAsync(client, what);

        Assert.Equal(ErrorCode.KafkaStorageError, error);
        Assert.True(what == "records" || message!.Contains($"{WayOut}=true", StringComparison.Ordinal), message);
        Assert.Equal(["kept"], (await client.FetchAsync(Words.Fetch(Topic, 0))).Values());
        Assert.Equal(0, broker.PointerOf(Topic).Start.Value);
        await UntilWrittenAsync(client, "more");
        Assert.Equal(ErrorCode.None, (await TieredBroker.SetAsync(client, Topic, (WayOut, "true"))).Error);
        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, what)).Error);
    }

    [Fact]
    public async Task The_trash_has_every_record_that_was_acknowledged_while_the_topic_was_deleted()
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        await using var writer = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var end = await writer.AppendAsync(Topic, Batches.Of("first")) + 1;

        var deletion = DeleteAsync(client, "topic");
        while (await writer.ProduceAsync(Topic, Batches.Of("more")) is { ErrorCode: ErrorCode.None } written)
        {
            end = written.BaseOffset + 1;
        }

        Assert.Equal(ErrorCode.None, (await deletion).Error);
        Assert.Equal(end, broker.Metadata.Image.Tiers!.Trash.Find(id)!.Topic.Pointers[0].End.Value);
    }

    [Fact]
    public async Task An_open_transaction_goes_on_while_a_deletion_waits_for_it_and_has_to_abort_in_a_closed_topic()
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        await using var writer = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var producer = await new WireProducer(writer, "writer", true).InitAsync();
        Assert.Equal(ErrorCode.None, await producer.ProduceAsync(Topic, "open"));

        var deletion = DeleteAsync(client, "topic");
        await TieredBroker.UntilAsync(
            () => broker.PointerOf(Topic).Backup.Holdup == BackupHoldup.Transaction,
            "the holdup"
        );
        Assert.Equal(ErrorCode.None, await producer.ProduceAsync(Topic, "meanwhile"));
        await broker.Metadata.ProposeAsync(new CloseTopics(Guid.NewGuid(), [id], IsClosed: true));
        await TieredBroker.UntilAsync(() => broker.PartitionOf(Topic).View.Tier!.Bounds.ClosedAt != 0, "the leader");
        Assert.Equal(ErrorCode.InvalidTxnState, await producer.ProduceAsync(Topic, "late"));
        await producer.EndAsync(commits: false);

        Assert.Equal(ErrorCode.None, (await deletion).Error);
        Assert.Equal(3, broker.Metadata.Image.Tiers!.Trash.Find(id)!.Topic.Pointers[0].End.Value);
    }

    [Theory]
    [MemberData(nameof(Deletions))]
    public async Task A_deletion_uploads_again_what_the_bucket_has_lost(string what)
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var batch = Batches.Of("first", "second");
        await client.AppendAsync(Topic, batch);
        Assert.Empty(await BackUpAsync(broker, id));
        broker.Store.Objects.TryRemove(Assert.Single(DataOf(broker, id)), out _);

        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, what)).Error);

        Assert.Equal(batch[16..], broker.Store.Objects[Assert.Single(DataOf(broker, id))][16..]);
        RequireLoggedLoss(broker);
    }

    [Fact]
    public async Task A_backup_fills_an_emptied_bucket_again_and_fails_for_records_that_no_disk_has()
    {
        await using var broker = await TieredBroker.StartAsync(options => options with { DeletionWaitMs = 120_000 });
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var batch = Batches.Of("first");
        await client.AppendAsync(Topic, batch);
        Assert.Empty(await BackUpAsync(broker, id));

        broker.ObjectsOf(id).ToList().ForEach(key => broker.Store.Objects.TryRemove(key, out _));
        Assert.Empty(await BackUpAsync(broker, id));
        var data = Assert.Single(DataOf(broker, id));
        Assert.Equal(batch[16..], broker.Store.Objects[data][16..]);

        await broker.TierAsync(client, Topic);
        broker.Store.Objects.TryRemove(data, out _);
        Assert.StartsWith(
            "The bucket has lost records of orders-0 that",
            Assert.Single(await BackUpAsync(broker, id)).Sentence,
            StringComparison.Ordinal
        );
        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, "topic")).Error);
        RequireLoggedLoss(broker);
    }

    [Fact]
    public async Task A_topic_takes_records_again_when_its_deletion_never_comes_and_a_late_one_is_refused()
    {
        await using var broker = await StartAsync(waitMs: 50);
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);

        await broker.Metadata.ProposeAsync(new CloseTopics(Guid.NewGuid(), [id], IsClosed: true));
        await TieredBroker.UntilAsync(() => !broker.PointerOf(Topic).Backup.IsClosed, "the end of the wait");
        await UntilWrittenAsync(client, "later");
        var late = new DeleteTopics(Guid.NewGuid(), [id]) { TrashAtMs = 1, NeedsBackup = true };

        Assert.Equal(ErrorCode.KafkaStorageError, (await broker.Metadata.ProposeAsync(late)).Items[0].Error);
        Assert.Equal(["later"], (await client.FetchAsync(Words.Fetch(Topic, 0))).Values());
    }

    [Fact]
    public async Task A_purge_needs_neither_a_backup_for_what_a_catalog_has_nor_the_end_of_a_later_transaction()
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("a", "b"));
        var producer = await new WireProducer(client, "writer", true).InitAsync();
        Assert.Equal(ErrorCode.None, await producer.ProduceAsync(Topic, "open"));

        Assert.Equal(ErrorCode.None, await PurgeAsync(client, before: 1));
        Assert.Contains((0, 2), CatalogedOffsets(broker, id));
        Assert.Equal(BackupHoldup.Transaction, broker.PointerOf(Topic).Backup.Holdup);
        var askedAt = broker.PointerOf(Topic).Backup.AskedAt;
        Assert.Equal(ErrorCode.None, await PurgeAsync(client, before: 2));
        Assert.Equal(askedAt, broker.PointerOf(Topic).Backup.AskedAt);
    }

    [Fact]
    public async Task Without_a_trash_a_deletion_uploads_nothing()
    {
        await using var broker = await TieredBroker.StartAsync(options => options with { TrashMs = 0 });
        await using var client = await broker.ConnectAsync();
        broker.Store.IsAway = true;
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("a"));

        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, "records")).Error);
        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, "topic")).Error);
    }

    [Fact]
    public async Task One_key_tiers_the_old_and_the_new_topics_but_for_those_that_opt_out()
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("old");
        await client.CreateAsync("out", 1, ("remote.storage.enable", "false"));
        await client.CreateAsync("own", 1, TieredBroker.Tiered);
        await client.AppendAsync("old", Batches.Of("a"));
        await client.CommitAsync("group", "old", 1);

        Assert.Equal(ErrorCode.InvalidRequest, await SetBackupAsync(client, "true", $"{TestBroker.NodeId}"));
        Assert.Equal(ErrorCode.None, await SetBackupAsync(client, "true"));
        await client.CreateAsync("new");
        await client.CreateAsync("leaving");
        Assert.Equal(["leaving", "new", "old", "own"], Tiered());

        await TieredBroker.SetAsync(client, "leaving", ("remote.storage.enable", "false"));
        Assert.Equal(["new", "old", "own"], Tiered());
        await SetBackupAsync(client, "false");
        Assert.Equal(["own"], Tiered());
        Assert.Equal(["a"], (await client.FetchAsync(Words.Fetch("old", 0))).Values());

        IEnumerable<string> Tiered() =>
            broker.Metadata.Image.Topics.Values.Where(t => !t.Pointers.IsEmpty).Select(t => t.Name).Order();
    }

    [Fact]
    public async Task A_broker_without_a_bucket_refuses_the_key()
    {
        await using var broker = new TestBroker();
        await broker.InitializeAsync();
        await using var client = await broker.ConnectAsync();

        Assert.Equal(ErrorCode.InvalidRequest, await SetBackupAsync(client, "true"));
    }

    /// <summary>It uploads and writes catalogs only when it is asked to.</summary>
    private static Task<TieredBroker> StartAsync(long waitMs = 120_000) =>
        TieredBroker.StartAsync(options =>
            options with
            {
                MaxLagMs = 3_600_000,
                CatalogIntervalMs = 3_600_000,
                DeletionWaitMs = waitMs,
            }
        );

    // The requester and the leader may both find it.
    private static void RequireLoggedLoss(TieredBroker broker)
    {
        var fault = broker.TakeFault();
        do
        {
            Assert.StartsWith("The bucket has lost objects of orders-0", fault, StringComparison.Ordinal);
        } while ((fault = broker.TakeFault()) is not null);
    }

    private static IEnumerable<string> DataOf(TieredBroker broker, Guid topicId) =>
        broker.ObjectsOf(topicId).Where(key => key.EndsWith(".data", StringComparison.Ordinal));

    private static async Task<IEnumerable<BackupProblem>> BackUpAsync(TieredBroker broker, Guid topicId)
    {
        var backup = new Backup(broker.Tiering.Tiers!) { Earlier = EarlierUploads.Required };
        return (await backup.RunAsync([new(topicId, 0)], waitMs: 120_000, default)).Values;
    }

    private static Task UntilWrittenAsync(Client client, string value) =>
        Until.TrueAsync(
            async () => (await client.ProduceAsync(Topic, Batches.Of(value))).ErrorCode == ErrorCode.None,
            $"the record {value}"
        );

    private static List<(long Start, long End)> CatalogedOffsets(TieredBroker broker, Guid topicId) =>
        [
            .. from stored in broker.Store.Objects.ToArray()
            let id = broker.Tiering.Tiers!.Bucket.Keys.CatalogOrNull(stored.Key)
            where id is not null
            let pointer = CatalogFormat.Decode(id.Value, stored.Value).PointerOrNull(new(topicId, 0))
            where pointer is not null
            select (pointer.Start.Value, pointer.End.Value),
        ];

    private static async Task<(ErrorCode Error, string? Message)> DeleteAsync(Client client, string what)
    {
        if (what == "records")
        {
            return (await PurgeAsync(client, before: -1), null);
        }

        if (what == "tiering")
        {
            (string, string)[] off = [("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")];
            return await TieredBroker.SetAsync(client, Topic, off);
        }

        var request = new DeleteTopicsRequest { Topics = [new() { Name = Topic }], TimeoutMs = 120_000 };
        var deleted = (await client.AskAsync(request)).Responses[0];
        return (deleted.ErrorCode, deleted.ErrorMessage);
    }

    private static async Task<ErrorCode> PurgeAsync(Client client, long before)
    {
        var request = new DeleteRecordsRequest
        {
            Topics = [new() { Name = Topic, Partitions = [new() { Offset = before }] }],
        };
        return (await client.AskAsync(request)).Topics[0].Partitions[0].ErrorCode;
    }

    private static async Task<ErrorCode> SetBackupAsync(Client client, string value, string node = "")
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigResourceType.Broker,
                    ResourceName = node,
                    Configs = [new() { Name = "backup.enable", Value = value }],
                },
            ],
        };
        return (await client.AskAsync(request)).Responses[0].ErrorCode;
    }
}
