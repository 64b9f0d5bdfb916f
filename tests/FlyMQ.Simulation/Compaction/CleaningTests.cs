using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.TestKit.Disks;
using static FlyMQ.Simulation.Compaction.CompactedLog;

namespace FlyMQ.Simulation.Compaction;

/// <summary>Single cases of one log.</summary>
public sealed class CleaningTests
{
    [Fact]
    public void A_record_above_the_high_watermark_replaces_no_committed_one()
    {
        var log = new CompactedLog { HighWatermark = new Offset(2) };
        log.Write("a=0", "a=1", "|", "a=2", "|", "z=0");

        Assert.Equal("a=1 a=2 z=0", log.Clean());
        log.Truncate(new Offset(2));
        Assert.Equal("a=1", log.Clean());
    }

    [Fact]
    public void A_record_of_an_open_or_aborted_transaction_replaces_no_committed_one()
    {
        var log = new CompactedLog { LastStableOffset = new Offset(1) };
        log.Write("a=1", "|");
        log.WriteAs(7, "a=2", "|", "b=2", "|", "c=2");
        Assert.Equal("a=1 a=2 b=2 c=2", log.Clean());

        log.WriteAs(7, "Abort", "|");
        log.Write("z=0");
        log.LastStableOffset = null;
        Assert.Equal("a=1 Abort z=0", log.Clean());
    }

    [Fact]
    public void A_transaction_without_a_marker_is_left_alone()
    {
        var log = new CompactedLog();
        log.Write("a=0", "a=1");
        log.WriteAs(7, "a=2", "|");
        log.Write("z=0");

        Assert.Equal("a=1 a=2 z=0", log.Clean());
        Assert.Equal((2, null), (log.Log.CleanUpTo.Value, log.Log.Cleaning!.Failure));
    }

    [Fact]
    public void A_marker_outlives_its_aborted_records_when_the_map_fills_within_a_segment()
    {
        var log = new CompactedLog(
            Eager with
            {
                Compaction = new() { MinDirtyRatio = 0, DeleteRetentionMs = 0 },
            },
            new() { KeyMapBytes = 72 }
        );
        log.WriteAs(7, "x=1", "|", "x=2");
        log.Write("a=1 b=1 c=1");
        log.WriteAs(7, "x=3", "|", "x=4", "Abort", "x=5", "Commit");
        log.Write("d=1", "|", "z=0");
        List<string> passes = [];

        log.Store.CheckpointOnce();
        while (log.Store.CleanOnce())
        {
            Assert.True(passes.Count < 10, "The cleaner never ends.");
            log.Store.CheckpointOnce();
            log.Restart();
            passes.Add($"{log.Text} ({log.Log.MarkersRemovedBelow})");
        }

        Assert.Equal("a=1 b=1 c=1 x=3 x=4 Abort x=5 Commit d=1 z=0 (0)", passes[0]);
        Assert.Equal("a=1 b=1 c=1 Abort x=5 Commit d=1 z=0 (0)", passes[1]);
        Assert.Equal("a=1 b=1 c=1 x=5 d=1 z=0 (10)", passes[^1]);
    }

    [Fact]
    public void A_key_with_the_bytes_of_a_markers_key_replaces_no_marker()
    {
        var log = new CompactedLog();
        log.Write("\0\0\0\u0001=1");
        log.WriteAs(7, "a=1", "Commit", "b=1", "Abort");
        log.Write("\0\0\0\0=2", "|", "z=0");

        Assert.Equal("\0\0\0\u0001=1 a=1 Commit Abort \0\0\0\0=2 z=0", log.Clean());
    }

    [Fact]
    public void A_tombstone_of_a_quiet_log_goes_a_retention_after_its_first_cleaning()
    {
        var log = new CompactedLog(Eager with { Compaction = new() });
        var writtenMs = log.NowMs;
        log.Write("a=1", "a", "|", "z=0");

        Assert.Equal("a z=0", log.Clean(afterMs: 30 * DayMs));
        var batch = Entry.HeadersOf(log.Log).Single(header => header.HasDeleteHorizon);
        Assert.Equal(
            (log.NowMs + DayMs, writtenMs),
            (batch.BaseTimestamp, Entry.Of(Entry.BatchesOf(log.Log))[0].TimestampMs)
        );
        Assert.Equal(writtenMs, log.Log.Locate(new Offset(1), mayReadFiles: true)!.TimestampMs);
        log.Restart();
        Assert.Equal("a z=0", log.Clean(afterMs: DayMs - 1));
        Assert.Equal("z=0", log.Clean(afterMs: 1));
    }

    [Fact]
    public void A_tombstone_stays_while_it_is_the_last_record()
    {
        var log = new CompactedLog(Eager with { Compaction = new() { MaxLagMs = 1 } });
        log.Write("a=1 b=1", "a b");

        Assert.Equal("a b", log.Clean(afterMs: 1));
        Assert.Equal("b", log.Clean(afterMs: 2 * DayMs));
        log.Write("c=1");
        Assert.Equal("c=1", log.Clean(afterMs: 1));
    }

    [Fact]
    public void A_log_is_cleaned_when_enough_of_it_is_dirty()
    {
        var log = new CompactedLog(Eager with { Compaction = new() });
        log.Write("a=1", "b=1", "c=1", "|", "a=2");
        log.Clean();
        log.Write("|", "b=2");

        Assert.Equal(("a=1 b=1 c=1 a=2 b=2", 0.25), (log.Clean(), log.Log.Cleaning!.DirtyRatio));
        log.Write("c=2", "|", "z=0");
        var bytes = log.Log.SizeInBytes;
        Assert.Equal("a=2 b=2 c=2 z=0", log.Clean());
        Assert.Equal(
            new CleaningFigures
            {
                BytesRemoved = bytes - log.Log.SizeInBytes,
                Passes = 2,
                LastPassEndMs = log.NowMs,
            },
            log.Log.Cleaning
        );
    }

    [Fact]
    public void Young_records_wait_for_the_least_lag()
    {
        var log = new CompactedLog(Eager with { Compaction = new() { MinLagMs = 1000 } });
        log.Write("a=1", "a=2", "|", "z=0");

        Assert.Equal("a=1 a=2 z=0", log.Clean(afterMs: 999));
        Assert.Equal("a=2 z=0", log.Clean(afterMs: 1));
    }

    [Fact]
    public void The_greatest_lag_closes_and_cleans_the_last_segment_of_a_quiet_log()
    {
        var log = new CompactedLog(
            Eager with
            {
                Compaction = new() { MinDirtyRatio = 1, MaxLagMs = 1000 },
            }
        );
        log.Write("a=1", "b=1", "|", "a=2");
        Assert.Equal("a=1 b=1 a=2", log.Clean(afterMs: 999));

        Assert.Equal("b=1 a=2", log.Clean(afterMs: 1));
        log.Restart();
        log.Write("c=1");
        Assert.Equal("b=1 a=2 c=1", log.Text);
    }

    [Fact]
    public void A_small_map_takes_more_passes_whatever_the_ratio_is_afterwards()
    {
        var log = new CompactedLog(Eager with { Compaction = new() { MinDirtyRatio = 1 } }, new() { KeyMapBytes = 72 });
        log.Write("a=1 b=1 c=1", "|", "a=2 b=2 c=2", "|", "a=3 b=3", "|", "z=0");

        Assert.Equal(("c=2 a=3 b=3 z=0", 4), (log.Clean(), log.Log.Cleaning!.Passes));
    }

    [Fact]
    public void Joining_segments_keeps_no_record_beyond_its_retention()
    {
        var log = new CompactedLog(Eager with { Delete = true, RetentionMs = 3 * DayMs, SegmentMs = DayMs });
        foreach (var key in "abcdefg")
        {
            log.Write("|", $"{key}=1");
            log.Clean(afterMs: DayMs);
            log.Log.HighWatermark = log.Log.EndOffset;
            log.Log.ApplyRetention();
        }

        Assert.Equal("e=1 f=1 g=1", log.Text);
    }

    [Fact]
    public void Records_without_a_key_stay()
    {
        var log = new CompactedLog();
        using var builder = new RecordBatchBuilder();
        log.Append(builder.Append(log.NowMs, null, "1"u8.ToArray()).Append(log.NowMs, null, "2"u8.ToArray()).Build());
        log.Write("=3", "=4", "|", "z=0");

        Assert.Equal("=1 =2 =4 z=0", log.Clean());
    }

    [Fact]
    public void A_damaged_batch_stops_the_cleaner_and_gets_no_new_checksum()
    {
        var log = new CompactedLog();
        log.Write("a=1 b=1", "a=2", "|", "z=0");
        log.Store.CheckpointOnce();
        const string Path = "/data/topics/orders-0/00000000000000000000.log";
        using (var file = log.Disk.Open(Path, FileOpenMode.Existing, default))
        {
            file.Write("c"u8, RecordBatchHeader.Size + 5);
        }

        var before = Entry.BatchesOf(log.Log);

        Assert.False(log.Store.CleanOnce());
        Assert.Equal($"{Path} is damaged at byte 0.", log.Log.Cleaning!.Failure);
        Assert.Equal(before, Entry.BatchesOf(log.Log));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_cleaned_segment_that_has_lost_its_last_batch_stops_the_log_until_it_is_back(bool isCheckpointed)
    {
        var log = new CompactedLog();
        log.Write("a=1", "a=2", "b=1", "|", "z=0");
        log.Store.CheckpointOnce();
        Assert.True(log.CleanOnce());
        if (isCheckpointed)
        {
            log.Store.CheckpointOnce();
        }

        const string Path = "/data/topics/orders-0/00000000000000000000.log";
        var whole = AtomicFile.Read(log.Disk, Path);
        var left = whole.Length - Entry.Batch("b=1", log.NowMs).Length;
        AtomicFile.Write(log.Disk, Path, whole.AsSpan(0, left));
        for (var start = 0; start < 2; start++)
        {
            log.Restart();
            Assert.StartsWith(
                $"{Path} is damaged: it ends at byte {left}, and {whole.Length} bytes of it were on disk.",
                log.Log.FenceReason
            );
            Assert.Equal(new Offset(3), log.Log.LostBelow);
            log.Store.CheckpointOnce();
        }

        AtomicFile.Write(log.Disk, Path, whole);
        log.Restart();
        Assert.Null(log.Log.FenceReason);
        Assert.Equal("a=2 b=1 z=0", log.Text);
    }

    [Theory]
    [InlineData(4, new long[] { 0, 1, 2, 3, 4 })]
    [InlineData(5, new long[] { 0, 2, 3, 4 })]
    public void A_producers_last_committed_batch_stays_while_a_cut_may_take_the_remembered_ones(
        long highWatermark,
        long[] batches
    )
    {
        var log = new CompactedLog { HighWatermark = new Offset(highWatermark) };
        log.Write("a=0");
        log.Append(Entry.Batch("a=1", log.NowMs, producer: 7, sequence: 0));
        log.Write("a=2", "|", "z=0");
        log.Append(Entry.Batch("b=1", log.NowMs, producer: 7, sequence: 1));
        log.Producers = [new(7, 0, 1, new Offset(4), 0, log.NowMs, -1, new Offset(-1))];

        Assert.Equal("a=2 z=0 b=1", log.Clean());
        Assert.Equal(batches, Entry.HeadersOf(log.Log).Select(header => header.BaseOffset.Value));
    }

    [Fact]
    public void A_full_disk_is_reported_and_the_cleaner_goes_on_when_there_is_room()
    {
        var log = new CompactedLog();
        log.Write("a=1", "a=2", "|", "z=0");
        log.Store.CheckpointOnce();
        log.Disk.Capacity = log.Disk.UsedBytes;

        Assert.False(log.Store.CleanOnce());
        Assert.NotNull(log.Log.Cleaning!.Failure);
        log.Disk.EndShortages();
        Assert.Equal(("a=2 z=0", null), (log.Clean(afterMs: 60_000), log.Log.Cleaning.Failure));
    }

    [Fact]
    public void A_disk_that_fills_just_before_the_commit_of_a_swap_does_not_stop_the_store()
    {
        var log = new CompactedLog();
        log.Write("a=1", "a=2", "|", "z=0");
        log.Store.CheckpointOnce();
        log.Disk.WhileWaiting = path =>
            log.Disk.Capacity = path.EndsWith("orders-0", StringComparison.Ordinal)
                ? log.Disk.UsedBytes
                : log.Disk.Capacity;

        Assert.True(log.CleanOnce());

        Assert.Equal(("a=2 z=0", null, true), (log.Text, log.Store.Failure, log.Disk.Capacity < long.MaxValue));
    }

    [Fact]
    public void An_unexpected_error_is_reported_and_the_cleaner_tries_again()
    {
        var log = new CompactedLog();
        log.Write("a=1", "a=2", "|", "z=0");
        log.Store.CheckpointOnce();
        log.Disk.WhileWaiting = _ => throw new InvalidOperationException("A mistake.");

        Assert.Equal((false, "A mistake."), (log.CleanOnce(), log.Log.Cleaning!.Failure));

        log.Disk.WhileWaiting = null;
        Assert.Equal(("a=2 z=0", null), (log.Clean(afterMs: 60_000), log.Log.Cleaning.Failure));
    }

    [Fact]
    public void After_a_cut_no_snapshot_shows_a_transaction_whose_marker_is_gone()
    {
        var open = new ProducerSnapshotEntry(7, 0, 0, new Offset(1), 0, 0, 0, CurrentTxnFirstOffset: new Offset(1));
        var log = new CompactedLog { Snapshot = [open] };
        log.Write("a=1");
        log.WriteAs(7, "x=1", "|", "Abort");
        log.Store.CheckpointOnce();
        log.Snapshot = [open with { CurrentTxnFirstOffset = new Offset(-1) }];
        log.Write("b=1", "|", "z=0");
        // The segments are not joined, so each keeps the snapshot at its base.
        log.Config = Eager with
        {
            SegmentBytes = 100,
            Compaction = new() { MinDirtyRatio = 0, DeleteRetentionMs = 0 },
        };
        log.Clean();
        Assert.Equal(3, log.Log.MarkersRemovedBelow.Value);

        log.Truncate(new Offset(3));

        Assert.Equal((0, 0), log.Log.RecoverProducers(known => (known.Offset.Value, known.Snapshot.Count)));
    }

    [Fact]
    public void A_cut_during_a_pass_voids_it()
    {
        var log = new CompactedLog();
        log.Write("a=1", "|", "a=2", "|", "z=0");
        log.Store.CheckpointOnce();
        log.Disk.WhileWaiting = path =>
        {
            if (path.EndsWith(".timeindex.cleaned", StringComparison.Ordinal) && log.Log.EndOffset.Value > 1)
            {
                log.Truncate(new Offset(1));
            }
        };

        Assert.False(log.Store.CleanOnce());
        log.Restart();
        Assert.Equal("a=1", log.Text);
    }

    [Fact]
    public void A_crash_at_any_write_of_two_passes_loses_nothing()
    {
        for (var (changes, hasCrashed) = (0, true); hasCrashed; changes++)
        {
            var log = new CompactedLog(
                Eager with
                {
                    SegmentBytes = 250,
                },
                new() { KeyMapBytes = 96 },
                new SimulatedDisk(new Random(changes))
            );
            log.Write("a=1", "b=1", "|", "a=2", "c=1", "|", "d=1", "e=1", "|", "b=2", "d=2", "|", "z=0");
            log.Store.CheckpointOnce();
            log.Disk.LosePowerAfter(changes);

            hasCrashed = Xunit.Record.Exception(() => log.CleanOnce() && log.CleanOnce()) is PowerLossException;
            log.Restart();

            Assert.Null(log.Log.FenceReason);
            Assert.Equal(log.Text.Split(' ').Length, log.Log.RecordCount);
            Assert.Equal("a=2 c=1 e=1 b=2 d=2 z=0", log.Clean());
            Assert.True(hasCrashed || changes > 40, $"Two passes have only {changes} changes.");
        }
    }

    [Fact]
    public void Records_are_counted_across_gaps()
    {
        var log = new CompactedLog();
        log.Write("a=1", "b=1", "a=2", "b=2", "a=3", "c=1", "|", "y=0", "z=0");
        log.Clean();
        var (cleaned, end) = (new Offset(6), log.Log.EndOffset);

        Assert.Equal(
            (5, 3, 0),
            (log.Log.RecordCount, log.Log.EstimateRemoved(Offset.Zero, end), log.Log.EstimateRemoved(cleaned, end))
        );
        Assert.Equal(0, log.Log.EstimateRemoved(new Offset(3), cleaned));
        Assert.Equal((3, 4), (log.Log.CountRecords(new Offset(1), cleaned), log.Log.CountRecords(new Offset(4), end)));
    }
}
