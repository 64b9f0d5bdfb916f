using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Records that are weeks apart begin a segment each, and a segment is a few files.</summary>
public sealed class SmallSegmentsTests : IDisposable
{
    private const int MaxSegments = 50;
    private const long WeekMs = 7L * 24 * 3600 * 1000;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-segments-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Many_logs_with_small_segments_do_not_fill_the_node_with_files()
    {
        await using var store = Open();
        var logs = new List<IPartitionLog>();
        for (var i = 0; i < 25; i++)
        {
            logs.Add(await CreateAsync(store, i));
        }

        for (var week = 0; week < 30; week++)
        {
            logs.ForEach(log => Append(store, log, week));
        }

        // Each log has a few, however many there are.
        Assert.All(logs, log => Assert.Equal(3, log.SegmentCount));
        Assert.Equal(75, LogFiles());
        Assert.All(logs, log => Assert.Equal(30, log.ReadAll(Offset.Zero).Count));
    }

    [Fact]
    public async Task A_log_that_takes_all_small_segments_leaves_some_to_others_and_its_own_when_it_is_deleted()
    {
        await using var store = Open();
        var greedy = await CreateAsync(store, 1);
        var modest = await CreateAsync(store, 2);
        for (var week = 0; week < 60; week++)
        {
            Append(store, greedy, week);
        }

        Assert.Equal(MaxSegments, greedy.SegmentCount);
        for (var week = 0; week < 20; week++)
        {
            Append(store, modest, week);
        }

        Assert.Equal(3, modest.SegmentCount);
        await store.DeleteAsync([greedy.Id]);
        Append(store, modest, 20);
        Append(store, modest, 21);
        Assert.Equal(5, modest.SegmentCount);
    }

    [Fact]
    public async Task Segments_are_counted_again_at_start_and_full_ones_are_always_followed_by_another()
    {
        var store = Open();
        var log = await CreateAsync(store, 1);
        for (var week = 0; week < 60; week++)
        {
            Append(store, log, week);
        }

        await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        await store.DisposeAsync();
        await using var again = Open();
        log = again.Find(log.Id)!;
        log.Config = Config;
        Append(again, log, 60);
        Assert.Equal(MaxSegments, log.SegmentCount);
        Append(again, log, 61, valueBytes: Config.SegmentBytes - 200);
        Assert.Equal(MaxSegments + 1, log.SegmentCount);
    }

    private static LogConfig Config => LogConfig.Default with { SegmentMs = 1000, SegmentBytes = 20_000 };

    private static async Task<IPartitionLog> CreateAsync(LogStore store, int id) =>
        await store.CreateAsync(new TopicIdPartition(new Guid(id, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), $"topic{id}", Config);

    private static void Append(LogStore store, IPartitionLog log, int week, int valueBytes = 20)
    {
        log.Append(TestBatches.Batch(1, 1 + (week * WeekMs), valueBytes), new LeaderEpoch(1));
        store.FlushOnce();
        store.SettleOnce();
    }

    private int LogFiles() => Directory.GetFiles(_folder, "*.log", SearchOption.AllDirectories).Length;

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, SmallSegments = MaxSegments }, _ => Config, TimeProvider.System, NullLogger.Instance);
}
