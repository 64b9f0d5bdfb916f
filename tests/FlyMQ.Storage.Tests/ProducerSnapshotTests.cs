using FlyMQ.Records;
using FlyMQ.Files;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The files that tell how far idempotent producers had come. A process may end at any of their writes.</summary>
public sealed class ProducerSnapshotTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly ProducerSnapshotEntry Producer = new(7, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1));
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-snapshots-").FullName;
    private readonly InterruptedFiles _files = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_snapshot_stays_whole_when_the_process_ends_while_it_writes_another_for_the_same_offset()
    {
        var store = Open();
        var log = await FillAsync(store);
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        _files.WhenOpened(".snapshot", () =>
        {
            File.WriteAllBytes(PathOfSnapshot, File.ReadAllBytes(PathOfSnapshot)[..20]);
            throw new IOException("The process ends here.");
        });
        store.CheckpointOnce();
        await store.DisposeAsync();

        _files.WhenOpened("", () => { });
        await using var again = Open();
        var found = again.Find(Orders)!.RecoverProducers();
        Assert.Equal((new Offset(3), Producer), (found.Offset, Assert.Single(found.Snapshot)));
    }

    [Fact]
    public async Task A_truncation_deletes_snapshots_after_a_checkpoint_says_that_the_log_is_shorter()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        var wasThere = false;
        _files.WhenOpened("log-checkpoint.tmp", () => wasThere = File.Exists(PathOfSnapshot));
        await log.TruncateAsync(new Offset(1));
        Assert.True(wasThere);
        Assert.False(File.Exists(PathOfSnapshot));
        Assert.Empty(log.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task The_snapshot_at_the_base_of_a_segment_is_written_although_a_later_one_was_taken_meanwhile()
    {
        await using var store = Open();
        var batch = TestBatches.Batch(1, valueBytes: 1000);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 3 * batch.Length });
        for (var i = 0; i < 5; i++)
        {
            log.Append(batch, new LeaderEpoch(1));
            log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        }

        store.FlushOnce();
        store.CheckpointOnce();
        Assert.Equal([3, 5], Directory.GetFiles(Path.GetDirectoryName(PathOfSnapshot)!, "*.snapshot").Select(file => int.Parse(Path.GetFileNameWithoutExtension(file), null)).Order());
    }

    private string PathOfSnapshot => Path.Combine(_folder, "topics", "orders-0", "00000000000000000003.snapshot");

    /// <summary>Three records in a segment, and a snapshot behind them.</summary>
    private static async Task<IPartitionLog> FillAsync(LogStore store)
    {
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 3; i++)
        {
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        }

        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        store.FlushOnce();
        store.CheckpointOnce();
        return log;
    }

    private LogStore Open() => LogStore.Open(
        _files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
