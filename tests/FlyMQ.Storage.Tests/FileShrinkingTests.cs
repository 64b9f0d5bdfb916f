using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Large deleted files give their blocks back in steps, on the machine's own file system.</summary>
/// <remarks>These tests run alone. A process that another test starts has all handles for a moment, and no file is cut then.</remarks>
[Collection(nameof(FileShrinkingTests))]
[CollectionDefinition(nameof(FileShrinkingTests), DisableParallelization = true)]
public sealed class FileShrinkingTests : IDisposable
{
    private const int BatchBytes = 500_000;

    private static readonly long Step = FileShrinker.StepBytes;
    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);

    private readonly string _folder;
    private readonly CutFiles _files = new();
    private readonly FakeTimeProvider _time = new();
    private readonly List<TimeSpan> _pauses = [];
    private readonly LoggedLines _lines = new(LogLevel.Information);

    public FileShrinkingTests()
    {
        Assert.SkipUnless(new DriveInfo(Path.GetTempPath()).DriveFormat is "ext2" or "ext3" or "ext4" or "xfs", "Files are only cut on ext4 and XFS.");
        _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    }

    private string Large => Path.Combine(_folder, "large.log");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("needs", "linux")]
    public void A_file_is_cut_at_whole_steps_and_each_pause_is_as_long_as_its_step_up_to_a_limit()
    {
        _files.Cutting = () => _time.Advance(TimeSpan.FromMilliseconds(_files.Cuts.Count == 1 ? 3 : 500));
        WriteLarge();

        DeleteLarge();

        Assert.Equal([2 * Step, Step], _files.Cuts);
        Assert.Equal([TimeSpan.FromMilliseconds(3), FileShrinker.MaxPause], _pauses);
    }

    [Fact]
    public void A_hard_link_keeps_every_byte()
    {
        var content = WriteLarge();
        File.CreateHardLink(Large + ".backup", Large);

        DeleteLarge();

        Assert.True(File.ReadAllBytes(Large + ".backup").AsSpan().SequenceEqual(content));
    }

    [Fact]
    public void Another_program_that_has_the_file_open_reads_every_byte()
    {
        var content = WriteLarge();
        using var backup = Process.Start(new ProcessStartInfo("cat", [Large]) { RedirectStandardOutput = true })!;
        var read = new byte[content.Length];
        backup.StandardOutput.BaseStream.ReadExactly(read, 0, 1);

        DeleteLarge();

        backup.StandardOutput.BaseStream.ReadExactly(read.AsSpan(1));
        Assert.True(read.AsSpan().SequenceEqual(content));
    }

    // overlayfs granted the lease for a file that a backup had mapped. tmpfs stands in for it, because that needs no mount.
    [Fact]
    public void The_lease_of_another_file_system_is_not_believed()
    {
        var path = Path.Combine("/dev/shm", Path.GetFileName(_folder));
        using var file = OsFiles.Instance.Open(path, FileOpenMode.CreateNew);
        File.Delete(path);

        Assert.False(file.IsLastReference());
    }

    [Fact]
    [Trait("needs", "linux")]
    public void The_rest_of_a_file_is_freed_at_once_when_that_becomes_urgent()
    {
        WriteLarge();

        DeleteLarge(isUrgent: () => !_files.Cuts.IsEmpty);

        Assert.Equal([2 * Step], _files.Cuts);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("needs", "linux")]
    public void A_file_that_cannot_be_opened_or_cut_is_still_deleted(bool opens)
    {
        WriteLarge();
        (_files.Opens, _files.Cutting) = (opens, () => throw new IOException("No space left on device"));

        DeleteLarge();

        Assert.Equal(opens ? [2 * Step] : [], _files.Cuts);
        Assert.StartsWith("A large file cannot be freed in steps", Assert.Single(_lines), StringComparison.Ordinal);
    }

    [Fact]
    public void Files_that_cannot_be_freed_in_steps_are_logged_once_a_minute()
    {
        _files.Opens = false;
        var shrinker = new FileShrinker(_files, new StorageEvents(_lines), _time, () => false, _pauses.Add);

        Assert.Equal([1, 1, 2], [LinesAfter(seconds: 0), LinesAfter(seconds: 59), LinesAfter(seconds: 1)]);

        int LinesAfter(int seconds)
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            shrinker.Delete(Large, 2 * Step, () => { });
            return _lines.Count;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("needs", "linux")]
    public async Task A_deleted_topic_is_freed_in_steps_unless_the_disk_is_nearly_full(bool isNearlyFull)
    {
        _files.Free = isNearlyFull ? 1L << 30 : 1L << 40;
        await using var store = Open();
        await FillAsync(store);

        await store.DeleteAsync(Orders);

        AwaitNoFolder();
        Assert.Equal(isNearlyFull ? [] : [2 * Step, Step], _files.Cuts);
        Assert.Equal(0, _files.Handles);
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task A_segment_below_the_start_is_freed_in_steps_and_the_next_one_stays()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        var start = log.EndOffset;
        log.EndSegment();
        log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: 200), new LeaderEpoch(1));
        Await(() => log.FlushedOffset == log.EndOffset);
        log.HighWatermark = log.EndOffset;

        await log.AdvanceStartOffsetAsync(start);
        await store.OnSettlerAsync(store.CheckpointOnce);

        Await(() => _files.Cuts.Count == 2);
        Assert.Equal([2 * Step, Step], _files.Cuts);
        Assert.Equal(200, Assert.Single(log.ReadAll(start)).Bytes[BatchBytes / 2]);
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task The_last_reader_of_a_deleted_topic_gets_its_records_and_does_not_wait_for_the_removal()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        var last = log.EndOffset - 1;
        var expected = Assert.Single(log.ReadAll(last)).Bytes;
        var records = log.Read(last, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        using var readerLeft = new ManualResetEventSlim();
        var hasWaited = false;
        _files.Cutting = () => hasWaited |= !readerLeft.Wait(TimeSpan.FromSeconds(20));

        await store.DeleteAsync(Orders);
        AwaitNoFolder();
        var read = new ArrayBufferWriter<byte>();
        records.CopyTo(read, 0, records.Length);
        records.Dispose();
        readerLeft.Set();

        Assert.True(read.WrittenSpan.SequenceEqual(expected));
        Await(() => _files.Handles == 0);
        Assert.Equal([2 * Step, Step], _files.Cuts);
        Assert.False(hasWaited);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stop_leaves_no_file_of_a_deleted_topic_open(bool readerLeavesFirst)
    {
        var store = Open();
        var log = await FillAsync(store);
        var records = log.Read(Offset.Zero, log.EndOffset, 1, atLeastOneBatch: true).Records!;
        await store.DeleteAsync(Orders);
        AwaitNoFolder();
        var busy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Removals.RemoveSegment(Large, 0, () =>
        {
            // The thread is at another file when the stop begins.
            busy.SetResult();
            Thread.Sleep(500);
        });
        await busy.Task;

        (readerLeavesFirst ? records : null)?.Dispose();
        await store.DisposeAsync();
        records.Dispose();

        Assert.Equal(0, _files.Handles);
    }

    private static void Await(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, TimeSpan.FromMinutes(1)));

    private static async Task<IPartitionLog> FillAsync(LogStore store)
    {
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Listener = new PartitionWithoutProducers(log);
        for (var i = 0; i < (2 * Step / BatchBytes) + 3; i++)
        {
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: (byte)i), new LeaderEpoch(1)).Fault);
        }

        Await(() => log.TailStartOffset == log.EndOffset);
        return log;
    }

    private void AwaitNoFolder() => Await(() => Directory.GetDirectories(Path.Combine(_folder, "topics")).Length == 0);

    private LogStore Open() => LogStore.Open(_files, new LogStoreOptions { DataDir = _folder }, _ => LogConfig.Default, _time, NullLogger.Instance);

    private byte[] WriteLarge()
    {
        var content = new byte[(2 * Step) + 12_345];
        new Random(1).NextBytes(content);
        File.WriteAllBytes(Large, content);
        return content;
    }

    private void DeleteLarge(Func<bool>? isUrgent = null)
    {
        new FileShrinker(_files, new StorageEvents(_lines), _time, isUrgent ?? (() => false), _pauses.Add).Delete(Large, new FileInfo(Large).Length, () => File.Delete(Large));
        Assert.False(File.Exists(Large));
        Assert.Equal(0, _files.Handles);
    }

    /// <summary>The real files. Notes the open handles of log files, and the lengths that they are cut to.</summary>
    private sealed class CutFiles : ForwardedFiles
    {
        private int _handles;

        public int Handles => Volatile.Read(ref _handles);

        public ConcurrentQueue<long> Cuts { get; } = new();

        public Action Cutting { get; set; } = () => { };

        public bool Opens { get; set; } = true;

        public long Free { get; set; } = 1L << 40;

        public override long FreeBytes(string path) => Free;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = Opens ? base.Open(path, mode, hint) : throw new IOException("Permission denied");
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                return file;
            }

            Interlocked.Increment(ref _handles);
            return new CutFile(file, this);
        }

        private sealed class CutFile(IFile file, CutFiles files) : ForwardedFile(file)
        {
            public override void Truncate(long length)
            {
                files.Cuts.Enqueue(length);
                files.Cutting();
                base.Truncate(length);
            }

            public override void Dispose()
            {
                base.Dispose();
                Interlocked.Decrement(ref files._handles);
            }
        }
    }
}
