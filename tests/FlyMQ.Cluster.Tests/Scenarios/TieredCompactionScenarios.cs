using System.Buffers;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Single cases of a topic that is compacted in the bucket.</summary>
public sealed class TieredCompactionScenarios : Scenario
{
    private static readonly TieringOptions Quick = new()
    {
        MaxLagMs = 0,
        CatalogIntervalMs = 100,
        SweepIntervalMs = 1000,
        TrashMs = 500,
        RoundMs = 50,
        RetentionIntervalMs = 0,
        RetryMs = 20,
        RangeBytes = 400,
        BlockBytes = 150,
        RangesOfUpload = 4,
        RangesOfPage = 3,
    };

    private static readonly CompactionConfig Eager = new() { MinDirtyRatio = 0, DeleteRetentionMs = 200 };

    private int _made;

    private TierChecks Tiers => Cluster.Tiers!;

    private SimulatedBucket Bucket => Tiers.Bucket;

    private TierPointer Pointer => Tiers.PointerOf(Ledger)!;

    private List<KeyedRecord> Stored =>
        [.. Tiers.RangesOf(Ledger).SelectMany(range => range.Batches()).SelectMany(batch => batch.Records)];

    [Fact]
    public void A_fetch_of_an_offset_that_compaction_has_removed_from_the_end_of_a_range_gets_the_next_record()
    {
        BeginCompacted(keys: 30);
        Write(120);
        AwaitCleaned();

        Assert.Contains(Tiers.RangesOf(Ledger), range => range.Batches().Last().Header.NextOffset < range.Entry.End);
        var left = Stored;
        for (var offset = 0; offset < Ledger.End.Value; offset++)
        {
            Assert.Equal(left.Find(record => record.Offset >= offset), Fetch(offset)[0]);
        }
    }

    [Fact]
    public void Ranges_and_pages_are_joined_and_a_quiet_topic_is_left_alone()
    {
        BeginCompacted(keys: 3);
        for (var round = 0; round < 4; round++)
        {
            Configure("cleanup.policy", "delete");
            Write(60);
            Until(() => Pointer.End == Ledger.End && Tiers.RangesOf(Ledger).Exists(range => range.Page is not null));
            Configure("cleanup.policy", "compact");
            AwaitCleaned();
        }

        Assert.InRange(Tiers.RangesOf(Ledger).Count, 1, 3);
        // The last record is dirty, so its key may have another.
        Assert.Equal(
            Ledger.Keys!.Latest.Where(IsValue).OrderBy(record => record.Offset),
            Stored.Where(record => IsValue(record) && (record.Key != Stored[^1].Key || record == Stored[^1]))
        );
        Until(() => !Tiers.Garbage.Any());
        Bucket.Calls.Clear();
        World.Run(10_000);
        Assert.DoesNotContain(Bucket.Calls, call => call.Key.EndsWith(".data", StringComparison.Ordinal));
    }

    [Fact]
    public void No_replica_serves_its_records_below_the_cleaned_offset_and_their_files_go()
    {
        BeginCompacted(keys: 3);
        // Local retention waits for a slow disk.
        Array.ForEach(Cluster.Nodes, node => node.ExtraFlushMs = 1);
        Write(40);
        AwaitCleaned();

        var request = new PartitionReadRequest(new(20), 1000, true, false, LeaderEpoch.None, LeaderEpoch.None);
        Assert.All(Cluster.Nodes, node => Assert.InRange(Of(node).Log.StartOffset.Value, 0, 20));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Of(B).ReadAnyReplica(request).Error);
        Assert.False(Of(A).CanFollowerServe(B.Id, request.Offset));
        Assert.Equal(Stored.Find(record => record.Offset >= 20), Fetch(20)[0]);
        Assert.Equal(Ledger.End.Value - Stored.Count, Of(A).SkippedBetween(Offset.Zero, Ledger.End), tolerance: 1);

        Array.ForEach(Cluster.Nodes, node => node.ExtraFlushMs = 0);
        Until(() =>
            Array.TrueForAll(Cluster.Nodes, node => Of(node).Log is var log && log.StartOffset >= log.ClosedBelow)
        );
    }

    [Fact]
    public void A_reader_whose_object_is_replaced_and_swept_goes_on_with_the_new_one()
    {
        BeginCompacted(keys: 3, localBytes: 0);
        Configure("cleanup.policy", "delete");
        Write(40);
        Until(() => Pointer.End == Ledger.End && Of(A).Log.StartOffset.Value > 10);
        var old = Tiers.RangesOf(Ledger)[0].Entry;
        var key = Tiers.Keys.Of(SimulatedCluster.IdOf(0), old.Base, old.Id, ObjectKind.Data);
        // A call that waits is looked at every 50 ms, which tells the reader's from the cleaner's.
        long? heldAtMs = null;
        Bucket.Holds = (_, verb, asked) =>
            (verb, asked) == ("GET", key)
            && (World.NowMs - (heldAtMs ??= World.NowMs)) % 50 == 0
            && Bucket.Objects.ContainsKey(key);
        var consumer = new TierConsumer(A.Process, Of(A), Ledger);
        A.Process.Start(consumer.Run(Offset.Zero));
        Until(() => heldAtMs is not null);

        Configure("cleanup.policy", "compact");

        Until(() => consumer.HasEnded && !Bucket.Objects.ContainsKey(key));
        World.Run(200);
        Assert.Equal(1, A.Process.Tiering!.Tiers.Parts.Events.FailuresOf(TierWork.Download));
        Assert.Equal((ErrorCode.None, Ledger.End), (consumer.Error, consumer.Position));
    }

    [Fact]
    public void A_damaged_object_stops_the_cleaning_of_its_partition_and_is_named()
    {
        BeginCompacted(keys: 3);
        Configure("cleanup.policy", "delete");
        Write(40);
        Until(() => Pointer.End == Ledger.End);
        var (range, data, _) = Tiers.RangesOf(Ledger)[1];
        data[^1] ^= 1;

        Configure("cleanup.policy", "compact");

        Until(() => Of(A).Cleaning?.Failure is not null);
        Assert.Contains($"{range.Id.Random:N}.data is damaged", Of(A).Cleaning!.Failure, StringComparison.Ordinal);
        Assert.Equal(0, Pointer.Rewrites);
        data[^1] ^= 1;
        AwaitCleaned();
        Assert.Null(Of(A).Cleaning!.Failure);
    }

    [Fact]
    public void Without_uploads_the_replicas_compact_their_logs_and_keep_all_tombstones()
    {
        BeginCompacted(keys: 60);
        Write(30);
        AwaitCleaned();
        Configure("remote.log.copy.disable", "true");
        var stopped = Pointer;

        Write(80);
        Until(() => Array.TrueForAll(Cluster.Nodes, node => Of(node).Log.CleanUpTo.Value > 100));
        World.Run(8000);

        Assert.Equal(stopped, Pointer);
        List<KeyedRecord> local = [];
        for (var next = stopped.End.Value; next < Ledger.End.Value; next = local[^1].Offset + 1)
        {
            local.AddRange(Fetch(next));
        }

        Assert.InRange(local.Count, 1, 65);
        Assert.Contains(local, record => record is { Value: null, Offset: < 100 });
        Assert.Empty(Ledger.Keys!.Latest.Where(record => record.Offset >= stopped.End.Value).Except(local));
    }

    [Fact]
    public void A_pass_waits_for_the_least_lag_and_for_the_dirty_ratio()
    {
        BeginCompacted(keys: 200, Eager with { MinDirtyRatio = 0.5, MinLagMs = 5000, DeleteRetentionMs = 1_000_000 });
        Write(60);
        World.Run(2000);
        Assert.Equal((Ledger.End, Offset.Zero), (Pointer.End, Pointer.CleanedBelow));
        Until(() => Pointer.CleanedBelow > Offset.Zero);
        World.Run(6000);

        var cleaned = Pointer.CleanedBelow;
        Assert.InRange(Of(A).Cleaning!.DirtyRatio, 0, 0.49);
        Write(1);
        World.Run(7000);
        Assert.Equal(cleaned, Pointer.CleanedBelow);

        Write(60);
        Until(() => Pointer.CleanedBelow > cleaned);
    }

    [Fact]
    public void The_small_ranges_of_a_trickle_are_joined_whatever_the_dirty_ratio_is()
    {
        BeginCompacted(
            keys: 200,
            Eager with
            {
                MinDirtyRatio = 1,
            },
            options: Quick with
            {
                RangeBytes = 100_000,
                RangesOfPage = 6,
            }
        );
        Write(60);
        for (var record = 0; record < 40; record++)
        {
            Of(A).Log.EndSegment();
            Write(1);
            World.Run(1000);
            Assert.InRange(Tiers.RangesOf(Ledger).Count, 1, 10);
        }
    }

    private static bool IsValue(KeyedRecord record) => record.Value is not null;

    private void BeginCompacted(
        int keys,
        CompactionConfig? config = null,
        int localBytes = -1,
        TieringOptions? options = null
    )
    {
        Begin(
            new ClusterSettings
            {
                Tiering = options ?? Quick,
                Compaction = config ?? Eager,
                Keys = keys,
            }
        );
        Cluster.SwitchTiering(isOn: true, localBytes);
    }

    private void Configure(string key, string value)
    {
        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), key, value);
        World.Run(200);
    }

    // One producer, because each keeps the headers of its last batches.
    private void Write(int batches)
    {
        for (var i = 0; i < batches; i++, _made++)
        {
            Commit(A, Ledger.Make(producerId: 1000, epoch: 0, _made, _made, records: 1, acks: -1));
        }
    }

    /// <summary>Ends the leader's segment with one more record. Then waits until the due tombstones are gone too.</summary>
    private void AwaitCleaned()
    {
        Of(A).Log.EndSegment();
        Write(1);
        Until(() =>
            Pointer.End == Ledger.End && Pointer.CleanedBelow == Ledger.End - 1 && Stored.SkipLast(1).All(IsValue)
        );
        World.Run(500);
    }

    private List<KeyedRecord> Fetch(long offset)
    {
        var request = new PartitionReadRequest(new(offset), 1, true, true, LeaderEpoch.None, LeaderEpoch.None);
        PartitionRead read = default;
        Until(() => (read = Of(A).Read(request)) is not { IsLoading: true });
        Assert.Equal(ErrorCode.None, read.Error);
        using var records = read.Records!;
        var bytes = new ArrayBufferWriter<byte>();
        records.CopyTo(bytes);
        return TableCheck.CommittedIn(bytes.WrittenMemory, read.Aborted);
    }
}
