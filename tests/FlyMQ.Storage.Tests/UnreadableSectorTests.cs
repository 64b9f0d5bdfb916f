using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The disk cannot read one sector (EIO) that belongs to one partition. That partition may suffer, and no other one.</summary>
public sealed class UnreadableSectorTests : IDisposable
{
    private const int Settled = 20, UnreadableBatch = 7, SectorBytes = 512;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0), Payments = new(new Guid("00000000-0000-4000-8000-00000000abce"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly int BatchBytes = TestBatches.Batch(1, valueBytes: 1000).Length;
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-unreadable-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <param name="file">The end of the name of the file that has the sector.</param>
    /// <param name="position">The batch that begins in the sector; 0 for the file's first sector.</param>
    /// <param name="isFenced">The partition takes no more records until the next start, which needs the sector no more.</param>
    [Theory]
    [InlineData("00000000000000000000.log", 0, true)]
    [InlineData("00000000000000000000.log", UnreadableBatch, true)]
    [InlineData(".index", 0, false)]
    [InlineData(".timeindex", 0, false)]
    [InlineData(".snapshot", 0, false)]
    [InlineData("leader-epoch-checkpoint", 0, false)]
    public async Task One_unreadable_sector_harms_no_other_partition_and_no_start(string file, int position, bool isFenced)
    {
        var store = Open(OsFiles.Instance);
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        await store.CreateAsync(Payments, "payments", LogConfig.Default);
        Append(store, Orders, Settled);
        Append(store, Payments, 1);
        if (isFenced)
        {
            store.CheckpointOnce();
        }
        else
        {
            // This writes the indexes, which a start would otherwise build from the log.
            store.Find(Orders)!.TakeProducerSnapshot(new Offset(Settled), [new ProducerSnapshotEntry(7, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1))]);
            await store.CloseCleanlyAsync(default);
            await store.DisposeAsync();
            store = Open(OsFiles.Instance);
        }

        // The journal has more for both when the process ends.
        Append(store, Orders, 1);
        Append(store, Payments, 1);
        await store.DisposeAsync();

        var files = new UnreadableFiles(Path.Combine(_folder, "topics", "orders-0"), file, position * BatchBytes);
        for (var start = 0; start < 3; start++)
        {
            store = Open(files);
            Assert.Null(store.Failure);
            var orders = store.Find(Orders)!;
            Append(store, Payments, 1);
            store.SettleOnce();
            store.CheckpointOnce();
            Assert.Null(store.Failure);
            Assert.Equal(start + 3, store.Find(Payments)!.ReadAll(Offset.Zero).Count);
            Assert.Equal(isFenced && start == 0, orders.FenceReason is not null);
            // What was acknowledged last is there, wherever it had to go.
            Assert.Equal(Settled, OffsetAt(orders, Settled));
            Assert.Equal(isFenced && start == 0 ? LogFault.Fenced : LogFault.None, orders.Append(TestBatches.Batch(1), Epoch).Fault);
            await store.DisposeAsync();
        }

        Assert.True(files.Refused > 0, "nobody read the sector");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Partition_goes_on_after_the_next_start_when_the_disk_can_read_again(bool stoppedCleanly)
    {
        var store = Open(OsFiles.Instance);
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, Orders, UnreadableBatch);
        // The index files end here.
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();
        store = Open(OsFiles.Instance);
        Append(store, Orders, Settled - UnreadableBatch, timestampMs: 2000);
        store.CheckpointOnce();
        Append(store, Orders, 1);
        await store.DisposeAsync();

        var files = new UnreadableFiles(Path.Combine(_folder, "topics", "orders-0"), ".log", UnreadableBatch * BatchBytes);
        store = Open(files);
        Assert.Contains("cannot be read at byte", store.Find(Orders)!.FenceReason, StringComparison.Ordinal);
        store.CheckpointOnce();
        if (stoppedCleanly)
        {
            await store.CloseCleanlyAsync(default);
        }

        await store.DisposeAsync();
        store = Open(OsFiles.Instance);
        var orders = store.Find(Orders)!;
        Append(store, Orders, 1);
        store.SettleOnce();
        store.CheckpointOnce();
        Assert.Null(orders.FenceReason);
        Assert.Equal(Enumerable.Range(0, Settled + 2).Select(i => (long)i), orders.ReadAll(Offset.Zero).Select(b => b.Header.BaseOffset.Value));
        // An index that ends at the sector would hide the newest record, and retention would delete it too early.
        Assert.Equal(UnreadableBatch, orders.FindMaxTimestamp(orders.EndOffset)!.Value.Offset.Value);
        await store.DisposeAsync();
    }

    private static long OffsetAt(IPartitionLog log, long offset)
    {
        var read = log.Read(new Offset(offset), log.EndOffset, maxBytes: 1, atLeastOneBatch: true);
        Assert.Equal(LogFault.None, read.Fault);
        read.Records!.Dispose();
        return read.NextOffset.Value - 1;
    }

    private static void Append(LogStore store, TopicIdPartition id, int batches, long timestampMs = 1000)
    {
        for (var i = 0; i < batches; i++)
        {
            Assert.Equal(LogFault.None, store.Find(id)!.Append(TestBatches.Batch(1, timestampMs, valueBytes: 1000), Epoch).Fault);
        }

        Assert.True(store.FlushOnce());
    }

    private LogStore Open(IFiles files) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class UnreadableFiles(string folder, string name, int position) : ForwardedFiles
    {
        public int Refused { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            return path.StartsWith(folder, StringComparison.Ordinal) && path.EndsWith(name, StringComparison.Ordinal) ? new UnreadableFile(this, file, position) : file;
        }

        private sealed class UnreadableFile(UnreadableFiles files, IFile file, int position) : ForwardedFile(file)
        {
            public override int Read(Span<byte> destination, long from)
            {
                if (from < position + SectorBytes && position < from + destination.Length && position < Length)
                {
                    files.Refused++;
                    throw new IOException("Input/output error");
                }

                return base.Read(destination, from);
            }
        }
    }
}
