using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Backup;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Whatever happens to the folder of one partition while the broker is down, the others go on.</summary>
public sealed class PartitionDamageTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0),
        Payments = new(new Guid("00000000-0000-4000-8000-00000000abce"), 0);

    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 3000 };

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-partition-").FullName;
    private readonly Dictionary<TopicIdPartition, List<byte[]>> _written = new() { [Orders] = [], [Payments] = [] };
    private readonly DeniedFiles _files = new();

    public enum End
    {
        Clean,
        KilledAfterCheckpoint,
        KilledBeforeCheckpoint,
    }

    private string Home => Path.Combine(_folder, "topics", "orders-0");

    private string Away => Path.Combine(_folder, "away");

    public static MatrixTheoryData<string, string> DerivedFiles =>
        new(
            ["partition.metadata", "leader-epoch-checkpoint", "*index", "*.snapshot"],
            ["deleted", "emptied", "overwritten", "unreadable"]
        );

    public static MatrixTheoryData<End, string> AbsentFolders =>
        new(Enum.GetValues<End>(), ["moved", "not mounted", "unreadable"]);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, MemberData(nameof(DerivedFiles))]
    public async Task A_file_that_follows_from_others_costs_nothing(string pattern, string harm)
    {
        await WriteAsync(harm is "deleted" or "unreadable" ? End.KilledAfterCheckpoint : End.Clean);
        var paths = Directory.GetFiles(Home, pattern);
        Assert.NotEmpty(paths);
        Array.ForEach(paths, path => Harm(path, harm));

        await RunAsync(store => AssertWorks(store, Orders));
        await RunAsync(store => AssertWorks(store, Orders), End.KilledBeforeCheckpoint);
    }

    [Fact]
    public async Task A_folder_is_known_by_the_journal_alone()
    {
        await WriteAsync(End.KilledBeforeCheckpoint);
        Harm(Path.Combine(Home, "partition.metadata"), "overwritten");

        await RunAsync(store => AssertWorks(store, Orders));
    }

    [Fact]
    public async Task Records_that_no_partition_claims_are_set_aside_and_free_their_name()
    {
        await WriteAsync(End.Clean);
        var segment = Directory.GetFiles(Home, "*.log").Min()!;
        var bytes = await File.ReadAllBytesAsync(segment);
        Harm(Path.Combine(Home, "partition.metadata"), "overwritten");

        await using var store = Open(knowsOrders: false);

        var stray = Assert.Single(Directory.GetDirectories(Path.GetDirectoryName(Home)!, "*-stray"));
        Assert.Equal(bytes, await File.ReadAllBytesAsync(Path.Combine(stray, Path.GetFileName(segment))));
        var successor = await store.CreateAsync(Orders with { TopicId = Guid.AllBitsSet }, "orders", Config);
        Assert.Equal((Offset.Zero, 1), (successor.EndOffset, store.StrayLogs));
    }

    [Theory, MemberData(nameof(AbsentFolders))]
    public async Task A_partition_waits_for_its_folder_and_then_has_all_records(End end, string harm)
    {
        await WriteAsync(end);
        _files.Denied = harm == "unreadable" ? Home : null;
        if (harm != "unreadable")
        {
            Directory.Move(Home, Away);
            _ = harm == "not mounted" ? Directory.CreateDirectory(Home) : null;
        }

        await RunAsync(AssertWaits, End.KilledAfterCheckpoint);
        await RunAsync(AssertWaits);

        _files.Denied = null;
        if (harm == "not mounted")
        {
            Directory.Delete(Home);
        }

        if (harm != "unreadable")
        {
            Directory.Move(Away, Home);
        }

        await RunAsync(store => AssertWorks(store, Orders), End.KilledBeforeCheckpoint);
        await RunAsync(store => AssertWorks(store, Orders));
        Assert.Empty(Directory.GetFiles(_folder, "waiting-*"));
    }

    [Theory, InlineData("swap-1"), InlineData("00000000000000000006.log")]
    public async Task A_partition_waits_for_a_file_that_the_start_cannot_open(string name)
    {
        await WriteAsync(End.KilledAfterCheckpoint);
        _files.Denied = Path.Combine(Home, name);
        await File.AppendAllTextAsync(_files.Denied, "what a crash has left");

        await RunAsync(AssertWaits);

        _files.Denied = null;
        await RunAsync(store => AssertWorks(store, Orders));
    }

    [Theory, InlineData(End.Clean), InlineData(End.KilledAfterCheckpoint)]
    public async Task A_partition_waits_until_its_folder_can_be_written(End end)
    {
        await WriteAsync(end);
        (_files.Denied, _files.AllowsReads) = (Home, true);

        await RunAsync(AssertWaits);

        _files.Denied = null;
        await RunAsync(store => AssertWorks(store, Orders));
    }

    [Fact]
    public async Task A_partition_does_not_go_on_without_its_waiting_records()
    {
        await WriteAsync(End.KilledAfterCheckpoint);
        Directory.Move(Home, Away);
        await RunAsync(AssertWaits);
        Directory.Move(Away, Home);
        var waiting = Assert.Single(Directory.GetFiles(_folder, "waiting-*"));
        Harm(waiting, "overwritten");

        await RunAsync(store => Assert.StartsWith(waiting, store.Find(Orders)!.FenceReason, StringComparison.Ordinal));

        Assert.True(File.Exists(waiting));
    }

    [Fact]
    public async Task A_backup_does_not_leave_out_a_folder_that_has_lost_its_name()
    {
        await WriteAsync(End.Clean);
        Harm(Path.Combine(Home, "partition.metadata"), "deleted");

        var error = Assert.Throws<IOException>(() => FolderSnapshot.Copy(_files, _folder, Away, keptFreeBytes: 0));

        Assert.Contains("orders-0 has records but no partition.metadata", error.Message, StringComparison.Ordinal);
    }

    [Theory, InlineData(End.Clean, 9), InlineData(End.KilledAfterCheckpoint, 7)]
    public async Task Giving_up_a_folder_keeps_the_offsets_and_what_the_journal_had(End end, int start)
    {
        await WriteAsync(end);
        Directory.Delete(Home, recursive: true);
        await RunAsync(AssertWaits);

        var marker = Path.Combine(Directory.CreateDirectory(Home).FullName, "give-up");
        await File.WriteAllBytesAsync(marker, []);

        await RunAsync(store => AssertWorks(store, Orders, start), End.KilledBeforeCheckpoint);
        await RunAsync(store => AssertWorks(store, Orders, start));
        Assert.False(File.Exists(marker));
    }

    [Fact]
    public async Task A_replica_without_its_folder_is_discarded_and_begins_empty()
    {
        await WriteAsync(End.KilledAfterCheckpoint);
        Directory.Delete(Home, recursive: true);
        await using (var store = Open())
        {
            await store.DiscardAsync([Orders]);
            await store.CreateAsync(Orders, "orders", Config);
        }

        _written[Orders].Clear();
        await RunAsync(store => AssertWorks(store, Orders));
    }

    private void AssertWaits(LogStore store)
    {
        var log = store.Find(Orders)!;
        Assert.Contains(Home, log.FenceReason, StringComparison.Ordinal);
        Assert.Equal(LogFault.Fenced, log.Append(TestBatches.Batch(1), new LeaderEpoch(9)).Fault);
        Assert.Null(log.Read(Offset.Zero, log.EndOffset, 1000, atLeastOneBatch: true).Records);
        Assert.Throws<IOException>(() => log.FindByTimestamp(0, log.EndOffset));
        Assert.Equal((1, _written[Orders].Count), (store.FencedLogs, (int)log.EndOffset.Value));
        store.CollectOnce();
    }

    private void AssertWorks(LogStore store, TopicIdPartition id, int start = 0)
    {
        var log = store.Find(id)!;
        Append(store, id, batches: 1);
        Assert.Equal(start, log.StartOffset.Value);
        Assert.Equal(_written[id][start..], log.ReadAll(log.StartOffset).Select(batch => batch.Bytes));
        Assert.All(log.ReadAll(log.StartOffset), batch =>
            Assert.Equal(batch.Header.LeaderEpoch, log.EpochAt(batch.Header.BaseOffset))
        );
    }

    private void Harm(string path, string harm)
    {
        if (harm == "deleted")
        {
            File.Delete(path);
        }
        else if (harm == "unreadable")
        {
            _files.Unreadable.Add(path);
        }
        else
        {
            File.WriteAllText(path, harm == "emptied" ? "" : new string('x', (int)new FileInfo(path).Length));
        }
    }

    private void Append(LogStore store, TopicIdPartition id, int batches)
    {
        var (log, written) = (store.Find(id)!, _written[id]);
        for (var i = 0; i < batches; i++)
        {
            var batch = TestBatches.Batch(1, valueBytes: 800, fill: (byte)written.Count);
            Assert.Equal(LogFault.None, log.Append(batch, new LeaderEpoch(written.Count / 2)).Fault);
            store.FlushOnce();
            written.Add(log.ReadAll(new Offset(written.Count)).Single().Bytes);
        }
    }

    private async Task WriteAsync(End end)
    {
        await using var store = Open();
        var orders = await store.CreateAsync(Orders, "orders", Config);
        await store.CreateAsync(Payments, "payments", Config);
        Append(store, Payments, batches: 1);
        Append(store, Orders, batches: 7);
        orders.TakeProducerSnapshot(new Offset(7), [new(7, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1))]);
        if (end == End.KilledAfterCheckpoint)
        {
            store.TryCheckpoint(withIndexes: true);
        }

        // One more gets into a segment, and the last is in the journal alone.
        Append(store, Orders, batches: 1);
        store.SettleOnce();
        Append(store, Orders, batches: 1);
        await (end == End.Clean ? store.CloseCleanlyAsync(default) : default);
    }

    private async Task RunAsync(Action<LogStore> check, End end = End.Clean)
    {
        await using var store = Open();
        check(store);
        AssertWorks(store, Payments);
        if (end == End.KilledAfterCheckpoint)
        {
            store.CheckpointOnce();
        }

        await (end == End.Clean ? store.CloseCleanlyAsync(default) : default);
        Assert.Null(store.Failure);
    }

    private LogStore Open(bool knowsOrders = true) =>
        LogStore.Open(
            _files,
            new LogStoreOptions
            {
                DataDir = _folder,
                Threads = false,
                MinFreeBytes = 0,
                JournalFileBytes = 64 << 10,
                ChunkBytes = 16 << 10,
            },
            _ => Config,
            TimeProvider.System,
            NullLogger.Instance,
            topicOf: id =>
                id == Payments ? "payments"
                : knowsOrders ? "orders"
                : null
        );

    private sealed class DeniedFiles : ForwardedFiles
    {
        /// <summary>A file or a folder that cannot be opened.</summary>
        public string? Denied { get; set; }

        public bool AllowsReads { get; set; }

        /// <summary>Files that cannot be read until they are written again.</summary>
        public HashSet<string> Unreadable { get; } = [];

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            Check(path, isRead: mode == FileOpenMode.Read);
            if (mode != FileOpenMode.Read)
            {
                Unreadable.Remove(path);
            }

            return Unreadable.Contains(path)
                ? throw new IOException($"{path}: I/O error")
                : base.Open(path, mode, hint);
        }

        public override IReadOnlyList<FolderEntry> List(string path)
        {
            Check(path, isRead: true);
            return base.List(path);
        }

        public override void Rename(string from, string to)
        {
            Unreadable.Remove(to);
            base.Rename(from, to);
        }

        private void Check(string path, bool isRead)
        {
            if (Denied is not null && path.StartsWith(Denied, StringComparison.Ordinal) && !(isRead && AllowsReads))
            {
                throw new IOException($"{path}: Permission denied");
            }
        }
    }
}
