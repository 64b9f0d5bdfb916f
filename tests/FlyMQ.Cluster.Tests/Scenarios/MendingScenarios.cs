using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>The bucket loses objects, or is no longer the cluster's own.</summary>
public sealed class MendingScenarios : Scenario
{
    private const int KeptBytes = 100_000;
    private const long Never = long.MaxValue / 2;

    private static readonly TieringOptions Quick = new()
    {
        MaxLagMs = 0,
        CatalogIntervalMs = 100,
        SweepIntervalMs = 1000,
        TrashMs = 0,
        RoundMs = 50,
        RetentionIntervalMs = 0,
        RetryMs = 20,
        RangeBytes = 300,
        BlockBytes = 1,
        RangesOfPage = 3,
    };

    private readonly List<ProduceRequest> _writes = [];

    private TierChecks Tiers => Cluster.Tiers!;

    private SimulatedBucket Bucket => Tiers.Bucket;

    private TierPointer Pointer => Tiers.PointerOf(Ledger)!;

    private Node Leader => Cluster.LeaderOf(Ledger);

    private TierLoss? Loss => TierLoss.In(Quorum.Image).SingleOrDefault();

    [Theory]
    [InlineData(".data")]
    [InlineData(".manifest")]
    [InlineData("")]
    public void No_replica_deletes_a_file_whose_records_the_bucket_lacks_and_they_are_uploaded_again(string suffix)
    {
        BeginTiered(KeptBytes, Quick with { SweepIntervalMs = Never, QuietCatalogMs = 500 });
        Bucket.Refuses = (_, verb, _) => verb == "PUT";
        Lose(Bucket.Objects.Keys.Where(key => key.EndsWith(suffix, StringComparison.Ordinal)));

        Cluster.SwitchTiering(isOn: true);
        World.Run(3000);

        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).Log.StartOffset));
        Bucket.Mend();
        AwaitFreed();
        GoOn();
    }

    [Fact]
    public void No_replica_deletes_a_file_once_the_bucket_has_a_strangers_catalog_though_the_controller_has_not_seen_it()
    {
        BeginTiered(KeptBytes, Quick with { SweepIntervalMs = Never });
        Quorum.HoldsProposalsOf.UnionWith([A.Id, B.Id, C.Id]);
        var key = Tiers.Keys.Of(new ObjectId(Quorum.Image.Version + 1000, Guid.AllBitsSet));
        Bucket.Objects[key] = [1];

        Cluster.SwitchTiering(isOn: true);
        World.Run(3000);

        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).Log.StartOffset));
        Bucket.Objects.Remove(key);
        Quorum.HoldsProposalsOf.Clear();
        AwaitFreed();
    }

    [Fact]
    public void A_repair_names_no_leftover_of_a_failed_upload_because_a_sweep_may_be_deleting_it()
    {
        BeginTiered(KeptBytes, Quick with { SweepIntervalMs = Never });
        var (range, partition) = (Tiers.RangesOf(Ledger)[0].Entry, SimulatedCluster.IdOf(0));
        var (data, manifest) = (
            Tiers.Keys.Of(partition, range.Base, range.Id, ObjectKind.Data),
            Needed(".manifest")[0]
        );
        var id = range.Id with { Random = Guid.AllBitsSet };
        var leftover = RangeObjects.Of(id, range.Base, Bucket.Objects[data], [], Quick.BlockBytes, 0);
        var leftoverKey = Tiers.Keys.Of(partition, range.Base, id, ObjectKind.Data);
        Bucket.Objects[leftoverKey] = leftover.Data.ToArray();
        Bucket.Objects[Tiers.Keys.Of(partition, range.Base, id, ObjectKind.Index)] = leftover.Index.ToArray();
        Lose([data, manifest]);

        Cluster.SwitchTiering(isOn: true);
        AwaitFreed();

        Assert.DoesNotContain(leftoverKey, Tiers.KeysOf(Ledger));
        GoOn();
    }

    [Theory]
    [InlineData(".manifest", false)]
    [InlineData(".manifest", true)]
    [InlineData(".page", false)]
    [InlineData(".page", true)]
    [InlineData(".index", false)]
    [InlineData(".index", true)]
    public void A_manifest_a_page_or_an_index_is_mended_from_the_objects_that_are_left(string suffix, bool isDamaged)
    {
        BeginTiered();
        Fence(A);
        Unfence(A);
        Write(10);
        AwaitFreed();
        var key = Needed(suffix)[0];
        var bytes = Bucket.Objects[key];
        Lose([key]);
        if (isDamaged)
        {
            Bucket.Objects[key] = [.. bytes[..^1], (byte)~bytes[^1]];
            Consume(Offset.Zero);
        }

        Until(() => !Tiers.KeysOf(Ledger).Contains(key) && Loss is null);

        // A new replica has the producers only from the manifest.
        var (next, retried) = (Leader == A ? B : A, _writes[^1]);
        Renew(next);
        Fence(Leader);
        Assert.Equal(EndOf(retried), EndOf(Commit(next, retried.Batch)));
        GoOn();
    }

    [Fact]
    public void A_follower_uploads_what_only_its_log_has()
    {
        BeginTiered(KeptBytes);
        Renew(B);
        Fence(A);
        Unfence(A);
        Assert.Equal((B, Ledger.End), (Leader, Of(B).Log.StartOffset));

        Lose(Needed(".data"));

        Until(() => Loss is not null);
        Until(() => Loss is null);
        GoOn();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Records_that_are_lost_in_the_middle_are_reported_and_can_be_given_up_alone(bool losesManifest)
    {
        BeginTiered();
        AwaitFreed();
        var lost = Tiers.RangesOf(Ledger)[2].Entry;
        // The checks know no gap.
        Tiers.ChecksObjects = false;
        Lose([Needed(".data")[2], .. losesManifest ? Needed(".manifest") : []]);

        Until(() => Loss?.Stage == LossStage.Unmended);

        Assert.Equal((lost.Base, lost.End, lost.End - lost.Base), (Loss!.Start, Loss.End, Loss.Offsets));
        var stopped = Consume(Offset.Zero);
        Assert.Equal((ErrorCode.KafkaStorageError, lost.Base), (stopped.Error, stopped.Position));
        Write(10);
        AwaitFreed();

        Assert.False(Quorum.Commit(GiveUp(Loss with { End = Loss.End - 1, Offsets = Loss.Offsets - 1 })).IsOk);
        Assert.True(Quorum.Commit(GiveUp(Loss)).IsOk);
        Until(() => Loss is null);

        Assert.Equal(
            Enumerable
                .Range(0, (int)Ledger.End.Value)
                .Where(offset => offset < lost.Base.Value || offset >= lost.End.Value),
            ReadOffsets()
        );

        ReportLosses GiveUp(TierLoss loss) => new(World.NewId(), [loss with { Stage = LossStage.GivenUp }]);
    }

    [Fact]
    public void A_damaged_block_costs_only_its_own_records()
    {
        BeginTiered(options: Quick with { RangeBytes = 5000 });
        AwaitFreed();
        var key = Needed(".data").MaxBy(each => Bucket.Objects[each].Length)!;
        var reader = new RecordBatchReader(Bucket.Objects[key]);
        Assert.True(reader.MoveNext());
        var firstBytes = reader.Header.SizeInBytes;
        Assert.True(reader.MoveNext());
        var second = reader.Header;
        Tiers.ChecksObjects = false;
        Bucket.Objects[key][firstBytes + 30] ^= 1;

        Consume(Offset.Zero);

        Until(() => Loss?.Stage == LossStage.Unmended);
        Assert.Equal((second.BaseOffset, second.NextOffset), (Loss!.Start, Loss.End));
    }

    [Fact]
    public void Objects_that_are_put_back_end_the_loss()
    {
        BeginTiered();
        AwaitFreed();
        var key = Needed(".data")[1];
        Lose([key]);
        Until(() => Loss?.Stage == LossStage.Unmended);

        Bucket.Objects[key] = Bucket.Lost[key];

        Until(() => Loss is null);
        GoOn();
    }

    [Fact]
    public void Cleaned_records_that_come_back_from_a_disk_are_cleaned_again()
    {
        _writes.Add(
            Begin(
                new ClusterSettings
                {
                    Tiering = Quick,
                    Compaction = new() { MinDirtyRatio = 0 },
                    Keys = 4,
                }
            )
        );
        Bucket.Holds = (_, verb, key) => verb == "LIST" && key.StartsWith(Tiers.Keys.Topics, StringComparison.Ordinal);
        Cluster.SwitchTiering(isOn: true, KeptBytes);
        Write(30);
        Until(() => Pointer.End == Ledger.End && Pointer.CleanedBelow >= Of(A).Log.ClosedBelow);
        World.Run(1000);
        var (cleanedBelow, key) = (Pointer.CleanedBelow, Needed(".data")[0]);
        Lose([key]);
        var calls = Bucket.Calls.Count;

        Bucket.Mend();

        Until(() => Pointer.CleanedBelow < cleanedBelow);
        Until(() => Pointer.CleanedBelow >= cleanedBelow && Loss is null);
        Assert.Contains(Bucket.Calls.Skip(calls), call => call.Verb == "PUT" && Path.GetExtension(call.Key) == ".data");
        GoOn();
    }

    /// <param name="suffixes">Of the objects that go with the list, among those that compaction has written for one range.</param>
    /// <param name="losesTombstones">The trash loses all that followed that range, so nothing shows which keys were deleted.</param>
    [Theory]
    [InlineData(".manifest", ".data", false)]
    [InlineData(".manifest", ".data .index", false)]
    [InlineData(".manifest", ".data .index", true)]
    [InlineData(".page", ".data .index", false)]
    [Trait("long", "tiering")]
    public void No_object_from_before_a_compaction_brings_a_deleted_key_back(
        string list,
        string suffixes,
        bool losesTombstones
    )
    {
        var uploads = BeginWithDeletedKeys();
        var (ranges, needed, listKey) = (Tiers.RangesOf(Ledger), Tiers.KeysOf(Ledger), Needed(list)[0]);
        var (kept, lost) = (RecordsOf(ranges), ranges[0].Entry);
        var latest = Ledger.Keys!.Latest.ToDictionary(record => record.Key);
        var stale = uploads.First(range => RecordsOf([range]).Exists(IsDeleted)).Entry;
        Assert.True(stale.End <= lost.End);
        Tiers.ChecksObjects = false;
        Lose(
            from key in Bucket.Objects.Keys
            where suffixes.Split(' ').Contains(Path.GetExtension(key))
            let isUpload = uploads.Exists(range => range.Entry.Id == Tiers.Keys.OwnerOrNull(key)?.Item2)
            where
                long.Parse(Path.GetFileName(key)[..20], null) < lost.End.Value
                    ? !isUpload
                    : losesTombstones && !needed.Contains(key)
            select key
        );
        Lose([listKey]);

        Until(() => !Tiers.KeysOf(Ledger).Contains(listKey) && Loss?.Stage != LossStage.Found);

        Assert.DoesNotContain(RecordsOf(Tiers.RangesOf(Ledger)), IsDeleted);
        var loss = Loss!;
        Assert.True(loss.Start <= stale.Base && stale.End <= loss.End);
        Assert.True(losesTombstones || loss.End <= lost.End);
        Assert.True(Quorum.Commit(new ReportLosses(World.NewId(), [loss with { Stage = LossStage.GivenUp }])).IsOk);
        Until(() => Loss is null);
        var left = RecordsOf(Tiers.RangesOf(Ledger));
        Assert.DoesNotContain(left, IsDeleted);
        Assert.Subset(
            left.ToHashSet(),
            kept.Where(r => r.Offset < loss.Start.Value || r.Offset >= loss.End.Value).ToHashSet()
        );

        bool IsDeleted(KeyedRecord record) => record.Value is not null && latest[record.Key].Value is null;
    }

    [Theory]
    [InlineData(".manifest")]
    [InlineData(".page")]
    public void A_compacted_partition_loses_no_record_with_a_list_of_its_ranges(string suffix)
    {
        BeginWithDeletedKeys();
        var (kept, key) = (RecordsOf(Tiers.RangesOf(Ledger)), Needed(suffix)[0]);

        Lose([key]);

        Until(() => !Tiers.KeysOf(Ledger).Contains(key) && Loss is null);
        Assert.Equal(kept, RecordsOf(Tiers.RangesOf(Ledger)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_copy_beside_its_quiet_original_writes_and_deletes_nothing(int kind)
    {
        BeginTiered(options: Quick with { SweepIntervalMs = Never, QuietCatalogMs = 1000 });
        AwaitFreed();
        World.Run(1500);

        var copy = new SimulatedCopy(Cluster, (CopyKind)kind);
        World.Run(6000);

        copy.Stop();
        Assert.True(copy.HasYielded);
        GoOn();
    }

    private static List<KeyedRecord> RecordsOf(List<StoredRange> ranges) =>
        [.. ranges.SelectMany(range => range.Batches()).SelectMany(batch => batch.Records)];

    /// <summary>Compacts the bucket until the tombstones are gone, and no disk has the records.</summary>
    /// <returns>The ranges as they were uploaded. The trash still has them.</returns>
    private List<StoredRange> BeginWithDeletedKeys()
    {
        Begin(
            new ClusterSettings
            {
                Tiering = Quick with { TrashMs = 3_600_000, RangeBytes = 400, RangesOfUpload = 4 },
                Compaction = new() { MinDirtyRatio = 0, DeleteRetentionMs = 200 },
                Keys = 20,
            }
        );
        var topic = ConfigResource.Topic(SimulatedCluster.TopicName);
        Cluster.Set(topic, "cleanup.policy", "delete");
        Cluster.SwitchTiering(isOn: true, 0);
        World.Run(200);
        for (var i = 0; i < 80; i++)
        {
            if (i == 79)
            {
                Array.ForEach(Cluster.Nodes, node => Of(node).Log.EndSegment());
            }

            Commit(A, Ledger.Make(producerId: 1000, epoch: 0, i, i, records: 1, acks: -1));
        }

        Until(() => Pointer.End == Ledger.End);
        var uploads = Tiers.RangesOf(Ledger);
        Cluster.Set(topic, "cleanup.policy", "compact");
        Until(() =>
            Pointer.CleanedBelow == Ledger.End - 1
            && RecordsOf(Tiers.RangesOf(Ledger)).SkipLast(1).All(record => record.Value is not null)
        );
        AwaitFreed();
        World.Run(500);
        return uploads;
    }

    private void BeginTiered(int localBytes = 0, TieringOptions? options = null)
    {
        _writes.Add(Begin(new ClusterSettings { Tiering = options ?? Quick }));
        Cluster.SwitchTiering(isOn: true, localBytes);
        Write(30);
        Until(() => Pointer.End == Ledger.End && Quorum.Image.Tiers!.Catalog?.Version >= Pointer.Revision);
        World.Run(300);
    }

    private void Write(int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            World.Run(2);
            _writes.Add(Commit(Leader));
        }
    }

    private string[] Needed(string suffix) =>
        [.. Tiers.KeysOf(Ledger).Where(key => key.EndsWith(suffix, StringComparison.Ordinal))];

    private void Lose(IEnumerable<string> keys) => keys.ToList().ForEach(Bucket.Lose);

    private void AwaitFreed() =>
        Until(() =>
            Pointer.End == Ledger.End
            && Cluster.Nodes.All(node =>
                Of(node).Log is { StartOffset.Value: > 0 } log && log.StartOffset >= log.ClosedBelow
            )
        );

    private void Renew(Node node)
    {
        node.Kill();
        Fence(node);
        node.Wipe();
        Restart(node);
        Unfence(node);
        Until(() => State.Isr.Length == 3);
    }

    private TierConsumer Consume(Offset from)
    {
        var consumer = new TierConsumer(Leader.Process, Of(Leader), Ledger);
        Leader.Process.Start(consumer.Run(from));
        Until(() => consumer.HasEnded);
        return consumer;
    }

    /// <summary>The offsets of all records that the leader gives. Their bytes have to be the ledger's.</summary>
    private List<int> ReadOffsets()
    {
        List<int> offsets = [];
        for (var next = Offset.Zero; next < Ledger.End; World.Run(20))
        {
            var read = Of(Leader).Read(new(next, 5000, true, ReadCommitted: true, LeaderEpoch.None, LeaderEpoch.None));
            Assert.Equal(ErrorCode.None, read.Error);
            using var records = read.Records;
            var bytes = new System.Buffers.ArrayBufferWriter<byte>();
            records?.CopyTo(bytes);
            for (var reader = new RecordBatchReader(bytes.WrittenMemory); reader.MoveNext(); )
            {
                next = Ledger.Show(Leader.Id, reader.Current, reader.Header.BaseOffset);
                offsets.Add((int)reader.Header.BaseOffset.Value);
            }
        }

        return offsets;
    }

    /// <summary>All replicas take acks=all, the bucket has every object, and the leader gives every record.</summary>
    private void GoOn()
    {
        Write(5);
        Finish(_writes);
        Until(() => Pointer.End == Ledger.End && Loss is null);
        Assert.Subset(Bucket.Objects.Keys.ToHashSet(), Tiers.KeysOf(Ledger).ToHashSet());
        var consumer = Consume(Offset.Zero);
        Assert.Equal((ErrorCode.None, Ledger.End), (consumer.Error, consumer.Position));
    }
}
