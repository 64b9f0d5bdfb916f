using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>What a start leaves of the journal in the page cache, on the machine's own file system.</summary>
public sealed class ReplayCacheTests : IDisposable
{
    private const int Batches = 80, BatchBytes = 300_000;

    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-replay-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("needs", "linux")]
    public async Task Replayed_records_leave_the_page_cache()
    {
        ThreadCounters.SkipUnlessCountedIn(_folder);
        await WriteAsync(SyncMode.Commit);

        await ReplayAsync(OsFiles.Instance);

        var before = ThreadCounters.BytesReadFromDisk;
        using var journal = OsFiles.Instance.Open(Path.Combine(_folder, "journal", Journal.JournalReader.NameOf(1)), FileOpenMode.Read);
        var bytes = journal.Read(new byte[Batches * BatchBytes], 0);
        Assert.InRange(ThreadCounters.BytesReadFromDisk - before, bytes / 2, long.MaxValue);
    }

    [Theory]
    [InlineData(SyncMode.Commit, true)]
    [InlineData(SyncMode.Interval, false)]
    [InlineData(SyncMode.None, false)]
    public async Task A_replay_drops_only_records_that_were_flushed_as_they_were_written(SyncMode sync, bool drops)
    {
        await WriteAsync(sync);
        var files = new NotingFiles();

        await ReplayAsync(files);

        Assert.Equal(drops, files.HasDropped);
    }

    // Without a clean stop.
    private async Task WriteAsync(SyncMode sync)
    {
        await using var store = Open(OsFiles.Instance, sync);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < Batches; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: (byte)i), new LeaderEpoch(1));
            store.FlushOnce();
        }
    }

    private async Task ReplayAsync(IFiles files)
    {
        await using var store = Open(files, SyncMode.Commit);
        Assert.Equal(Enumerable.Range(0, Batches).Select(i => (byte)i), store.Find(Orders)!.ReadAll(Offset.Zero).Select(batch => batch.Bytes[BatchBytes / 2]));
    }

    private LogStore Open(IFiles files, SyncMode sync) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Sync = sync, Threads = false }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class NotingFiles : ForwardedFiles
    {
        public bool HasDropped { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) => new NotingFile(base.Open(path, mode, hint), this);

        private sealed class NotingFile(IFile file, NotingFiles files) : ForwardedFile(file)
        {
            public override void DropFromCache(long position, long length) => files.HasDropped = true;
        }
    }
}
