using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Adopting;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>The cluster goes back to earlier metadata, and finds its own later catalog as a stranger's.</summary>
public sealed class AdoptionScenarios : Scenario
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

    private TierPointer Pointer => Tiers.PointerOf(Ledger)!;

    private Node Leader => Cluster.LeaderOf(Ledger);

    [Fact]
    public void After_a_recovery_from_a_voter_that_was_behind_nothing_is_lost_and_tiering_goes_on()
    {
        BeginTiered();
        var behind = Quorum.Image;
        Tier(20);
        var tieredEnd = Pointer.End;
        Tiers.Bucket.Refuses = (_, verb, _) => verb == "PUT";
        Produce(3);
        Array.ForEach(Cluster.Nodes, node => node.Kill());
        Tiers.Bucket.Mend();

        B.Wipe();
        C.Wipe();
        Quorum.GoBackTo(behind);
        Quorum.Commit(new RecoverCluster(World.NewId(), A.Id, [B.Id, C.Id], Alone: false));
        StartAsStranger();
        Assert.Equal(ErrorCode.None, Write(Leader).Error);
        Assert.DoesNotContain(Tiers.Bucket.Objects.Keys, key => key.Contains($"{Pointer.Manifest!.Id.Random:N}"));

        var plan = Plan();

        Assert.Empty(plan.Losses);
        Assert.Equal([new("orders", 0, Offset.Zero, tieredEnd, Resets: false)], plan.Partitions);
        Adopt(plan);
        GoOn();
        Assert.Subset(Ledger.Committed.ToHashSet(), _writes.Select(write => write.Batch).ToHashSet());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    [InlineData(40)]
    public void A_backup_gets_the_originals_later_records_and_is_told_which_of_its_own_it_loses(int ownBatches)
    {
        BeginTiered();
        var (backup, backupEnd) = (BackUp(), Ledger.End);
        Tier(20);
        Restore(backup);
        // They have the leader epoch and the offsets of the original's records.
        Assert.Equal(Ledger.LastEpoch, State.LeaderEpoch);
        for (var i = 0; i < ownBatches; i++)
        {
            Write(Leader);
        }

        var plan = Plan();

        Assert.Equal([new("orders", 0, Offset.Zero, Ledger.End, Resets: true)], plan.Partitions);
        Assert.Equal(
            ownBatches == 0 ? [] : [(backupEnd, backupEnd + ownBatches)],
            plan.Losses.Select(loss => (loss.Start, loss.End))
        );
        Adopt(plan);
        Until(() => Cluster.Nodes.All(node => node.Process.Local.Open[0]?.Log.StartOffset == Ledger.End));
        var tiered = _writes[^1];
        GoOn();
        // The backup gives that producer's id to another, whose first batch must not pass for a duplicate.
        Assert.DoesNotContain(Of(Leader).Producers(), known => known.ProducerId == tiered.Batch.ProducerId);
        Assert.Contains(Of(Leader).Producers(), known => known.ProducerId == _writes[^1].Batch.ProducerId);
        Finish(_writes);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6)]
    public void Compaction_in_the_bucket_is_no_difference_and_other_records_are_one(int ownBatches)
    {
        BeginTiered(isCompacted: true);
        var (backup, backupEnd) = (BackUp(), Ledger.End);
        Tier(15);
        Until(() => Pointer.Manifest!.CleanedBelow >= backupEnd && !Tiers.Garbage.Any());
        Restore(backup);
        for (var i = 0; i < ownBatches; i++)
        {
            Write(Leader);
        }

        var plan = Plan();

        Assert.Equal(
            ownBatches == 0 ? [] : [(backupEnd, backupEnd + ownBatches)],
            plan.Losses.Select(loss => (loss.Start, loss.End))
        );
    }

    [Fact]
    public void A_marked_backup_adopts_its_own_catalog_when_the_bucket_has_no_later_one()
    {
        BeginTiered();
        Array.ForEach(Cluster.Nodes, node => node.Kill());
        World.Run(SimulatedQuorum.ProposalTimeoutMs);
        Quorum.HasGoneBack = true;
        Quorum.Commit(new DisownBucket(World.NewId()));
        var calls = Tiers.Bucket.Calls.Count;
        StartAsStranger();
        World.Run(3000);
        Assert.DoesNotContain(Tiers.Bucket.Calls.Skip(calls), call => call.Verb is "PUT" or "DELETE");

        var plan = Plan();

        Assert.Equal((0, 0), (plan.Losses.Count, plan.Partitions.Count));
        Adopt(plan);
        GoOn();
        Finish(_writes);
    }

    [Fact]
    public void No_record_is_acknowledged_between_the_last_comparison_and_the_reset()
    {
        BeginTiered();
        var (backup, backupEnd) = (BackUp(), Ledger.End);
        Tier(5);
        Restore(backup);
        var unheld = Plan();
        Write(Leader);
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Quorum.Commit(unheld.ToCommand(World.NewId())).Error);

        var released = PlanUnder(unheld.ToHold(World.NewId())!);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(Send(Leader, NewBatch(acks: 1))));
        Quorum.Commit(new HoldPartitions(World.NewId(), []));
        Until(() => Of(Leader).View.Tier!.Bounds.HeldAt == 0);
        Write(Leader);
        var plan = PlanUnder(unheld.ToHold(World.NewId())!);

        Assert.Equal(ErrorCode.InvalidUpdateVersion, Quorum.Commit(released.ToCommand(World.NewId())).Error);
        Assert.Equal([(backupEnd, backupEnd + 2)], plan.Losses.Select(loss => (loss.Start, loss.End)));
        Assert.True(Quorum.Commit(plan.ToCommand(World.NewId())).IsOk);
        GoOn();
    }

    [Fact]
    [Trait("long", "tiering")]
    public void The_controller_ends_the_hold_of_an_adoption_that_was_abandoned()
    {
        BeginTiered();
        Quorum.Commit(new HoldPartitions(World.NewId(), [SimulatedCluster.IdOf(0)]));

        Assert.False(World.RunUntil(() => Pointer.HeldAt == 0, HoldPartitions.LongestMs - 1000));
        Until(() => Pointer.HeldAt == 0 && Of(Leader).View.Tier!.Bounds.HeldAt == 0);
        Tier(3);
    }

    [Fact]
    public void A_replica_that_is_down_during_a_reset_gives_up_its_log_when_it_returns()
    {
        BeginTiered();
        var backup = BackUp();
        Tier(5);
        Restore(backup);
        for (var i = 0; i < 20; i++)
        {
            Write(Leader);
        }

        var late = Cluster.Nodes.First(node => node != Leader);
        Until(() => Of(late).View.HighWatermark == Of(Leader).View.EndOffset);
        late.Kill();
        Until(() => State.Isr.Length == 2);
        Adopt(Plan());
        Until(() => Leader.Process.Local.Open[0]?.View is { IsLeader: true } view && view.EndOffset == Ledger.End);
        Tiers.Bucket.Refuses = (_, verb, _) => verb == "PUT";
        for (var i = 0; i < 30; i++)
        {
            Write(Leader);
        }

        late.Start();

        Until(() => State.Isr.Length == 3);
        Assert.Equal(Ledger.End, Of(late).Log.StartOffset);
        Tiers.Bucket.Mend();
        GoOn();
    }

    [Fact]
    public void Records_that_the_original_has_deleted_are_named_as_a_loss()
    {
        BeginTiered();
        var backup = BackUp();
        Tier(20);
        Ledger.AllowDeletion(Ledger.End);
        var start = new Offset(5);
        Quorum.Commit(new CommitTier(World.NewId(), [new(SimulatedCluster.IdOf(0), State.LeaderEpoch, 0, start)]));
        World.Run(2500);
        Restore(backup);

        var plan = Plan();

        Assert.Equal([(Offset.Zero, start)], plan.Losses.Select(loss => (loss.Start, loss.End)));
        Adopt(plan);
        Until(() => Leader.Process.Local.Open[0]?.View.LogStartOffset == start);
        GoOn();
    }

    [Fact]
    public void A_pointer_whose_objects_the_original_has_swept_begins_anew_at_the_local_start()
    {
        BeginTiered();
        var backup = BackUp();
        Ledger.AllowDeletion(Ledger.End);
        Cluster.SwitchTiering(isOn: false);
        Until(() => Tiers.Bucket.Objects.Keys.All(key => Tiers.Keys.OwnerOrNull(key) is null));
        Restore(backup);
        var localStart = Of(Leader).Log.StartOffset;

        var plan = Plan();

        Assert.Equal([(Offset.Zero, localStart)], plan.Losses.Select(loss => (loss.Start, loss.End)));
        Adopt(plan);
        GoOn();
        Assert.Equal(localStart, Pointer.Start);
    }

    [Fact]
    public void A_topic_that_only_the_catalog_has_goes_to_the_trash_or_is_named_as_a_loss()
    {
        BeginTiered();
        var (before, pointer) = (Quorum.Image, Pointer);
        var (lacking, _) = MetadataStateMachine.Apply(
            before,
            new DeleteTopics(World.NewId(), [SimulatedCluster.TopicId])
        );
        var untiered = before with
        {
            Topics = before.Topics.Clear(),
            TopicsById = before.TopicsById.SetItem(SimulatedCluster.TopicId, Quorum.Topic! with { Pointers = [] }),
        };
        var catalog = new StrangersCatalog(new(before.Version + 9, World.NewId()), "", default, before, []);
        lacking = lacking with { Tiers = lacking.Tiers! with { Stranger = catalog.Id } };

        var plan = new AdoptionPlan(lacking, catalog, [], nowMs: 77, hasTrash: true);

        Assert.Empty(plan.Losses);
        var (adopted, _) = MetadataStateMachine.Apply(lacking, plan.ToCommand(World.NewId()));
        Assert.Equal(pointer, adopted.PointerOrNull(SimulatedCluster.IdOf(0)));
        Assert.Equal(77, adopted.Tiers!.Trash.Topics.Single().DeletedAtMs);
        Assert.All(
            [
                new AdoptionPlan(lacking, catalog, [], 77, hasTrash: false),
                new(untiered, catalog, [], 77, hasTrash: true),
            ],
            other => Assert.Equal([(pointer.Start, pointer.End)], other.Losses.Select(loss => (loss.Start, loss.End)))
        );
    }

    [Fact]
    public void A_plan_needs_the_leader_and_ends_with_its_epoch_and_no_catalog_from_before_counts_afterwards()
    {
        BeginTiered();
        var backup = BackUp();
        Tier(5);
        Restore(backup);
        Assert.Equal(["orders-0"], Plan(without: Leader).Unknown);
        var (stale, former) = (PlanUnder(Plan().ToHold(World.NewId())!), Leader);
        former.Kill();
        Until(() => State.HasLeader && Leader != former);
        former.Start();
        Until(() => State.Isr.Length == 3);

        Assert.Equal(ErrorCode.InvalidUpdateVersion, Quorum.Commit(stale.ToCommand(World.NewId())).Error);

        var plan = Plan();
        var late = new ObjectId(Quorum.Image.Tiers!.Stranger!.Value.Version + 5, World.NewId());
        Adopt(plan);
        Quorum.Commit(new ReserveCatalog(World.NewId(), late, []));
        Assert.DoesNotContain(late, Quorum.Image.Tiers!.Reserved);
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Quorum.Commit(plan.ToCommand(World.NewId())).Error);
    }

    private void BeginTiered(bool isCompacted = false)
    {
        var settings = new ClusterSettings { Tiering = Quick, ChecksElectable = false };
        _writes.Add(
            Begin(
                isCompacted
                    ? settings with
                    {
                        Compaction = new() { MinDirtyRatio = 0 },
                        Keys = 2,
                    }
                    : settings
            )
        );
        Cluster.RunsController = true;
        Cluster.SwitchTiering(isOn: true);
        Tier(10);
    }

    private void Produce(int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            World.Run(2);
            _writes.Add(Commit(Leader));
        }
    }

    /// <summary>Ends when a catalog has the records, the disks have given some up, and the sweep has run.</summary>
    private void Tier(int batches)
    {
        Produce(batches);
        Until(() => Pointer.End == Ledger.End && Quorum.Image.Tiers!.Catalog?.Version >= Pointer.Revision);
        Until(() => !Tiers.Garbage.Any() && Of(Leader).Log.StartOffset >= Of(Leader).Log.ClosedBelow);
    }

    private ClusterImage BackUp()
    {
        Array.ForEach(Cluster.Nodes, node => node.Kill());
        Array.ForEach(Cluster.Nodes, node => node.TakeSnapshot());
        var image = Quorum.Image;
        StartAll();
        return image;
    }

    private void Restore(ClusterImage backup)
    {
        Array.ForEach(Cluster.Nodes, node => node.Kill());
        Array.ForEach(Cluster.Nodes, node => node.RestoreSnapshot());
        Quorum.GoBackTo(backup);
        StartAsStranger();
    }

    private void StartAll()
    {
        // The order of the registrations decides the leader epoch.
        foreach (var node in Cluster.Nodes)
        {
            var former = Quorum.Image.Brokers[node.Id].Epoch;
            node.Start();
            Until(() => Quorum.Image.Brokers[node.Id].Epoch > former);
        }

        Until(() => Cluster.Processes.TrueForAll(process => process.Serves) && State.HasLeader);
        Until(() => Leader.Process.Local.Open[0]?.View.IsLeader == true);
        World.Run(500);
    }

    private void StartAsStranger()
    {
        StartAll();
        Until(() => Cluster.Processes.TrueForAll(process => process.Image.Tiers!.Stranger is not null));
    }

    private AdoptionPlan Plan(Node? without = null)
    {
        var catalog = Await(Leader.Process, StrangersCatalog.FindAsync)!;
        var findings = Cluster
            .Processes.Where(process => process.Node != without)
            .ToList()
            .SelectMany(process => Await(process, tiers => ReplicaSurvey.RunAsync(tiers, catalog.Image)));
        return new AdoptionPlan(Quorum.Image, catalog, [.. findings], World.StartUnixMs + World.NowMs, hasTrash: true);
    }

    private T Await<T>(BrokerProcess process, Func<NodeTiers, Task<T>> work)
    {
        Task<T>? running = null;
        process.After(0, () => running = work(process.Tiering!.Tiers));
        Until(() => running is { IsCompleted: true });
        return running!.GetAwaiter().GetResult();
    }

    private AdoptionPlan PlanUnder(HoldPartitions hold)
    {
        Quorum.Commit(hold);
        Until(() => Leader.Process.Local.Version >= Pointer.HeldAt);
        return Plan();
    }

    private void Adopt(AdoptionPlan plan)
    {
        plan = plan.ToHold(World.NewId()) is { } hold ? PlanUnder(hold) : plan;
        Assert.Empty(plan.Unknown);
        Assert.True(Quorum.Commit(plan.ToCommand(World.NewId())).IsOk);
    }

    /// <summary>From here on the replicas and the bucket have to tell the original's history again.</summary>
    private void GoOn()
    {
        Until(() => Cluster.Processes.TrueForAll(process => process.Local.Version >= Pointer.AdoptedAt));
        Until(() => State.Isr.Length == 3 && Leader.Process.Local.Open[0]?.View.IsLeader == true);
        Until(() => Of(Leader).Replicas == new Partitions.ReplicaCounts(3, 3));
        Quorum.HasGoneBack = false;
        Tier(10);
        Cluster.Recover();
        var consumer = new TierConsumer(Leader.Process, Of(Leader), Ledger);
        Leader.Process.Start(consumer.Run(Pointer.Start));
        Until(() => consumer.HasEnded);
        Assert.Equal((ErrorCode.None, Ledger.End), (consumer.Error, consumer.Position));
    }
}
