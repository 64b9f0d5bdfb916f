using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>What a start after a crash does with the bytes of segments that no checkpoint covers, on the machine's own file system.</summary>
public sealed class UncoveredBytesTests : IDisposable
{
    private const int Checkpointed = 2, Settled = 9, Acknowledged = 11, ValueBytes = 200_000;

    private static readonly Guid Topic = new("00000000-0000-4000-8000-00000000abcd");

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-uncovered-").FullName;
    private readonly CountingFiles _files = new();
    private readonly LoggedLines _lines = new(LogLevel.Information);
    private TimeProvider _time = TimeProvider.System;
    private int _partitions = 2;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [Trait("needs", "linux")]
    public async Task A_start_writes_only_the_batches_that_the_segments_lack(int partitions)
    {
        _partitions = partitions;
        var expected = await CrashAsync();
        var lacking = expected.Sum(log => log[Settled..].Sum(batch => batch.Length));

        await AssertRecoveredAsync(expected);

        Assert.Equal((lacking, 0), (_files.WrittenBytes, _files.Cuts));
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task Bytes_that_stay_are_flushed_before_the_checkpoint_covers_them()
    {
        var expected = await CrashAsync(settled: Acknowledged);

        await AssertRecoveredAsync(expected);

        Assert.Equal((0, 0), (_files.WrittenBytes, _files.Cuts));
        Assert.All(Enumerable.Range(0, _partitions), p => Assert.Equal(["drop", "read", "rewrite", "flush", "checkpoint"], CallsFromDrop(p)));
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task Bytes_that_stay_in_many_files_are_flushed_together()
    {
        _partitions = 20;
        var expected = await CrashAsync(settled: Acknowledged);

        await AssertRecoveredAsync(expected);

        Assert.All(Enumerable.Range(0, _partitions), p => Assert.Equal(["drop", "read", "rewrite", "confirm-sync", "checkpoint"], CallsFromDrop(p)));
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task A_recovery_that_begins_again_names_the_file_and_counts_the_time_of_both_attempts()
    {
        await CrashAsync(settled: Acknowledged);
        Change(file => file.WriteByte(1), at: SeekOrigin.End);
        var time = new FakeTimeProvider();
        // Only the first attempt drops pages, once for each file.
        (_time, _files.Dropping) = (time, () => time.Advance(TimeSpan.FromMilliseconds(350)));

        await using var store = Open(_files, LogConfig.Default, threads: false);

        Assert.Equal(
            [
                "The last run did not end cleanly: replaying the journal over 2 logs.",
                $"The journal does not confirm the end of {SegmentsOf(1).Single()}. The recovery begins again, and writes everything after the last checkpoint anew.",
                "Recovered 2 logs with 18 journal records in 700 ms.",
            ],
            _lines.Where(line => !line.StartsWith("Replayed ", StringComparison.Ordinal)));
    }

    /// <summary>That is how a file looks after a failed flush.</summary>
    [Fact]
    public async Task Bytes_that_only_the_page_cache_has_right_are_written_again()
    {
        var expected = await CrashAsync();
        _files.WrongOnDisk = PositionOf(Settled, expected[0]) - 1;

        await AssertRecoveredAsync(expected);

        AssertAllWereWrittenAgain(expected);
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task A_last_page_of_zeros_stays()
    {
        var expected = await CrashAsync(settled: Acknowledged, endsWithZeros: true);

        await AssertRecoveredAsync(expected);

        Assert.Equal((0, 0), (_files.WrittenBytes, _files.Cuts));
    }

    /// <summary>The page in which the checkpoint ends was written again for later batches, and that write has failed.</summary>
    [Fact]
    public async Task A_first_page_that_only_the_page_cache_has_right_is_not_dropped()
    {
        var expected = await CrashAsync();
        _files.WrongOnDisk = PositionOf(Checkpointed, expected[0]) - 1;

        await AssertRecoveredAsync(expected);

        AssertAllWereWrittenAgain(expected);
        Assert.DoesNotContain(_files.Calls, call => call.Name == "drop");
    }

    [Fact]
    public async Task A_file_whose_last_byte_cannot_be_rewritten_is_cut_and_written_again()
    {
        var expected = await CrashAsync();
        _files.HasRoomToRewrite = false;

        await AssertRecoveredAsync(expected);

        AssertAllWereWrittenAgain(expected);
    }

    /// <summary>On XFS, a file that shares its blocks with a backup needs room even for a cut.</summary>
    [Fact]
    public async Task A_start_that_finds_no_room_for_a_cut_says_so_and_loses_nothing()
    {
        var expected = await CrashAsync();
        (_files.HasRoomToRewrite, _files.HasRoomToCut) = (false, false);

        var refusal = Assert.Throws<StorageFullException>(() => Open(_files, LogConfig.Default, threads: false));

        Assert.StartsWith($"There is no room in {_folder} to recover", refusal.Message, StringComparison.Ordinal);
        (_files.HasRoomToRewrite, _files.HasRoomToCut) = (true, true);
        await AssertRecoveredAsync(expected);
    }

    [Fact]
    public async Task A_recovery_that_begins_again_has_kept_no_salvage_of_its_first_attempt()
    {
        await CrashAsync(settled: Acknowledged);
        Change(file => file.Write([1, 2, 3]), at: SeekOrigin.End);
        File.WriteAllBytes(SegmentsOf(0).Single(), []);

        await using var store = Open(_files, LogConfig.Default, threads: false);

        // The second attempt would need room for a second copy.
        Assert.Equal(["cut", "salvage"], _files.Calls.Select(call => call.Name).Where(name => name is "cut" or "salvage"));
    }

    [Fact]
    public async Task A_copy_of_a_folder_has_no_open_file_left_from_an_attempt_that_was_given_up()
    {
        await CrashAsync();
        var copy = Directory.CreateDirectory(Path.Combine(_folder, "topics", "copy-1")).FullName;
        Change(file => file.Write([1, 2, 3]), at: SeekOrigin.End);
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(SegmentsOf(1)[0])!), file => File.Copy(file, Path.Combine(copy, Path.GetFileName(file))));

        await Open(_files, LogConfig.Default, threads: false).DisposeAsync();

        Assert.Equal(0, _files.OpenLogs);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    [Trait("needs", "linux")]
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

        AssertAllWereCutAtTheCheckpoint(expected);
    }

    [Fact]
    public async Task Bytes_after_the_last_batch_of_the_journal_are_cut_off()
    {
        var expected = await CrashAsync(settled: Acknowledged);
        Change(file => file.WriteByte(1), at: SeekOrigin.End);

        await AssertRecoveredAsync(expected);

        AssertAllWereWrittenAgain(expected);
        Assert.Equal(0, _files.OpenLogs);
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

        AssertAllWereWrittenAgain(expected);
        // The cache may have the only readable copy of the page in which the checkpoint ends.
        Assert.DoesNotContain(_files.Calls, call => call.Name == "drop");
    }

    [Fact]
    public void Progress_does_not_fall_when_a_recovery_begins_again()
    {
        var progress = new RecoveryProgress(TimeProvider.System);

        var shown = Array.ConvertAll([0, 60, 0, 30, 80], done =>
        {
            progress.Report(done, 100);
            progress.Replayed(bytes: 10 * done, records: done);
            return (progress.Percent, progress.ReplayedBytes, progress.ReplayedRecords);
        });

        Assert.Equal([(0, 0, 0), (60, 600, 60), (60, 600, 60), (60, 600, 60), (80, 800, 80)], shown);
    }

    // Returns the batches of each log.
    private async Task<byte[][][]> CrashAsync(int settled = Settled, bool endsWithZeros = false)
    {
        Assert.SkipUnless(new DriveInfo(_folder).DriveType == DriveType.Fixed, "The temporary folder is on no disk, so it may have no direct reads.");
        await using var store = Open(OsFiles.Instance, LogConfig.Default, threads: false);
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, _partitions).Select(p => new TopicIdPartition(Topic, p))], LogConfig.Default);
        for (var i = 0; i < Acknowledged; i++)
        {
            foreach (var log in logs)
            {
                var fill = endsWithZeros && i == Acknowledged - 1 ? 0 : (log.Id.Partition * Acknowledged) + i;
                log.Append(TestBatches.Batch(1, valueBytes: ValueBytes + i, fill: (byte)fill), new LeaderEpoch(1));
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

    private void AssertAllWereWrittenAgain(byte[][][] expected)
    {
        AssertAllWereCutAtTheCheckpoint(expected);
        Assert.Equal(expected.Sum(log => log[Checkpointed..].Sum(batch => batch.Length)), _files.WrittenBytes);
    }

    // A cut anywhere else could zero bytes that a socket of the killed process still refers to.
    private void AssertAllWereCutAtTheCheckpoint(byte[][][] expected) =>
        Assert.Equal(expected.Select(log => PositionOf(Checkpointed, log)), _files.CutLengths);

    private IEnumerable<string> CallsFromDrop(int partition) =>
        _files.Calls.Where(call => call.Path == SegmentsOf(partition).Single() || call.Name == "checkpoint").Select(call => call.Name).SkipWhile(name => name != "drop").Distinct();

    private static long PositionOf(int batch, byte[][] log) => log[..batch].Sum(bytes => (long)bytes.Length);

    private static ReadOnlySpan<byte> Join(IEnumerable<byte[]> parts) => parts.Aggregate((byte[])[], (all, part) => [.. all, .. part]);

    private static byte[][] BatchesOf(IPartitionLog log) => [.. log.ReadAll(Offset.Zero).Select(batch => batch.Bytes)];

    private string[] SegmentsOf(int partition) => [.. Directory.GetFiles(Path.Combine(_folder, "topics", $"orders-{partition}"), "*.log").Order(StringComparer.Ordinal)];

    // The last log, so that the replay has confirmed another one before.
    private void Change(Action<FileStream> change, SeekOrigin at = SeekOrigin.Begin)
    {
        using var file = File.Open(SegmentsOf(_partitions - 1).Single(), FileMode.Open);
        file.Seek(0, at);
        change(file);
    }

    private LogStore Open(IFiles files, LogConfig config, bool threads) =>
        LogStore.Open(files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = threads }, _ => config, _time, _lines);

    /// <summary>Notes what is done to log files.</summary>
    private sealed class CountingFiles : ForwardedFiles
    {
        private int _writtenBytes, _openLogs;

        public bool HasDirectReads { get; set; } = true;

        /// <summary>The bytes of batches.</summary>
        public int WrittenBytes => _writtenBytes;

        /// <summary>The position in each file at which direct reads find another byte than the page cache has.</summary>
        public long WrongOnDisk { get; set; } = -1;

        /// <summary>False on a full file system that never overwrites in place.</summary>
        public bool HasRoomToRewrite { get; set; } = true;

        public bool HasRoomToCut { get; set; } = true;

        /// <summary>Called before pages of a file are dropped from the cache.</summary>
        public Action? Dropping { get; set; }

        public ConcurrentQueue<(string Name, string Path)> Calls { get; } = new();

        public ConcurrentQueue<long> CutLengths { get; } = new();

        public int Cuts => CutLengths.Count;

        public int OpenLogs => _openLogs;

        public override void Rename(string from, string to)
        {
            Calls.Enqueue((Path.GetFileName(to) == StoreCheckpoint.FileName ? "checkpoint" : Path.GetExtension(to).TrimStart('.'), to));
            base.Rename(from, to);
        }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                return file;
            }

            Interlocked.Increment(ref _openLogs);
            return new CountedFile(file, path, this);
        }

        private sealed class CountedFile(IFile file, string path, CountingFiles files) : ForwardedFile(file)
        {
            public override int? TryReadDirect(Span<byte> pages, long position)
            {
                files.Calls.Enqueue(("read", path));
                var read = files.HasDirectReads ? base.TryReadDirect(pages, position) : null;
                if (files.WrongOnDisk >= position && files.WrongOnDisk < position + read)
                {
                    pages[(int)(files.WrongOnDisk - position)] ^= 1;
                }

                return read;
            }

            public override void DropFromCache(long position, long length)
            {
                files.Calls.Enqueue(("drop", path));
                files.Dropping?.Invoke();
                base.DropFromCache(position, length);
            }

            public override void Flush()
            {
                files.Calls.Enqueue(("flush", path));
                base.Flush();
            }

            public override void ConfirmSync(string synced)
            {
                files.Calls.Enqueue(("confirm-sync", path));
                base.ConfirmSync(synced);
            }

            public override void Write(ReadOnlySpan<byte> source, long position)
            {
                Assert.Equal((1, Length - 1), (source.Length, position));
                files.Calls.Enqueue(("rewrite", path));
                base.Write(files.HasRoomToRewrite ? source : throw new StorageFullException($"No room in {path}."), position);
            }

            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                Interlocked.Add(ref files._writtenBytes, sources.Sum(source => source.Length));
                base.Write(sources, position);
            }

            public override void Truncate(long length)
            {
                files.Calls.Enqueue(("cut", path));
                files.CutLengths.Enqueue(length);
                base.Truncate(files.HasRoomToCut ? length : throw new StorageFullException($"No room in {path}."));
            }

            public override void Dispose()
            {
                Interlocked.Decrement(ref files._openLogs);
                base.Dispose();
            }
        }
    }
}
