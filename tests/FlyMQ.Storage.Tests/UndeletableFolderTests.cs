using System.Runtime.Versioning;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>Folders of deleted logs with something in them that the broker's user may not delete.</summary>
[SupportedOSPlatform("linux")]
public sealed class UndeletableFolderTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-undeletable-").FullName;
    private readonly LoggedLines _log = new();

    // Only its owner may look into a temporary folder.
    public UndeletableFolderTests() => File.SetUnixFileMode(_folder, (UnixFileMode)0b111_101_101);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_deleted_log_whose_folder_cannot_be_removed_stops_neither_the_store_nor_the_next_start()
    {
        var store = Open(new ProtectedFiles());
        await store.CreateAsync(Orders, "orders", LogConfig.Default);

        await store.DeleteAsync(Orders);

        var folder = Assert.Single(Folders());
        await store.DisposeAsync();
        _log.Clear();
        store = Open(new ProtectedFiles());
        Assert.Equal([folder], Folders());
        Assert.Contains(_log, l => l.StartsWith($"Cannot delete {folder}: ", StringComparison.Ordinal));
        Assert.Empty(store.Logs);
        await store.DisposeAsync();

        // Somebody has mended the permissions.
        store = Open(OsFiles.Instance);
        Assert.Empty(Folders());
        await store.DisposeAsync();
    }

    [Fact]
    public async Task An_unfinished_log_whose_folder_cannot_be_removed_does_not_stop_the_start()
    {
        await Open(OsFiles.Instance).DisposeAsync();
        var folder = Directory.CreateDirectory(Path.Combine(_folder, "topics", "orders-0")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "partition.metadata.new"), "");

        var store = Open(new ProtectedFiles());

        Assert.Equal([folder], Folders());
        Assert.Contains(_log, l => l.StartsWith($"Cannot delete {folder}: ", StringComparison.Ordinal));
        // No log is made in what is left there.
        await Assert.ThrowsAsync<IOException>(async () => await store.CreateAsync(Orders, "orders", LogConfig.Default));
        await store.DisposeAsync();
    }

    private string[] Folders() => Directory.GetDirectories(Path.Combine(_folder, "topics"));

    private LogStore Open(IFiles files) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, _log);

    /// <summary>Deletes folders as a user who may not delete the files in them.</summary>
    private sealed class ProtectedFiles : ForwardedFiles
    {
        private const UnixFileMode All = (UnixFileMode)0b111_111_111, NotWritable = (UnixFileMode)0b101_101_101;

        public override void Delete(string path)
        {
            var folder = Path.GetDirectoryName(path)!;
            if (folder.EndsWith("-delete", StringComparison.Ordinal))
            {
                AsNobody(folder, () => base.Delete(path));
            }
            else
            {
                base.Delete(path);
            }
        }

        public override void DeleteFolder(string path)
        {
            File.SetUnixFileMode(Path.GetDirectoryName(path)!, All);
            AsNobody(path, () => base.DeleteFolder(path));
        }

        private static void AsNobody(string folder, Action delete)
        {
            File.SetUnixFileMode(folder, NotWritable);
            try
            {
                Nobody.Does(delete);
            }
            finally
            {
                File.SetUnixFileMode(folder, All);
            }
        }
    }
}
