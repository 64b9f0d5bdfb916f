using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class StrayLogsTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 3);
    private static readonly LeaderEpoch Epoch = new(3);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-strays-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData("orders", false), InlineData("orders", true), InlineData(null, true)]
    public async Task A_log_that_was_set_aside_comes_back_with_its_records_and_its_start(string? name, bool restart)
    {
        var topic = name ?? new string('x', 249);
        var store = Open();
        var log = await store.CreateAsync(Orders, topic, LogConfig.Default);
        for (byte i = 0; i < 20; i++)
        {
            log.Append(TestBatches.Batch(5, fill: i), Epoch);
        }

        store.FlushOnce();
        var deletion = log.AdvanceStartOffsetAsync(new Offset(30));
        store.FlushOnce();
        await deletion;
        var before = log.ReadAll(new Offset(30)).Select(b => b.Bytes).ToList();
        await store.SetAsideAsync([Orders]);
        Assert.Null(store.Find(Orders));
        Assert.Equal(1, store.StrayLogs);
        Assert.EndsWith("-stray", Assert.Single(Directory.GetDirectories(Path.Combine(_folder, "topics"))), StringComparison.Ordinal);
        if (restart)
        {
            await store.DisposeAsync();
            store = Open();
            Assert.Equal(1, store.StrayLogs);
            Assert.Empty(store.Logs);
        }

        log = await store.CreateAsync(Orders, topic, LogConfig.Default);
        Assert.Equal((new Offset(30), new Offset(100), 0), (log.StartOffset, log.EndOffset, store.StrayLogs));
        Assert.Equal(before, log.ReadAll(new Offset(30)).Select(b => b.Bytes));
        Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1), Epoch).Fault);
        store.FlushOnce();
        await store.DisposeAsync();

        // A crash at this moment: no checkpoint of the store has seen the log since.
        store = Open();
        log = store.Find(Orders)!;
        Assert.Equal((new Offset(30), new Offset(101)), (log.StartOffset, log.EndOffset));
        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_log_that_cannot_be_opened_when_it_comes_back_is_never_taken_for_an_empty_one()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(5), Epoch);
        store.FlushOnce();
        await store.SetAsideAsync([Orders]);
        var checkpoint = Path.Combine(Assert.Single(Directory.GetDirectories(Path.Combine(_folder, "topics"))), "log-checkpoint");
        var bytes = await File.ReadAllBytesAsync(checkpoint, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(checkpoint, "damaged", TestContext.Current.CancellationToken);
        for (var attempt = 0; attempt < 3; attempt++)
        {
            await Assert.ThrowsAsync<InvalidDataException>(async () => await store.CreateAsync(Orders, "orders", LogConfig.Default));
        }

        await File.WriteAllBytesAsync(Path.Combine(_folder, "topics", "orders-3", "log-checkpoint"), bytes, TestContext.Current.CancellationToken);
        log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.Equal(new Offset(5), log.EndOffset);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_topic_with_the_longest_name_is_deleted_created_again_and_found_at_the_next_start()
    {
        var topic = new string('n', 249);
        var last = new TopicIdPartition(Orders.TopicId, 99_999);
        var store = Open();
        await store.CreateAsync(topic, [Orders, last], LogConfig.Default);
        await store.DeleteAsync([Orders, last]);
        Assert.Empty(Directory.GetDirectories(Path.Combine(_folder, "topics")));
        var successor = new TopicIdPartition(new Guid("00000000-0000-4000-8000-00000000abce"), 99_999);
        await store.CreateAsync(topic, [successor], LogConfig.Default);
        await store.DisposeAsync();
        store = Open();
        Assert.Equal(successor, Assert.Single(store.Logs).Id);
        await store.DisposeAsync();
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
