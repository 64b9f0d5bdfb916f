using System.Diagnostics;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The folders of all logs are away for one start: their disk is mounted late, or somebody has moved them.</summary>
public sealed class MissingFoldersTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 3);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-missing-").FullName;
    private string? _topic = "orders";

    public enum End
    {
        Clean,
        KilledAfterCheckpoint,
        KilledBeforeCheckpoint,
    }

    private string Home => Path.Combine(_folder, "topics", "orders-3");

    private string Away => Path.Combine(_folder, "away");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(End.Clean), InlineData(End.KilledAfterCheckpoint), InlineData(End.KilledBeforeCheckpoint)]
    public async Task The_store_does_not_open_without_the_folder_and_has_all_records_once_it_is_back(End end)
    {
        var written = await WriteAsync(end);
        Directory.Move(Home, Away);
        Assert.Contains($"is not in {Home}.", Assert.Throws<IOException>(Open).Message, StringComparison.Ordinal);

        Directory.Move(Away, Home);
        await using var store = Open();
        Assert.Equal(written, RecordsOf(store));
    }

    [Fact]
    public async Task An_empty_folder_stays_for_the_disk_that_is_to_be_mounted_there()
    {
        await WriteAsync(End.Clean);
        Directory.Move(Home, Away);
        Directory.CreateDirectory(Home);
        Assert.Throws<IOException>(Open);
        Assert.Empty(Directory.GetFileSystemEntries(Home));
    }

    [Fact]
    public async Task The_command_in_the_message_lets_the_store_open_with_all_missing_logs_fenced()
    {
        var other = Orders with { Partition = 10 };
        await WriteAsync(End.KilledAfterCheckpoint);
        await WriteAsync(End.KilledAfterCheckpoint, other);
        Directory.Move(Path.Combine(_folder, "topics"), Away);
        var message = Assert.Throws<IOException>(Open).Message;
        Assert.Contains("2 such logs", message, StringComparison.Ordinal);
        await Process.RunAsync("sh", ["-c", message[message.IndexOf("(set", StringComparison.Ordinal)..]], cancellationToken: TestContext.Current.CancellationToken);

        await using var store = Open();
        Assert.All([Orders, other], id => Assert.Contains(".log is missing", store.Find(id)!.FenceReason, StringComparison.Ordinal));
    }

    [Fact]
    public async Task No_command_is_offered_that_would_take_over_the_folder_of_a_newer_topic()
    {
        await WriteAsync(End.KilledAfterCheckpoint);
        await using (var before = Open())
        {
            await before.DeleteAsync(Orders);
            await before.CreateAsync(Orders with { TopicId = Guid.AllBitsSet }, "orders", LogConfig.Default);
        }

        Assert.Equal(
            $"{Home} belongs to another topic of this name than the metadata says. No record was deleted. Restore the whole data folder from one backup.", Assert.Throws<IOException>(Open).Message);
    }

    [Theory, InlineData(End.KilledAfterCheckpoint), InlineData(End.KilledBeforeCheckpoint)]
    public async Task Nobody_misses_the_folder_of_a_deleted_topic(End end)
    {
        await WriteAsync(end);
        Directory.Move(Home, Away);
        _topic = null;
        await using var store = Open();
        Assert.Empty(store.Logs);
    }

    [Fact]
    public async Task A_log_that_was_set_aside_is_not_missing()
    {
        var written = await WriteAsync(End.Clean);
        await using (var before = Open())
        {
            await before.SetAsideAsync([Orders]);
        }

        await using var store = Open();
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.Equal(written, RecordsOf(store));
    }

    [Fact]
    public async Task A_restored_folder_is_not_cut_to_nothing_by_a_checkpoint_that_has_forgotten_it()
    {
        await WriteAsync(End.Clean);
        Directory.Move(Home, Away);
        _topic = null;
        await using (var without = Open())
        {
            await without.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }

        _topic = "orders";
        Directory.Move(Away, Home);
        var segment = Assert.Single(Directory.GetFiles(Home, "*.log"));
        var bytes = await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken);
        // The second start is one after a crash.
        for (var start = 0; start < 2; start++)
        {
            await using var store = Open();
            Assert.StartsWith($"{Home} has records", store.Find(Orders)!.FenceReason, StringComparison.Ordinal);
        }

        Assert.Equal(bytes, await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken));
    }

    private static List<byte[]> RecordsOf(LogStore store) => [.. store.Find(Orders)!.ReadAll(Offset.Zero).Select(b => b.Bytes)];

    private async Task<List<byte[]>> WriteAsync(End end, TopicIdPartition? id = null)
    {
        await using var store = Open();
        var log = await store.CreateAsync(id ?? Orders, "orders", LogConfig.Default);
        for (byte i = 0; i < 20; i++)
        {
            log.Append(TestBatches.Batch(5, fill: i), new LeaderEpoch(1));
        }

        store.FlushOnce();
        var written = RecordsOf(store);
        Assert.Equal(20, written.Count);
        if (end == End.Clean)
        {
            await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }
        else if (end == End.KilledAfterCheckpoint)
        {
            store.CheckpointOnce();
        }

        return written;
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance, topicOf: _ => _topic);
}
