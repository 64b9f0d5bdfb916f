using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Single cases of tiered storage. Most have been faults of other brokers.</summary>
public sealed class TieringScenarios : Scenario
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
        RangeBytes = 300,
        BlockBytes = 150,
        RangesOfPage = 3,
    };

    private readonly List<ProduceRequest> _writes = [];

    private TierChecks Tiers => Cluster.Tiers!;

    private SimulatedBucket Bucket => Tiers.Bucket;

    private TierPointer Pointer => Tiers.PointerOf(Ledger)!;

    [Fact]
    public void Nothing_is_deleted_while_uploads_fail_and_their_leftovers_go()
    {
        BeginTiered();
        Bucket.Refuses = (_, verb, key) => verb == "PUT" && key.EndsWith(".manifest", StringComparison.Ordinal);
        Tiers.Retention = (_, config) => config with { RetentionBytes = 100_000 };
        Write(A, 20);
        World.Run(3000);

        Assert.Contains(Bucket.Calls, call =>
            call.Verb == "DELETE" && call.Key.EndsWith(".data", StringComparison.Ordinal)
        );
        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).Log.StartOffset));

        Bucket.Mend();
        AwaitTiered(A, B, C);
        Until(() => !Tiers.Garbage.Any());
        ReadAll(A);
    }

    [Fact]
    public void A_backlog_gets_through_a_bucket_that_takes_less_than_a_full_upload_between_two_fences()
    {
        BeginTiered();
        Bucket.Refuses = (_, _, key) => key.EndsWith(".data", StringComparison.Ordinal);
        Write(A, 200);
        Dictionary<string, int> waits = [];
        Bucket.Refuses = null;
        Bucket.Holds = (_, verb, key) =>
            verb == "PUT"
            && key.EndsWith(".data", StringComparison.Ordinal)
            && (waits[key] = waits.GetValueOrDefault(key) + 1) <= 4;

        AwaitTiered(A);

        ReadAll(A);
    }

    [Fact]
    public void Retention_by_size_counts_each_offset_once()
    {
        BeginTiered(localBytes: 100_000);
        Write(A, 30);
        Until(() => Pointer.End == Ledger.End);
        var all = Pointer.Bytes;

        Tiers.Retention = (_, config) => config with { RetentionBytes = all };
        World.Run(1000);
        Assert.Equal(Offset.Zero, Pointer.Start);

        Expire(config => config with { RetentionBytes = 1000 });
        Until(() => Pointer.Start > Offset.Zero);
        World.Run(1000);
        Assert.InRange(Tiers.BytesOf(Ledger), 1000, 1000 + Quick.RangeBytes);
        Assert.Equal(Tiers.BytesOf(Ledger), Pointer.Bytes);
        ReadAll(A);
    }

    [Fact]
    public void Retention_frees_all_that_leaders_with_different_segments_have_uploaded_and_the_partition_goes_on()
    {
        BeginTiered();
        foreach (var (leader, next) in ((Node, Node)[])[(A, B), (B, A), (A, B), (B, A)])
        {
            Of(next).Log.EndSegment();
            Write(leader, 7);
            Until(() => Pointer.End == Ledger.End && State.Isr.Length == 3);
            Fence(leader);
            Unfence(leader);
        }

        ReadAll(A);
        Expire(config => config with { RetentionMs = 0 });
        Until(() => Pointer.Start == Ledger.End && Bucket.Objects.Keys.Except(Tiers.History.Kept).Count() == 1);
        Assert.Equal((Ledger.End, 0), (Of(A).View.LogStartOffset, Pointer.Bytes));

        Tiers.Retention = (_, config) => config;
        Write(A, 10);
        AwaitTiered(A);
        ReadAll(A);
        Finish(_writes);
    }

    [Fact]
    public void The_start_does_not_go_back_when_the_leader_dies_just_after_retention()
    {
        BeginTiered();
        Write(A, 20);
        AwaitTiered(A, B, C);
        Expire(config => config with { RetentionBytes = 500 });
        Until(() => Of(A).View.LogStartOffset > Offset.Zero);
        var start = Of(A).View.LogStartOffset;
        Tiers.Retention = (_, config) => config;

        A.Kill();
        Fence(A);

        Assert.Equal((true, start), (Of(B).View.IsLeader, Of(B).View.LogStartOffset));
        ReadAll(B);
    }

    [Fact]
    public void A_deposed_leader_acknowledges_nothing_because_its_successor_has_raised_the_start()
    {
        // A is the controller too, and writes no catalog without images.
        BeginTiered(options: Quick with { RetentionWaitMs = 0 });
        Until(() => Pointer.End == Ledger.End);
        HoldFetchesOf(B, C);
        var lost = Send(A);
        Quorum.HoldsImagesOf.Add(A.Id);
        Fence(A);
        ReleaseFetchesOf(C);
        Write(B, 5);
        Expire(config => config with { RetentionMs = 0 });
        Until(() => Pointer.Start > EndOf(lost));

        Quorum.HoldsImagesOf.Clear();

        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(lost));
    }

    [Fact]
    public void A_replica_that_skips_without_the_producers_is_found_to_double_a_retry()
    {
        BeginTiered(localBytes: 100_000, fault: PlantedFault.ForgetsTieredProducers);
        Until(() => Pointer.End == Ledger.End);
        Renew(B);
        Fence(A);

        var found = Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Commit(B, _writes[0].Batch));

        Assert.StartsWith("Doubled: ", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Records_that_were_never_uploaded_expire_after_the_tiered_ones()
    {
        BeginTiered();
        Write(A, 10);
        AwaitTiered(A);
        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), "remote.log.copy.disable", "true");
        World.Run(100);
        var tieredEnd = Pointer.End;
        Write(A, 10);
        World.Run(1000);
        Assert.Equal(tieredEnd, Pointer.End);
        ReadAll(A);

        Expire(config => config with { RetentionMs = 0 });

        Until(() => Cluster.Nodes.All(node => Of(node).Log.StartOffset == Ledger.End));
        Assert.Equal((Ledger.End, tieredEnd), (Pointer.Start, Pointer.End));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void The_bucket_wins_after_an_unclean_election_below_the_tiered_end(int strayBatches)
    {
        BeginTiered(checksElectable: false);
        // The former leader alone has batches that nobody else ever sees.
        HoldFetchesOf(B, C);
        for (var i = 0; i < strayBatches; i++)
        {
            Write(A);
        }

        A.Kill();
        Fence(A);
        ReleaseFetchesOf(C);
        Write(B, 10);
        AwaitTiered(B);
        Fence(C);
        Fence(B);
        B.Kill();
        C.Kill();
        Restart(A);
        Unfence(A);
        Elect(unclean: true);

        Until(() => A.Process.Local.Open[0]?.View.IsLeader == true);
        Assert.Equal((Pointer.End, Pointer.End), (Of(A).Log.StartOffset, Of(A).Log.EndOffset));
        ReadAll(A);
        var retry = Commit(A, AsUnreplicated(_writes[^1].Batch));
        Assert.Equal(EndOf(_writes[^1]), EndOf(retry));
        _writes.Add(Write(A));
        ReleaseFetchesOf(B);
        Finish(_writes);
        ReadAll(Cluster.LeaderOf(Ledger));
    }

    [Fact]
    public void A_leader_that_pauses_in_its_upload_and_wakes_deposed_is_refused_and_its_objects_are_swept()
    {
        BeginTiered(options: Quick with { SweepIntervalMs = 4000 });
        Until(() => Pointer.End == Ledger.End);
        World.Run(200);
        Quorum.HoldsProposalsOf.Add(A.Id);
        var earlier = Quorum.Proposals.Count;
        Write(A, 3);
        Until(() => Quorum.Proposals.Skip(earlier).Any(p => p.Command is CommitTier));
        var proposal = Quorum.Proposals.Skip(earlier).First(p => p.Command is CommitTier);
        var link = ((CommitTier)proposal.Command).Changes.Single().Manifest!;
        Fence(A);

        Quorum.HoldsProposalsOf.Clear();

        Until(() => proposal.Result is not null);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, proposal.Result!.Items.Single().Error);
        Until(() => Pointer.End == Ledger.End && !Tiers.Garbage.Any());
        Assert.DoesNotContain(Bucket.Objects.Keys, key =>
            key.Contains($"{link.Id.Random:N}", StringComparison.Ordinal)
        );
        ReadAll(B);
    }

    [Fact]
    public void A_new_replica_copies_only_the_tail_and_knows_the_producers_of_the_rest_after_a_loss_of_power()
    {
        BeginTiered(localBytes: 100_000);
        Write(A, 20);
        Until(() => Pointer.End == Ledger.End);
        var tieredEnd = Pointer.End;
        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), "remote.log.copy.disable", "true");
        World.Run(100);
        var tiered = _writes[^1];
        Write(A, 2);

        Renew(B);
        B.LosePower();
        Restart(B);
        Unfence(B);
        Until(() => State.Isr.Length == 3);

        Assert.Equal((tieredEnd, Ledger.End), (Of(B).Log.StartOffset, Of(B).Log.EndOffset));
        Fence(A);
        Assert.Equal(EndOf(tiered), EndOf(Commit(B, tiered.Batch)));
        ReadAll(B);
        Finish(_writes);
    }

    [Fact]
    public void In_an_outage_producers_go_on_and_a_new_replica_copies_a_leader_that_has_all_records()
    {
        BeginTiered(localBytes: 100_000);
        Write(A, 10);
        Until(() => Pointer.End == Ledger.End);
        Bucket.Refuses = (_, _, _) => true;

        Write(A, 10);
        Renew(B);

        Assert.Equal((Offset.Zero, Ledger.End), (Of(B).Log.StartOffset, Of(B).Log.EndOffset));
        Finish(_writes);
    }

    [Fact]
    public void A_strangers_catalog_stops_uploads_and_deletions_until_it_is_gone()
    {
        BeginTiered();
        Write(A, 10);
        AwaitTiered(A);
        var stranger = new ObjectId(Quorum.Image.Version + 1000, Guid.AllBitsSet);
        Bucket.Objects[Tiers.Keys.Of(stranger)] = [1];
        Until(() => Quorum.Image.Tiers!.Stranger == stranger);
        World.Run(500);
        var (pointer, calls) = (Pointer, Bucket.Calls.Count);

        Expire(config => config with { RetentionMs = 0 });
        Write(A, 10);
        World.Run(3000);

        Assert.Equal(pointer, Pointer);
        Assert.DoesNotContain(Bucket.Calls.Skip(calls), call => call.Verb is "PUT" or "DELETE");
        ReadAll(A);

        Tiers.Retention = (_, config) => config;
        Bucket.Objects.Remove(Tiers.Keys.Of(stranger));
        AwaitTiered(A);
    }

    [Fact]
    public void A_deleted_topic_keeps_its_objects_through_sweeps_and_loses_them_only_after_a_catalog_without_it()
    {
        BeginTiered(options: Quick with { TrashMs = 5000 });
        Write(A, 10);
        AwaitTiered(A);
        Until(() => !Tiers.Garbage.Any());
        var kept = OfTopic();

        Cluster.DeleteTopic();
        World.Run(4000);
        Assert.Equal(kept, OfTopic());

        Until(() => Quorum.Image.Tiers!.Trash.Count == 0);
        Bucket.Refuses = (_, verb, _) => verb == "PUT";
        World.Run(3000);
        Assert.Equal(kept, OfTopic());

        Bucket.Mend();
        Until(() => OfTopic() is []);

        string[] OfTopic() => [.. Bucket.Objects.Keys.Where(key => Tiers.Keys.OwnerOrNull(key) is not null)];
    }

    [Fact]
    public void A_search_by_time_before_the_newest_page_takes_a_few_requests()
    {
        BeginTiered(options: Quick with { SweepIntervalMs = long.MaxValue / 2 });
        Write(A, 60);
        AwaitTiered(A);
        World.Run(500);
        var (wanted, calls) = (_writes[10], Bucket.Calls.Count);

        OffsetLookup found = default;
        Until(() => (found = Search(wanted.Batch)).Error == ErrorCode.None);

        Assert.Equal(wanted.Outcome.BaseOffset, found.Offset);
        Assert.Equal(["page", "index", "data"], Bucket.Calls.Skip(calls).Select(call => call.Key.Split('.')[^1]));
    }

    [Theory]
    [InlineData(".data", true)]
    [InlineData(".data", false)]
    [InlineData(".index", true)]
    [InlineData(".index", false)]
    [InlineData(".page", true)]
    [InlineData(".page", false)]
    public void A_missing_or_damaged_object_is_an_error_and_never_a_gap(string extension, bool isMissing)
    {
        BeginTiered();
        Write(A, 20);
        AwaitTiered(A);
        Until(() => !Tiers.Garbage.Any());
        var (key, bytes) = Bucket.Objects.First(each => each.Key.EndsWith(extension, StringComparison.Ordinal));
        // The last byte of a batch's offset, which the batch's own checksum leaves out.
        Bucket.Objects[key] = [.. bytes[..7], (byte)(bytes[7] ^ 1), .. bytes[8..]];
        if (isMissing)
        {
            Bucket.Objects.Remove(key);
        }

        var consumer = Consume(A);

        Assert.Equal((ErrorCode.KafkaStorageError, Offset.Zero), (consumer.Error, consumer.Position));
        Bucket.Objects[key] = bytes;
        World.Run(100);
        ReadAll(A);
    }

    [Fact]
    public void The_sweep_spares_a_partition_whose_manifest_is_missing_and_keys_that_it_does_not_know()
    {
        BeginTiered();
        Write(A, 10);
        AwaitTiered(A);
        Until(() => Bucket.Objects.Keys.Count(key => key.EndsWith(".manifest", StringComparison.Ordinal)) == 1);
        Bucket.Objects.Remove(Bucket.Objects.Keys.Single(key => key.EndsWith(".manifest", StringComparison.Ordinal)));
        Bucket.Objects[$"{Tiers.Keys.Topics}notes.txt"] = [1];
        Bucket.Refuses = (_, verb, key) => verb == "PUT" && Tiers.Keys.OwnerOrNull(key) is not null;
        string[] before =
        [
            .. Bucket.Objects.Keys.Where(key => key.StartsWith(Tiers.Keys.Topics, StringComparison.Ordinal)),
        ];
        var fence = Quorum.Image.Tiers!.Fence;

        Tiers.ChecksObjects = false;
        World.Run(3000);

        Assert.True(Quorum.Image.Tiers!.Fence > fence);
        Assert.Equal(
            before,
            Bucket.Objects.Keys.Where(key => key.StartsWith(Tiers.Keys.Topics, StringComparison.Ordinal))
        );
    }

    // One replica is left, so only acks=1 is answered.
    private static Batch AsUnreplicated(Batch batch) =>
        new()
        {
            ProducerId = batch.ProducerId,
            Number = batch.Number,
            Acks = 1,
            Records = batch.Records,
            CreatedAtMs = batch.CreatedAtMs,
            Bytes = batch.Bytes,
        };

    private void BeginTiered(
        int localBytes = 0,
        TieringOptions? options = null,
        bool checksElectable = true,
        PlantedFault fault = PlantedFault.None
    )
    {
        _writes.Add(
            Begin(
                new ClusterSettings
                {
                    Tiering = options ?? Quick,
                    ChecksElectable = checksElectable,
                    Fault = fault,
                }
            )
        );
        Cluster.SwitchTiering(isOn: true, localBytes);
    }

    private void Write(Node leader, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            World.Run(2);
            _writes.Add(Commit(leader));
        }
    }

    private void Expire(Func<LogConfig, LogConfig> retention)
    {
        Tiers.Retention = (ledger, config) =>
        {
            ledger.AllowDeletion(ledger.End);
            return retention(config);
        };
    }

    /// <summary>Waits until the bucket has all records, and some nodes have deleted all but their last segment.</summary>
    private void AwaitTiered(params Node[] nodes) =>
        Until(() =>
            Pointer.End == Ledger.End
            && Array.TrueForAll(nodes, node =>
                Of(node).Log is var log && log.StartOffset > Offset.Zero && log.StartOffset >= log.ClosedBelow
            )
        );

    private void Renew(Node node)
    {
        node.Kill();
        Fence(node);
        node.Wipe();
        Restart(node);
        Unfence(node);
        Until(() => State.Isr.Contains(node.Id));
    }

    private OffsetLookup Search(Batch batch) =>
        Of(A).ListOffset(World.StartUnixMs + batch.CreatedAtMs, readCommitted: false, LeaderEpoch.None);

    private TierConsumer Consume(Node leader)
    {
        var consumer = new TierConsumer(leader.Process, Of(leader), Ledger);
        leader.Process.Start(consumer.Run(Of(leader).View.LogStartOffset));
        Until(() => consumer.HasEnded);
        return consumer;
    }

    private void ReadAll(Node leader)
    {
        Until(() => Of(leader).View.HighWatermark == Ledger.End);
        var consumer = Consume(leader);
        Assert.Equal((ErrorCode.None, Ledger.End), (consumer.Error, consumer.Position));
    }
}
