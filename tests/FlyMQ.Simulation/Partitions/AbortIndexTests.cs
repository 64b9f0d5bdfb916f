using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Simulation.Partitions;

/// <summary>Aborted transactions on disk, and the start of a log that has many.</summary>
public sealed class AbortIndexTests
{
    private readonly TransactionLog _log = new(seed: 1, segmentBytes: 300_000);

    [Fact]
    public async Task Memory_and_snapshots_do_not_grow_with_the_aborts()
    {
        await _log.StartAsync();

        _log.Write(markers: 12_000);
        await _log.StopAsync();
        await _log.StartAsync();

        Assert.InRange(_log.Partition.View.Aborted.Recent.Length, 0, AbortedTransactions.LeastOfWrite);
        Assert.All(_log.PathsOf(".snapshot"), path => Assert.InRange(BytesOf(path).Length, 1, 40_000));
        Assert.Equal(3, _log.Indexes.Length);
        _log.CheckReads();
    }

    [Fact]
    public async Task A_start_after_a_kill_reads_each_byte_of_the_segments_once()
    {
        await _log.StartAsync();
        _log.Write(markers: 500, abortedShare: 0.6);
        _log.Write(markers: 4000, abortedShare: 0);
        _log.Store.CheckpointOnce();
        _log.Disk.Kill();
        Array.ForEach(_log.PathsOf(".snapshot"), _log.Disk.Delete);
        _log.Disk.BytesRead.Clear();

        await _log.StartAsync();

        var read = _log.PathsOf(".log")
            .Select(path => (Bytes: _log.Disk.BytesRead[path], BytesOf(path).Length))
            .ToList();
        // A header that the end of a read divides is read again.
        Assert.All(read, segment =>
            Assert.InRange(segment.Bytes, segment.Length, segment.Length + (segment.Length / 100))
        );
        _log.CheckReads();
    }

    [Fact]
    public async Task A_read_from_the_tail_opens_no_file()
    {
        await _log.StartAsync();
        _log.Write(markers: 1000);
        _log.EndAll();
        _log.Store.SettleOnce();
        var tail = _log.Partition.Log.TailStartOffset;
        _log.Write(markers: 1000, settles: false);
        _log.Disk.Opened.Clear();

        Assert.NotEmpty(_log.Read(tail, maxBytes: 100_000).Aborted);

        Assert.Empty(_log.Disk.Opened);
    }

    [Fact]
    public async Task A_damaged_index_hands_out_no_records_and_the_next_start_builds_it_again()
    {
        await _log.StartAsync();
        _log.Write(markers: 1000);
        _log.Disk.Damage(_log.Indexes[0], position: 400);

        var read = _log.Read(Offset.Zero, maxBytes: 100_000);
        Assert.Equal((ErrorCode.KafkaStorageError, null), (read.Error, read.Records));
        Assert.Contains("a restart builds it again", _log.Partition.Log.FenceReason);

        await _log.StopAsync();
        await _log.StartAsync();
        _log.CheckReads();
    }

    [Fact]
    public async Task Indexes_go_with_their_records_also_in_an_idle_log()
    {
        await _log.StartAsync();
        _log.Write(markers: 7000);
        _log.EndAll();
        var indexes = _log.Indexes;

        await _log.DeleteBelowAsync(_log.Partition.View.EndOffset - 1500);
        _log.Store.SettleOnce();
        Assert.Equal(indexes[1..], _log.Indexes);
        _log.CheckReads();

        await _log.DeleteBelowAsync(_log.Partition.View.EndOffset);
        _log.Store.SettleOnce();
        Assert.Empty(_log.Indexes);
    }

    [Theory, InlineData(1), InlineData(2)]
    public async Task A_deleted_segment_that_outlives_the_next_one_stops_no_start_without_snapshots(int checkpoints)
    {
        var log = new TransactionLog(seed: 1, segmentBytes: 20_000);
        await log.StartAsync();
        log.Write(markers: 500);
        log.EndAll();
        var first = log.PathsOf(".log").Min()!;
        var bytes = AtomicFile.Read(log.Disk, first);
        await log.DeleteBelowAsync(log.Partition.View.EndOffset - 300);
        for (var i = 0; i < checkpoints; i++)
        {
            log.Store.CheckpointOnce();
        }

        log.Disk.Kill();
        Array.ForEach(log.PathsOf(".snapshot"), log.Disk.Delete);
        using (var file = ((IFiles)log.Disk).Open(first, FileOpenMode.CreateNew))
        {
            file.Write(bytes, 0);
        }

        await log.StartAsync();

        log.CheckRecords();
        Assert.DoesNotContain(first, log.PathsOf(".log"));
    }

    /// <summary>Release 6035b765 reads only version 1. It would overlook the indexes, and hand out aborted records.</summary>
    [Fact]
    public async Task Only_a_snapshot_that_names_an_index_has_a_new_version()
    {
        List<short> versions = [];
        foreach (var markers in (int[])[100, 1000])
        {
            await _log.StartAsync();
            _log.Write(markers);
            await _log.StopAsync();
            versions.Add(BinaryPrimitives.ReadInt16BigEndian(BytesOf(_log.PathsOf(".snapshot").Max()!)));
        }

        Assert.Equal([1, 2], versions);
    }

    [Fact]
    [Trait("scaled", "simulation")]
    public Task Readers_get_the_right_transactions_after_crashes_cuts_deletions_and_lost_files() =>
        Seeds.RunAsync(TestSize.Of(2, 100), (seed, story) => RunAsync(seed, story).GetAwaiter().GetResult());

    [Fact]
    [Trait("scaled", "simulation")]
    public Task Readers_get_the_committed_records_beside_compaction_retention_and_lost_files() =>
        Seeds.RunAsync(TestSize.Of(1, 70), (seed, story) => CompactAsync(seed, story).GetAwaiter().GetResult());

    private static async Task CompactAsync(int seed, List<string> story)
    {
        var log = new TransactionLog(seed, segmentBytes: seed % 2 == 0 ? 20_000 : 150_000);
        var compaction = new CompactionConfig { MinDirtyRatio = 0, DeleteRetentionMs = 0 };
        await log.StartAsync();
        for (var round = 0; round < 12; round++)
        {
            log.Write(markers: 500 * log.Random.Next(1, 3), settles: log.Random.Next(3) > 0);
            log.Config = log.Config with { Compaction = log.Random.Next(4) > 0 ? compaction : null };
            for (var steps = log.Random.Next(1, 5); steps > 0; steps--)
            {
                var (step, view) = (log.Random.Next(9), log.Partition.View);
                story.Add($"Step {step} at {view}, with {string.Join(' ', log.Indexes)}.");
                switch (step)
                {
                    case 0:
                        await log.DeleteBelowAsync(new Offset(log.Random.NextInt64(view.EndOffset.Value)));
                        break;
                    case 1:
                        log.Config = log.Config with { RetentionBytes = log.Random.Next(400_000) };
                        log.Partition.Log.ApplyRetention();
                        break;
                    case 2 or 3:
                        await RestartAsync(log);
                        break;
                    case 4:
                        log.Store.CleanOnce();
                        break;
                    default:
                        log.Store.CheckpointOnce();
                        log.Store.CleanOnce();
                        break;
                }
            }

            log.CheckRecords();
        }
    }

    private static async Task RunAsync(int seed, List<string> story)
    {
        var log = new TransactionLog(seed, segmentBytes: seed % 2 == 0 ? 20_000 : 400_000);
        List<Offset> calm = [];
        await log.StartAsync();
        for (var round = 0; round < 10; round++)
        {
            log.Write(markers: 500 * log.Random.Next(1, 4), settles: log.Random.Next(3) > 0);
            var (step, view) = (log.Random.Next(8), log.Partition.View);
            story.Add($"Step {step} at {view.EndOffset}, with {string.Join(' ', log.Indexes)}.");
            switch (step)
            {
                case 0 or 1:
                    log.EndAll();
                    calm.Add(log.Partition.View.EndOffset);
                    log.Store.CheckpointOnce();
                    break;
                case 2 when calm.FindLastIndex(end => end >= view.LogStartOffset) is var last and >= 0:
                    await log.CutAsync(calm[last]);
                    break;
                case 3 when calm.Count > 0:
                    await log.DeleteBelowAsync(calm[log.Random.Next(calm.Count)]);
                    break;
                default:
                    await RestartAsync(log);
                    break;
            }

            log.CheckReads();
        }
    }

    private static async Task RestartAsync(TransactionLog log)
    {
        var stop = log.Random.Next(3);
        await (stop == 0 ? log.StopAsync() : Task.CompletedTask);
        (stop == 1 ? log.Disk.Kill : (Action)log.Disk.LosePower)();
        if (
            log.PathsOf(log.Random.Next(2) == 0 ? ".abortindex" : ".snapshot") is [_, ..] paths
            && log.Random.Next(2) == 0
        )
        {
            log.Disk.Delete(paths[log.Random.Next(paths.Length)]);
        }

        await log.StartAsync();
    }

    private byte[] BytesOf(string path) => AtomicFile.Read(_log.Disk, path);
}
