using FlyMQ.Records;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>A data folder that came with a container's image. overlayfs renames its files, but not its folders.</summary>
public sealed class LowerLayerTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-layer-").FullName;
    private readonly LoggedLines _warnings = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_topic_can_be_deleted_and_its_name_used_again()
    {
        await using var store = await OpenWithRecordAsync();

        await store.DeleteAsync(Orders);

        Assert.Empty(Directory.GetFileSystemEntries(Path.Combine(_folder, "topics")));
        var again = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
        Assert.Equal(Offset.Zero, again.EndOffset);
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task A_log_can_be_set_aside_and_brought_back()
    {
        await using var store = await OpenWithRecordAsync();
        var written = store.Find(Orders)!.ReadAll(Offset.Zero).Single().Bytes;

        await store.SetAsideAsync([Orders]);
        Assert.EndsWith("-stray", Directory.GetDirectories(Path.Combine(_folder, "topics")).Single());
        var back = await store.CreateAsync(Orders, "orders", LogConfig.Default);

        Assert.Equal(written, back.ReadAll(Offset.Zero).Single().Bytes);
    }

    private async Task<LogStore> OpenWithRecordAsync()
    {
        var options = new LogStoreOptions
        {
            DataDir = _folder,
            Threads = false,
            MinFreeBytes = 0,
        };
        var store = LogStore.Open(new LowerLayer(), options, _ => LogConfig.Default, TimeProvider.System, _warnings);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        store.FlushOnce();
        store.CheckpointOnce();
        return store;
    }

    private sealed class LowerLayer : ForwardedFiles
    {
        private const int CrossDevice = 18;

        public override void RenameFolder(string from, string to) =>
            throw new IOException("Invalid cross-device link", CrossDevice);
    }
}
