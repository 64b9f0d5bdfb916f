using FlyMQ.Records;
using FlyMQ.Files;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>What a start after a crash has to read beside the journal. The page cache may have none of it.</summary>
public sealed class RecoveryWorkTests : IDisposable
{
    private static readonly Guid Topic = new("00000000-0000-4000-8000-00000000abcd");
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-recovery-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(LogStoreOptions.ManyLogFiles, false)]
    [InlineData(LogStoreOptions.ManyLogFiles, true)]
    [InlineData(16, false)]
    public async Task Many_logs_are_opened_and_indexed_at_once_and_have_all_their_records(int openLogFiles, bool meetsAtReads)
    {
        const int partitions = 200;
        await CrashAsync(partitions, checkpointed: 3, later: 2, valueBytes: 5000);

        var files = new MeetingFiles(meetsAtReads);
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder, OpenLogFiles = openLogFiles });
        Assert.True(files.HaveMet);
        for (var p = 0; p < partitions; p++)
        {
            Assert.Equal(
                Enumerable.Range(0, 5).Select(i => ((long)i, TimeOf(p, i))),
                store.Find(new TopicIdPartition(Topic, p))!.ReadAll(Offset.Zero).Select(batch => (batch.Header.BaseOffset.Value, batch.Header.MaxTimestamp)));
        }
    }

    [Fact]
    public async Task The_headers_of_large_batches_are_not_read_again_long_after_their_checkpoint()
    {
        await CrashAsync(partitions: 1, checkpointed: 200, later: 1, valueBytes: 64 << 10);

        var files = new CountingFiles();
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder, Threads = false });
        Assert.InRange(files.LogReads, 0, 10);
        Assert.Equal(TimeOf(0, 200), store.Find(new TopicIdPartition(Topic, 0))!.ReadAll(new Offset(200)).Single().Header.MaxTimestamp);
    }

    private static long TimeOf(int partition, int batch) => (1000L * partition) + batch;

    private static LogStore Open(IFiles files, LogStoreOptions options) => LogStore.Open(files, options with { MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    // The later batches are in the segments too, where the start has to cut them off.
    private async Task CrashAsync(int partitions, int checkpointed, int later, int valueBytes)
    {
        await using var store = Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false });
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(Topic, p))], LogConfig.Default);
        for (var i = 0; i < checkpointed + later; i++)
        {
            foreach (var log in logs)
            {
                log.Append(TestBatches.Batch(1, TimeOf(log.Id.Partition, i), valueBytes), new LeaderEpoch(1));
            }

            store.FlushOnce();
            store.SettleOnce();
            if (i == checkpointed - 1)
            {
                store.CheckpointOnce();
            }
        }
    }

    /// <summary>The first thread that opens a log file, or reads headers from one, waits for a second one.</summary>
    private sealed class MeetingFiles(bool meetsAtReads) : ForwardedFiles
    {
        private readonly TaskCompletionSource _second = new();
        private int _came;

        public bool HaveMet { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                return base.Open(path, mode, hint);
            }

            if (meetsAtReads)
            {
                return new ReadFile(base.Open(path, mode, hint), Meet);
            }

            Meet();
            return base.Open(path, mode, hint);
        }

        private void Meet()
        {
            switch (Interlocked.Increment(ref _came))
            {
                case 1:
                    HaveMet = _second.Task.Wait(TimeSpan.FromSeconds(20));
                    break;
                case 2:
                    _second.SetResult();
                    break;
                default:
                    break;
            }
        }
    }

    private sealed class CountingFiles : ForwardedFiles
    {
        public int LogReads { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            path.EndsWith(".log", StringComparison.Ordinal) ? new ReadFile(base.Open(path, mode, hint), () => LogReads++) : base.Open(path, mode, hint);
    }

    private sealed class ReadFile(IFile file, Action beforeRead) : ForwardedFile(file)
    {
        public override int Read(Span<byte> destination, long position)
        {
            beforeRead();
            return base.Read(destination, position);
        }
    }
}
