using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Requests that come at once all find room for their topics. Their logs then took the whole reserve, and the topics could hardly be deleted any more.</summary>
public sealed class CreationRoomTests : IDisposable
{
    private const long ReserveBytes = 32 << 20, RoomForTwelveLogs = 12 * (36 << 10);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly SmallFiles _files = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task New_logs_leave_the_reserve_and_the_room_of_those_that_are_being_created()
    {
        await using var store = Open();
        var (first, second) = (TenLogs(), TenLogs());
        var creating = store.CreateAsync("held", first, LogConfig.Default);
        await _files.IsHolding.Task;

        var refusal = await Xunit.Record.ExceptionAsync(async () => await store.CreateAsync("orders", second, LogConfig.Default));
        _files.Release.SetResult();

        Assert.Equal(first, (await creating).Select(log => log.Id));
        Assert.StartsWith("The disk is full", Assert.IsType<StorageFullException>(refusal).Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(Path.Combine(_folder, "topics"), "orders-*"));

        _files.Free = store.Space.BytesNeeded + RoomForTwelveLogs;
        Assert.Equal(second, (await store.CreateAsync("orders", second, LogConfig.Default)).Select(log => log.Id));
    }

    [Fact]
    public async Task Logs_of_groups_and_logs_that_were_set_aside_need_no_room_above_the_reserve()
    {
        await using var store = Open();
        var (strays, groups) = (TenLogs(), TenLogs());
        await store.CreateAsync("orders", strays, LogConfig.Default);
        await store.SetAsideAsync(strays);
        _files.Free = ReserveBytes / 2;

        Assert.Equal(strays, (await store.CreateAsync("orders", strays, LogConfig.Default)).Select(log => log.Id));
        Assert.Equal(groups, (await store.CreateAsync("groups", groups, new LogConfig { MayUseReserve = true })).Select(log => log.Id));
    }

    private static TopicIdPartition[] TenLogs()
    {
        var topic = Guid.NewGuid();
        return [.. Enumerable.Range(0, 10).Select(partition => new TopicIdPartition(topic, partition))];
    }

    private LogStore Open() => LogStore.Open(_files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = ReserveBytes }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class SmallFiles : ForwardedFiles
    {
        public long Free { get; set; } = ReserveBytes + RoomForTwelveLogs;

        public TaskCompletionSource IsHolding { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Release { get; } = new();

        public override long FreeBytes(string path) => Free;

        public override void SyncAll(string path)
        {
            if (path.EndsWith("held-0", StringComparison.Ordinal))
            {
                IsHolding.TrySetResult();
                Release.Task.Wait();
            }
        }
    }
}
