using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Folders of logs that a creation or a deletion left behind, because the disk failed or no file handle was left.</summary>
public sealed class LeftFoldersTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly RefusingFiles _files = new();

    private string Topics => Path.Combine(_folder, "topics");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Up to seven logs are created one by one, more of them together.</summary>
    [Theory, InlineData(1), InlineData(20)]
    public async Task A_creation_that_failed_and_could_not_be_undone_leaves_the_names_free(int partitions)
    {
        await using var store = Open();
        foreach (var failing in new[] { nameof(IFiles.Rename), nameof(IFiles.SyncFolder), nameof(IFiles.SyncAll), nameof(IFiles.Open) })
        {
            // The others fail once the folders have an owner.
            _files.Refuses = (method, path) => method is nameof(IFiles.DeleteFolder) || (method == failing && (method == nameof(IFiles.Rename) || HasOwner(path)));
            var failed = await Xunit.Record.ExceptionAsync(async () => await store.CreateAsync("orders", Ids(topic: 1, partitions), LogConfig.Default));
            _files.Refuses = (_, _) => false;
            if (failed is null)
            {
                await store.DeleteAsync(Ids(topic: 1, partitions));
                continue;
            }

            Assert.IsAssignableFrom<IOException>(failed);
            Assert.NotEmpty(Directory.GetDirectories(Topics));
            var next = Ids(topic: 2, partitions);
            Assert.Equal(next, (await store.CreateAsync("orders", next, LogConfig.Default)).Select(log => log.Id));
            await store.DeleteAsync(next);
        }
    }

    [Theory, InlineData("00000000000000000000.log"), InlineData("journal-00000000000000000007.salvage")]
    public async Task A_folder_with_records_is_never_removed_to_make_a_new_log(string name)
    {
        await using var store = Open();
        var file = Path.Combine(Directory.CreateDirectory(Path.Combine(Topics, "orders-0")).FullName, name);
        await File.WriteAllBytesAsync(file, [1, 2, 3], TestContext.Current.CancellationToken);
        foreach (var partitions in new[] { 1, 20 })
        {
            await Assert.ThrowsAsync<IOException>(async () => await store.CreateAsync("orders", Ids(topic: 1, partitions), LogConfig.Default));
            Assert.Equal([1, 2, 3], await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken));
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_deleted_log_whose_new_name_could_not_be_flushed_is_removed_later(bool byTheNextDeletion)
    {
        await using var store = Open();
        var (orders, payments) = (Ids(topic: 1, 1), Ids(topic: 2, 1));
        var log = (await store.CreateAsync("orders", orders, LogConfig.Default))[0];
        log.Append(TestBatches.Batch(5), new LeaderEpoch(1));
        store.FlushOnce();
        store.CheckpointOnce();
        await store.CreateAsync("payments", payments, LogConfig.Default);
        _files.Refuses = (method, path) => method == nameof(IFiles.SyncFolder) && path == Topics;
        await Assert.ThrowsAsync<IOException>(async () => await store.DeleteAsync(orders));
        // A power loss may still bring the old name back, so everything has to be there.
        Assert.Contains(Directory.GetFiles(Topics, "*.log", SearchOption.AllDirectories), path => path.Contains("-delete", StringComparison.Ordinal));

        _files.Refuses = (_, _) => false;
        if (byTheNextDeletion)
        {
            await store.DeleteAsync(payments);
        }
        else
        {
            store.DeleteLeftFoldersOnce();
        }

        Assert.DoesNotContain(Directory.GetDirectories(Topics), path => path.Contains("-delete", StringComparison.Ordinal));
    }

    /// <summary>Up to seven logs are created one by one, more of them together.</summary>
    [Theory, InlineData(1), InlineData(20)]
    public async Task A_deleted_log_that_a_full_disk_kept_in_its_place_gives_its_name_free_once_there_is_room(int partitions)
    {
        await using var store = Open();
        var (first, second) = (Ids(topic: 1, partitions), Ids(topic: 2, partitions));
        await store.CreateAsync("orders", first, LogConfig.Default);
        _files.Refuses = (method, _) => method is nameof(IFiles.RenameFolder) or nameof(IFiles.DeleteFolder);
        await store.DeleteAsync(first);
        var refused = await Assert.ThrowsAsync<IOException>(async () => await store.CreateAsync("orders", second, LogConfig.Default));
        Assert.Equal($"{Path.Combine(Topics, "orders-0")} belongs to a deleted topic and cannot be deleted yet.", refused.Message);

        _files.Refuses = (_, _) => false;
        Assert.Equal(second, (await store.CreateAsync("orders", second, LogConfig.Default)).Select(log => log.Id));
        Assert.Equal(partitions, Directory.GetDirectories(Topics).Length);
    }

    [Fact]
    public async Task A_deleted_log_that_a_full_disk_kept_in_its_place_is_removed_later()
    {
        await using var store = Open();
        await store.CreateAsync("orders", Ids(topic: 1, 1), LogConfig.Default);
        _files.Refuses = (method, _) => method is nameof(IFiles.RenameFolder) or nameof(IFiles.DeleteFolder);
        await store.DeleteAsync(Ids(topic: 1, 1));
        store.DeleteLeftFoldersOnce();
        Assert.Single(Directory.GetDirectories(Topics));

        _files.Refuses = (_, _) => false;
        store.DeleteLeftFoldersOnce();
        Assert.Empty(Directory.GetDirectories(Topics));
    }

    // On a full disk the folder of a deleted log has no other name before it is removed.
    [Fact]
    public async Task A_reader_of_a_deleted_log_leaves_the_files_of_the_next_one_of_its_name_alone()
    {
        await using var store = Open();
        var (first, second) = (Ids(topic: 1, 1), Ids(topic: 2, 1));
        var log = await FillAsync(first);
        using (log.Read(Offset.Zero, log.EndOffset, 1, atLeastOneBatch: true).Records)
        {
            log.HighWatermark = log.EndOffset;
            Assert.True(log.ApplyRetention() > 0);
            store.CheckpointOnce();
            _files.Refuses = (method, _) => method == nameof(IFiles.RenameFolder);
            await store.DeleteAsync(first);
            await FillAsync(second);
        }

        Assert.True(File.Exists(Path.Combine(Topics, "orders-0", "00000000000000000000.log")), "The reader took the new log's first segment with it.");

        async Task<PartitionLog> FillAsync(TopicIdPartition[] ids)
        {
            var log = (PartitionLog)(await store.CreateAsync("orders", ids, LogConfig.Default with { SegmentBytes = 1000, RetentionMs = -1, RetentionBytes = 3000 }))[0];
            log.Listener = new PartitionWithoutProducers(log);
            for (var i = 0; i < 50; i++)
            {
                log.Append(TestBatches.Batch(2), new LeaderEpoch(1));
            }

            store.FlushOnce();
            store.CheckpointOnce();
            return log;
        }
    }

    private static bool HasOwner(string path) => File.Exists(Path.Combine(Directory.Exists(path) ? path : Path.GetDirectoryName(path)!, "partition.metadata"));

    private static TopicIdPartition[] Ids(int topic, int partitions) => [.. Enumerable.Range(0, partitions).Select(index => new TopicIdPartition(new Guid(topic, 0, 0, new byte[8]), index))];

    private LogStore Open() => LogStore.Open(
        _files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, RetentionCheckIntervalMs = long.MaxValue }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
