using FlyMQ.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>What a start after a crash does with the bytes of segments that no checkpoint covers, on the machine's own file system.</summary>
public sealed class UncoveredBytesTests : IDisposable
{
    private const int Checkpointed = 2, Settled = 9, Acknowledged = 11, ValueBytes = 200_000;

    private static readonly Guid Topic = new("00000000-0000-4000-8000-00000000abcd");

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-uncovered-").FullName;
    private readonly CountingFiles _files = new();
    private int _partitions = 2;

    public UncoveredBytesTests() => ThreadCounters.SkipUnlessCountedIn(_folder);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public async Task A_start_writes_only_the_batches_that_the_segments_lack(int partitions)
    {
        _partitions = partitions;
        var expected = await CrashAsync();
        var lacking = expected.Sum(log => log[Settled..].Sum(batch => batch.Length));

        await AssertRecoveredAsync(expected);

        Assert.Equal((lacking, 0), (_files.WrittenBytes, _files.Cuts));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public async Task A_batch_that_the_killed_process_wrote_in_part_is_completed(int missingBytes)
    {
        var expected = await CrashAsync();
        Change(file => file.SetLength(file.Length - missingBytes));

        await AssertRecoveredAsync(expected);

        Assert.Equal((expected.Sum(log => log[Settled..].Sum(batch => batch.Length)) + missingBytes, 0), (_files.WrittenBytes, _files.Cuts));
    }

    /// <summary>The checksum of a batch covers neither its base offset (byte 7) nor its leader epoch (byte 15).</summary>
    [Theory]
    [InlineData(Checkpointed, 0)]
    [InlineData(Checkpointed, 7)]
    [InlineData(5, 15)]
    [InlineData(5, 100_000)]
    [InlineData(Settled, -1)]
    public async Task A_wrong_byte_is_replaced_with_that_of_the_journal(int batch, int position)
    {
        var expected = await CrashAsync();
        Change(file =>
        {
            file.Position = expected[^1][..batch].Sum(before => before.Length) + position;
            var wrong = (byte)~file.ReadByte();
            file.Position--;
            file.WriteByte(wrong);
        });

        await AssertRecoveredAsync(expected);
    }

    [Fact]
    public async Task Bytes_after_the_last_batch_of_the_journal_are_cut_off()
    {
        var expected = await CrashAsync(settled: Acknowledged);
        Change(file => file.SetLength(file.Length + 1));

        await AssertRecoveredAsync(expected);
    }

    [Fact]
    public async Task A_segment_that_the_replay_closes_earlier_keeps_no_batches_of_the_next_one()
    {
        var expected = await CrashAsync();

        await AssertRecoveredAsync(expected, LogConfig.Default with { SegmentBytes = 1 << 20 });

        Assert.True(SegmentsOf(0).Length > 1);
    }

    [Fact]
    public async Task Bytes_that_cannot_be_read_past_the_cache_are_written_again()
    {
        var expected = await CrashAsync();
        _files.HasDirectReads = false;

        await AssertRecoveredAsync(expected);

        Assert.Equal((expected.Sum(log => log[Checkpointed..].Sum(batch => batch.Length)), _partitions), (_files.WrittenBytes, _files.Cuts));
    }

    [Fact]
    public async Task A_recovery_that_begins_again_leaves_no_file_open()
    {
        var expected = await CrashAsync(settled: Acknowledged);
        Change(file => file.SetLength(file.Length + 1));

        await AssertRecoveredAsync(expected);

        Assert.Equal((_partitions, 0), (_files.Cuts, _files.OpenLogs));
    }

    [Fact]
    public void Progress_does_not_fall_when_a_recovery_begins_again()
    {
        var progress = new RecoveryProgress(TimeProvider.System);

        var shown = Array.ConvertAll([0, 60, 0, 30, 80], done =>
        {
            progress.Report(done, 100);
            return progress.Percent;
        });

        Assert.Equal([0, 60, 60, 60, 80], shown);
    }

    // Returns the batches of each log.
    private async Task<byte[][][]> CrashAsync(int settled = Settled)
    {
        await using var store = Open(OsFiles.Instance, LogConfig.Default, threads: false);
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, _partitions).Select(p => new TopicIdPartition(Topic, p))], LogConfig.Default);
        for (var i = 0; i < Acknowledged; i++)
        {
            foreach (var log in logs)
            {
                log.Append(TestBatches.Batch(1, valueBytes: ValueBytes + i, fill: (byte)((log.Id.Partition * Acknowledged) + i)), new LeaderEpoch(1));
            }

            store.FlushOnce();
            if (i < Checkpointed)
            {
                store.CheckpointOnce();
            }
            else if (i < settled)
            {
                store.SettleOnce();
            }
        }

        return [.. logs.Select(BatchesOf)];
    }

    private async Task AssertRecoveredAsync(byte[][][] expected, LogConfig? config = null)
    {
        await using var store = Open(_files, config ?? LogConfig.Default, threads: true);
        for (var p = 0; p < _partitions; p++)
        {
            Assert.Equal(Acknowledged, expected[p].Length);
            Assert.True(Join(expected[p]).SequenceEqual(Join(BatchesOf(store.Find(new TopicIdPartition(Topic, p))!))), $"A reader of partition {p} gets other batches.");
            Assert.True(Join(expected[p]).SequenceEqual(Join(SegmentsOf(p).Select(File.ReadAllBytes))), $"The files of partition {p} do not hold exactly its batches.");
        }
    }

    private static ReadOnlySpan<byte> Join(IEnumerable<byte[]> parts) => parts.Aggregate((byte[])[], (all, part) => [.. all, .. part]);

    private static byte[][] BatchesOf(IPartitionLog log) => [.. log.ReadAll(Offset.Zero).Select(batch => batch.Bytes)];

    private string[] SegmentsOf(int partition) => [.. Directory.GetFiles(Path.Combine(_folder, "topics", $"orders-{partition}"), "*.log").Order(StringComparer.Ordinal)];

    // The last log, so that the replay has confirmed another one before.
    private void Change(Action<FileStream> change)
    {
        using var file = File.Open(SegmentsOf(_partitions - 1).Single(), FileMode.Open);
        change(file);
    }

    private LogStore Open(IFiles files, LogConfig config, bool threads) =>
        LogStore.Open(files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = threads }, _ => config, TimeProvider.System, NullLogger.Instance);

    /// <summary>Counts what is done to log files.</summary>
    private sealed class CountingFiles : ForwardedFiles
    {
        private int _writtenBytes, _cuts, _openLogs;

        public bool HasDirectReads { get; set; } = true;

        public int WrittenBytes => _writtenBytes;

        public int Cuts => _cuts;

        public int OpenLogs => _openLogs;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                return file;
            }

            Interlocked.Increment(ref _openLogs);
            return new CountedFile(file, this);
        }

        private sealed class CountedFile(IFile file, CountingFiles files) : ForwardedFile(file)
        {
            public override int? TryReadDirect(Span<byte> pages, long position) => files.HasDirectReads ? base.TryReadDirect(pages, position) : null;

            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                Interlocked.Add(ref files._writtenBytes, sources.Sum(source => source.Length));
                base.Write(sources, position);
            }

            public override void Truncate(long length)
            {
                Interlocked.Increment(ref files._cuts);
                base.Truncate(length);
            }

            public override void Dispose()
            {
                Interlocked.Decrement(ref files._openLogs);
                base.Dispose();
            }
        }
    }
}
