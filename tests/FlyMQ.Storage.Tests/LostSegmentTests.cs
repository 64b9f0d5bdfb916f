using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The file system has lost an older segment of a log, while newer ones are there.</summary>
public sealed class LostSegmentTests : IDisposable
{
    private const int Batches = 30;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 1000, RetentionMs = -1 };
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-lost-").FullName;

    private string[] Segments => [.. Directory.GetFiles(Path.Combine(_folder, "topics", "orders-0"), "*.log").Order(StringComparer.Ordinal)];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(0, true), InlineData(0, false), InlineData(2, true), InlineData(2, false)]
    public async Task Readers_of_a_lost_segment_get_an_error_until_its_file_is_back(int lost, bool clean)
    {
        var store = await FillAsync();
        var written = store.Find(Orders)!.ReadAll(Offset.Zero).Select(batch => batch.Bytes).ToList();
        if (clean)
        {
            await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }

        await store.DisposeAsync();
        var (path, first, next) = (Segments[lost], BaseOf(Segments[lost]), BaseOf(Segments[lost + 1]));
        var content = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        File.Delete(path);
        for (var start = 0; start < 3; start++)
        {
            store = Open();
            var log = store.Find(Orders)!;
            Assert.Equal($"{path} is missing. It had the offsets {first} to {next - 1}. Bring back what is missing and restart, or delete the records before offset {next}.", log.FenceReason);
            Assert.Equal(LogFault.Fenced, log.Append(TestBatches.Batch(1), Epoch).Fault);
            Assert.Equal((0, Batches), (log.StartOffset.Value, log.EndOffset.Value));
            for (var offset = 0; offset < Batches; offset++)
            {
                var read = log.Read(new Offset(offset), log.EndOffset, maxBytes: 1, atLeastOneBatch: true);
                var isLost = offset >= first && offset < next;
                Assert.Equal((isLost ? LogFault.Fenced : LogFault.None, isLost ? offset : offset + 1), (read.Fault, read.NextOffset.Value));
                read.Records?.Dispose();
            }

            Assert.Equal(written[(int)next..], log.ReadAll(new Offset(next)).Select(batch => batch.Bytes));
            store.CheckpointOnce();
            await (clean ? store.CloseCleanlyAsync(TestContext.Current.CancellationToken) : ValueTask.CompletedTask);
            Assert.Null(store.Failure);
            await store.DisposeAsync();
        }

        await File.WriteAllBytesAsync(path, content, TestContext.Current.CancellationToken);
        store = Open();
        Assert.Null(store.Find(Orders)!.FenceReason);
        Assert.Equal(written, store.Find(Orders)!.ReadAll(Offset.Zero).Select(batch => batch.Bytes));
        await store.DisposeAsync();
    }

    [Theory, InlineData(0), InlineData(2)]
    public async Task A_log_that_gives_up_a_lost_segment_takes_records_again_also_after_a_crash(int lost)
    {
        var store = await FillAsync();
        var written = store.Find(Orders)!.ReadAll(Offset.Zero).Select(batch => batch.Bytes).ToList();
        await store.DisposeAsync();
        var next = new Offset(BaseOf(Segments[lost + 1]));
        File.Delete(Segments[lost]);

        store = Open();
        var log = store.Find(Orders)!;
        Assert.Equal(next, log.LostBelow);
        await log.GiveUpLostAsync(next);
        for (var start = 0; start < 2; start++)
        {
            Assert.Equal((null, next, next.Value), (log.FenceReason, log.StartOffset, BaseOf(Segments[0])));
            Assert.Equal(written[(int)next.Value..], log.ReadAll(next).Select(batch => batch.Bytes).Take(Batches - (int)next.Value));
            Assert.Equal((next, Batches - next.Value + start), (log.RecoverProducers().Batches.First().BaseOffset, log.RecordCount));
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1), Epoch).Fault);
            store.FlushOnce();
            await store.DisposeAsync();
            store = Open();
            log = store.Find(Orders)!;
        }

        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_log_with_another_fault_stays_fenced()
    {
        await (await FillAsync()).DisposeAsync();
        File.Delete(Segments[0]);
        await using var store = Open();
        var log = store.Find(Orders)!;
        log.Fence("A write failed.");
        Assert.Null(log.LostBelow);
        await Assert.ThrowsAsync<IOException>(async () => await log.GiveUpLostAsync(log.EndOffset));
        Assert.Equal(LogFault.Fenced, log.Append(TestBatches.Batch(1), Epoch).Fault);
    }

    /// <summary>The process ends between the deletion of old segments and the next checkpoint.</summary>
    [Fact]
    public async Task Segments_that_were_deleted_are_not_missed()
    {
        var store = await FillAsync();
        var (log, before) = (store.Find(Orders)!, Segments.Length);
        log.Listener = new PartitionWithoutProducers(log);
        log.HighWatermark = log.EndOffset;
        await log.AdvanceStartOffsetAsync(new Offset(Batches / 2));
        Assert.True(log.ApplyRetention() > 0);
        Assert.InRange(Segments.Length, 2, before - 2);
        await store.DisposeAsync();
        store = Open();
        log = store.Find(Orders)!;
        Assert.Null(log.FenceReason);
        Assert.Equal(Batches / 2, log.ReadAll(log.StartOffset).Count);
        await store.DisposeAsync();
    }

    private static long BaseOf(string path) => long.Parse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture);

    private async Task<LogStore> FillAsync()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", Config);
        for (var i = 0; i < Batches; i++)
        {
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, valueBytes: 200, fill: (byte)i), Epoch).Fault);
        }

        store.FlushOnce();
        store.CheckpointOnce();
        return store;
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => Config, TimeProvider.System, NullLogger.Instance);
}
