using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>An operator may mount another file system on <c>topics/</c>, or on the folder of a log.</summary>
public sealed class SeveralFileSystemsTests : IDisposable
{
    private const int Partitions = 20;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_checkpoint_of_many_logs_flushes_each_file_system_that_holds_one()
    {
        var files = new MountedFiles();
        await using var store = LogStore.Open(
            files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var topic = new Guid("00000000-0000-4000-8000-00000000abcd");
        foreach (var log in await store.CreateAsync("orders", [.. Enumerable.Range(0, Partitions).Select(p => new TopicIdPartition(topic, p))], LogConfig.Default))
        {
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        }

        store.FlushOnce();
        files.Flushed.Clear();
        files.FlushedBefore.Clear();
        store.CheckpointOnce();

        // The epochs are flushed before they get their names, and the names before the checkpoint gets its own.
        Assert.Equal([0UL, 1, 2], files.FlushedBefore["leader-epoch-checkpoint"]);
        Assert.Equal([1UL, 2], files.FlushedBefore["log-checkpoint"]);
    }

    [Fact]
    [Trait("needs", "linux")]
    public void The_system_tells_file_systems_apart()
    {
        Assert.Equal(OsFiles.Instance.FileSystemOf(_folder), OsFiles.Instance.FileSystemOf(Directory.CreateDirectory(Path.Combine(_folder, "topics")).FullName));
        Assert.NotEqual(OsFiles.Instance.FileSystemOf(_folder), OsFiles.Instance.FileSystemOf("/proc"));
    }

    private sealed class MountedFiles : ForwardedFiles
    {
        /// <summary>The file systems that were flushed since the last file got its name.</summary>
        public List<ulong> Flushed { get; } = [];

        /// <summary>For each name, the file systems that were flushed just before the first file got it.</summary>
        public Dictionary<string, ulong[]> FlushedBefore { get; } = [];

        public override ulong FileSystemOf(string path) => path.EndsWith("/orders-7", StringComparison.Ordinal) ? 2UL : path.Contains("/topics/", StringComparison.Ordinal) ? 1UL : 0UL;

        public override void SyncAll(string path)
        {
            Flushed.Add(FileSystemOf(path));
            base.SyncAll(path);
        }

        public override void Rename(string from, string to)
        {
            FlushedBefore.TryAdd(Path.GetFileName(to), [.. Flushed.Order()]);
            Flushed.Clear();
            base.Rename(from, to);
        }
    }
}
