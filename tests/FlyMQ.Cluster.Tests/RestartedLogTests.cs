using System.Buffers;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cluster.Tests;

/// <summary>
/// A log is emptied, begins at its leader's start or is cut, and the process ends at each write in turn.
/// </summary>
public class RestartedLogTests
{
    private static readonly TopicIdPartition Orders = SimulatedCluster.IdOf(0);
    private static readonly TopicIdPartition Neighbour = SimulatedCluster.IdOf(1);
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 200, RetentionMs = -1 };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_that_skips_is_empty_at_0_or_at_its_new_start_and_keeps_what_is_flushed_then(bool losesPower) =>
        CrashAtEachWrite(
            losesPower,
            recordsBefore: 0,
            ["from 0:", "from 50:", "from 50: 50=new"],
            store => store.Find(Orders)!.SkipToAsync(new Offset(50)).Done(),
            store => Append(store, Orders, "new"),
            store => store.CheckpointOnce()
        );

    [Fact]
    public void A_log_that_cannot_skip_on_a_full_disk_skips_when_there_is_room_again()
    {
        var disk = new SimulatedDisk(new Random(1));
        var log = Prepare(disk, records: 0).Find(Orders)!;
        disk.Capacity = disk.UsedBytes;

        Assert.Throws<IOException>(() => log.SkipToAsync(new Offset(50)).Done());
        disk.Capacity = long.MaxValue;
        log.SkipToAsync(new Offset(50)).Done();

        Assert.Equal((null, 50), (log.FenceReason, log.EndOffset.Value));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_discarded_log_is_whole_or_gone_and_none_of_its_records_reaches_its_successor(bool losesPower) =>
        CrashAtEachWrite(
            losesPower,
            recordsBefore: 4,
            ["from 0: 0=old 1=old 2=old 3=old", "gone", "from 0:", "from 0: 0=new"],
            store => store.DiscardAsync([Orders]).Done(),
            store => store.CreateAsync("orders", [Orders], Config).Done(),
            store => Append(store, Orders, "new"),
            store => store.CheckpointOnce()
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_that_is_cut_across_segments_is_whole_or_cut_and_keeps_what_is_flushed_then(bool losesPower) =>
        CrashAtEachWrite(
            losesPower,
            recordsBefore: 4,
            ["from 0: 0=old 1=old 2=old 3=old", "from 0: 0=old", "from 0: 0=old 1=new"],
            store => store.Find(Orders)!.TruncateAsync(new Offset(1)).Done(),
            store => Append(store, Orders, "new"),
            store => store.CheckpointOnce()
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_that_was_gone_after_a_broken_discard_is_created_empty(bool losesPower)
    {
        for (var writes = 0; ; writes++)
        {
            var disk = new SimulatedDisk(new Random(writes));
            var store = Prepare(disk, records: 4);
            if (Run(disk, writes, losesPower, [_ => store.DiscardAsync([Orders]).Done()], store) == 1)
            {
                return;
            }

            store = Open(disk);
            if (store.Find(Orders) is null)
            {
                store.CreateAsync("orders", [Orders], Config).Done();
                Append(store, Orders, "new");
                disk.LosePower();
                Assert.Equal("from 0: 0=new", ContentOf(Open(disk), Orders));
            }
        }
    }

    /// <param name="states">The log before the steps, and after each but the last, which changes nothing.</param>
    private static void CrashAtEachWrite(
        bool losesPower,
        int recordsBefore,
        string[] states,
        params Action<LogStore>[] steps
    )
    {
        HashSet<string> found = [];
        for (int writes = 0, done = 0; done < steps.Length; writes++)
        {
            // What a power loss keeps is a matter of chance.
            for (var seed = 0; seed < (losesPower ? 3 : 1); seed++)
            {
                var disk = new SimulatedDisk(new Random((3 * writes) + seed));
                done = Run(disk, writes, losesPower, steps, Prepare(disk, recordsBefore));
                var store = Open(disk);
                var content = ContentOf(store, Orders);
                Assert.Contains(content, states.Skip(Math.Min(done, states.Length - 1)).Take(2));
                Assert.Equal("from 0: 0=kept 1=kept", ContentOf(store, Neighbour));
                found.Add(content);
            }
        }

        Assert.Equal(states.Order(), found.Order());
    }

    /// <returns>The number of steps that have ended before the crash.</returns>
    private static int Run(SimulatedDisk disk, int writes, bool losesPower, Action<LogStore>[] steps, LogStore store)
    {
        var done = 0;
        disk.LosePowerAfter(writes);
        try
        {
            for (; done < steps.Length && !disk.IsOff; done += disk.IsOff ? 0 : 1)
            {
                steps[done](store);
            }
        }
        catch (Exception e) when (e is PowerLossException or IOException)
        {
            Assert.True(disk.IsOff, e.ToString());
        }

        (losesPower ? disk.LosePower : (Action)disk.Kill)();
        return done;
    }

    // Some records are in segments, and the last ones in the journal alone.
    private static LogStore Prepare(SimulatedDisk disk, int records)
    {
        var store = Open(disk);
        store.CreateAsync("orders", [Orders, Neighbour], Config).Done();
        Append(store, Neighbour, "kept");
        for (var i = 0; i < records; i++)
        {
            if (i == records - 1)
            {
                store.CheckpointOnce();
            }

            Append(store, Orders, "old");
        }

        Append(store, Neighbour, "kept");
        return store;
    }

    private static LogStore Open(SimulatedDisk disk)
    {
        var options = new LogStoreOptions
        {
            DataDir = "/data",
            NewSecret = disk.NewSecret,
            Threads = false,
            MinFreeBytes = 0,
            JournalFileBytes = 24 << 10,
            JournalBytes = 256 << 10,
            ChunkBytes = 8 << 10,
        };
        return LogStore.Open(disk, options, _ => Config, TimeProvider.System, NullLogger.Instance);
    }

    private static void Append(LogStore store, TopicIdPartition id, string value)
    {
        using var builder = new RecordBatchBuilder();
        var (log, batch) = (
            store.Find(id)!,
            builder.Append(1000, null, System.Text.Encoding.ASCII.GetBytes(value)).Build()
        );
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal(
            LogFault.None,
            log.Append(new ReadOnlySequence<byte>(batch), header, log.EndOffset, new LeaderEpoch(1)).Fault
        );
        store.FlushOnce();
    }

    private static string ContentOf(LogStore store, TopicIdPartition id)
    {
        if (store.Find(id) is not { } log)
        {
            return "gone";
        }

        Assert.Null(log.FenceReason);
        List<string> content = [$"from {log.StartOffset}:"];
        for (var offset = log.StartOffset; offset < log.EndOffset; offset += 1)
        {
            var bytes = new ArrayBufferWriter<byte>();
            using (var records = log.Read(offset, log.EndOffset, 1, atLeastOneBatch: true).Records!)
            {
                records.CopyTo(bytes);
            }

            RecordBatchHeader.TryRead(bytes.WrittenSpan, out var header);
            using var opened = OpenedBatch.Open(bytes.WrittenMemory, header, int.MaxValue);
            foreach (var record in opened.Records)
            {
                content.Add($"{record.Offset}={System.Text.Encoding.ASCII.GetString(record.Value)}");
            }
        }

        return string.Join(' ', content);
    }
}
