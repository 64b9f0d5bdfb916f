using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Tests.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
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
        Assert.Equal(ErrorCode.None, (await TieredBroker.SetAsync(client, Topic, (WayOut, "true"))).Error);
        Assert.Equal(ErrorCode.None, (await DeleteAsync(client, what)).Error);
    }

    [Fact]
    public async Task A_purge_needs_neither_the_bucket_for_what_a_catalog_has_nor_the_end_of_a_later_transaction()
    {
        await using var broker = await StartAsync();
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("a", "b"));
        var producer = await new WireProducer(client, "writer", true).InitAsync();
        Assert.Equal(ErrorCode.None, await producer.ProduceAsync(Topic, "open"));

        Assert.Equal(ErrorCode.None, await PurgeAsync(client, before: 1));
        Assert.Contains((0, 2), CatalogedOffsets(broker, id));
        Assert.Equal(Metadata.Tiers.BackupHoldup.Transaction, broker.PointerOf(Topic).Backup.Holdup);
        broker.Store.IsAway = true;
        Assert.Equal(ErrorCode.None, await PurgeAsync(client, before: 2));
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

    private static List<(long Start, long End)> CatalogedOffsets(TieredBroker broker, Guid topicId) =>
        [
            .. from stored in broker.Store.Objects.ToArray()
            let id = broker.Broker.Tiering!.Tiers.Bucket.Keys.CatalogOrNull(stored.Key)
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
