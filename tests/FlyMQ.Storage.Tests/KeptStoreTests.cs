using System.Collections.Concurrent;
using System.Security.Cryptography;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>A store that keeps its large batches in a temporary folder, and what was appended to it.</summary>
public abstract class KeptStoreTests : IDisposable
{
    private protected const int BatchBytes = 64_000;

    private protected static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0),
        Clicks = new(Guid.NewGuid(), 0);

    private protected string Root { get; } = Directory.CreateTempSubdirectory("flymq-kept-").FullName;
    private protected ConcurrentDictionary<TopicIdPartition, List<string>> Appended { get; } = [];
    private protected int SegmentBytes { get; set; } = 1 << 30;

    private protected LoggedLines Warnings { get; } = new();

    private protected string Folder => Path.Combine(Root, "data");

    private protected string OrdersLog => Path.Combine(Folder, "topics", "orders-0", "00000000000000000000.log");

    private protected string[] KeptFiles =>
        [.. Directory.GetFiles(Folder, "*.kept", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    // The size of the batches of clicks in all kept files. Holes read as zeros.
    private protected int BytesOfClicks =>
        KeptFiles.Sum(path => File.ReadAllBytes(path).AsSpan().Count(FillOf(Clicks)));

    private protected LogConfig Config => LogConfig.Default with { RetentionMs = -1, SegmentBytes = SegmentBytes };

    private protected LogStoreOptions Options =>
        new()
        {
            DataDir = Folder,
            Threads = false,
            MinFreeBytes = 0,
            JournalFileBytes = 1 << 20,
            HasKeptFormat = () => true,
            Keeping = new KeepingRules { MinBytesPerSecond = 0, KeepsFirstFile = true },
        };

    public void Dispose()
    {
        Directory.Delete(Root, recursive: true);
        GC.SuppressFinalize(this);
    }

    private protected static byte FillOf(TopicIdPartition id) => id == Clicks ? (byte)0xC1 : (byte)0x0D;

    private protected static byte[] LosePlaces(string path, int entriesLeft)
    {
        var intact = File.ReadAllBytes(path);
        File.Delete(path);
        if (entriesLeft > 0)
        {
            File.WriteAllBytes(path, intact[..(entriesLeft * PlaceEntry.Size)]);
        }

        return intact;
    }

    private protected static IEnumerable<string> HashesOf(IPartitionLog log) =>
        log.ReadAll(log.StartOffset).Select(batch => HashOf(batch.Bytes));

    // The store stamps the offset and the epoch before these bytes.
    private static string HashOf(byte[] batch) => Convert.ToHexString(SHA256.HashData(batch.AsSpan(16)));

    private protected LogStore Open(LogStoreOptions options, IFiles? files = null, TimeProvider? time = null)
    {
        Assert.SkipUnless(OsFiles.Instance.CanFreeRanges(Root), "Batches are kept only on ext4 and XFS.");
        return LogStore.Open(files ?? OsFiles.Instance, options, _ => Config, time ?? TimeProvider.System, Warnings);
    }

    // No batch is kept before the settler has seen the log.
    private protected async Task<IPartitionLog> BeginAsync(LogStore store, TopicIdPartition id)
    {
        var log = await store.CreateAsync(id, id == Clicks ? "clicks" : "orders", Config);
        Append(log, 10);
        await store.Journal.WhenFlushedAsync(store.Journal.AppendedSequence, waitsForRoom: true);
        await store.OnSettlerAsync(() => store.SettleOnce());
        return log;
    }

    private protected void Append(IPartitionLog log, int valueBytes)
    {
        var appended = Appended.GetOrAdd(log.Id, _ => []);
        var batch = TestBatches.Batch(1, 1000 + appended.Count, valueBytes, fill: FillOf(log.Id));
        appended.Add(HashOf(batch));
        Assert.Equal(LogFault.None, log.Append(batch, new LeaderEpoch(1)).Fault);
    }

    private protected void Write(LogStore store, IPartitionLog log, int valueBytes = BatchBytes)
    {
        Append(log, valueBytes);
        store.FlushOnce();
        store.SettleOnce();
    }

    // Five full files in which the two logs take turns, and the beginning of a sixth.
    private protected async Task WriteBothAsync(LogStore store)
    {
        var (orders, clicks) = (await BeginAsync(store, Orders), await BeginAsync(store, Clicks));
        for (var round = 0; round < 42; round++)
        {
            Append(orders, BatchBytes);
            Write(store, clicks);
        }

        store.CheckpointOnce();
        Assert.InRange(store.Metrics.KeptBytes, 84 * BatchBytes, 85 * BatchBytes);
    }

    private protected void AssertWhole(IPartitionLog log)
    {
        Assert.Null(log.FenceReason);
        Assert.Equal(Appended[log.Id], HashesOf(log));
    }

    // The second start follows a pass of the collector, and a clean stop.
    private protected async Task AssertWholeAfterStartAsync(LogStoreOptions options)
    {
        for (var start = 0; start < 2; start++)
        {
            await using var store = Open(options with { Threads = false });
            Assert.All(Appended.Keys, id => AssertWhole(store.Find(id)!));
            store.CollectOnce();
            await store.CloseCleanlyAsync(CancellationToken.None);
        }
    }

    private protected sealed class Disk : ForwardedFiles, IFiles
    {
        public long? FreeBytesLeft { get; init; }

        public bool RefusesWrites { get; set; }

        public Action<string>? BeforeOpen { get; set; }

        public Action<string>? BeforeWrite { get; set; }

        public ConcurrentDictionary<IFile, string> OpenFiles { get; } = [];

        /// <summary>The lengths of the holes that were appended.</summary>
        public ConcurrentQueue<long> Holes { get; } = [];

        public bool CanFreeRanges(string path) => OsFiles.Instance.CanFreeRanges(path);

        public override long FreeBytes(string path) => FreeBytesLeft ?? base.FreeBytes(path);

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            BeforeOpen?.Invoke(path);
            var file = new DiskFile(this, path, base.Open(path, mode, hint));
            OpenFiles[file] = path;
            return file;
        }

        private sealed class DiskFile(Disk disk, string path, IFile file) : ForwardedFile(file), IFile
        {
            public bool TryFreeRanges(IEnumerable<(long Position, long Length)> ranges) => Inner.TryFreeRanges(ranges);

            public void AppendHole(long position, long length)
            {
                disk.Holes.Enqueue(length);
                Inner.AppendHole(position, length);
            }

            void IDisposable.Dispose()
            {
                disk.OpenFiles.TryRemove(this, out _);
                Inner.Dispose();
            }

            public override void Write(ReadOnlySpan<byte> source, long position)
            {
                Assert.False(disk.RefusesWrites);
                disk.BeforeWrite?.Invoke(path);
                base.Write(source, position);
            }

            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                disk.BeforeWrite?.Invoke(path);
                base.Write(sources, position);
            }
        }
    }
}
