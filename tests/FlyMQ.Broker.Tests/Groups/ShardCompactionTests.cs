using FlyMQ.Broker.Coordinators;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>What a compaction waits for before it deletes the old records.</summary>
public class ShardCompactionTests
{
    private const int Partitions = 250;

    [Fact]
    public void Old_records_stay_until_the_new_ones_are_in_a_segment()
    {
        var scene = new Scene();
        scene.Fill();
        scene.Compact();
        scene.Log.Flush();
        scene.Compact();
        Assert.Empty(scene.Log.Calls);
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Compact();
        Assert.Equal([$"AdvanceStartOffset {Scene.Commits * Partitions}"], scene.Log.Calls);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(1000)]
    public async Task An_offset_in_a_transaction_survives_wherever_its_marker_falls(int stepsBeforeMarker)
    {
        var scene = new Scene();
        scene.Fill();
        var effects = new Effects();
        OffsetToCommit[] offsets = [new("orders", Partitions - 1, 777, -1, "", Guid.Empty)];
        scene.Shard.CommitOffsetsInTransaction("g", -1, "", null, new(7, 0), offsets, [default], effects, scene.Context);
        scene.Store(effects, scene.Partition.BeginVerification(7, 0));
        for (var step = 0; step < stepsBeforeMarker; step++)
        {
            scene.Compaction.Step(scene.Shard);
        }

        scene.Store(new Effects { Records = { new MarkerRecord(new TransactionMarker(7, 0, Commits: true, 0)) } });
        scene.Compact();
        scene.Log.Flush();
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Compact();
        await scene.Compaction.StopAsync(CancellationToken.None);
        Assert.True(scene.Log.StartOffset.Value > Scene.Commits * Partitions);

        var loaded = new GroupShard(new GroupOptions(), Guid.NewGuid);
        await scene.Records.LoadAsync(loaded, scene.Context, () => ValueTask.CompletedTask, CancellationToken.None);
        var offsetOf = loaded.CommittedBy("g")!.Of("orders", scene.Context)!;
        Assert.Equal((Scene.Commits - 1, 777), (offsetOf(0)!.Offset, offsetOf(Partitions - 1)!.Offset));
    }

    [Theory]
    [InlineData(10, false, false, false)]
    [InlineData(1, true, false, false)]
    [InlineData(3, true, false, true)]
    [InlineData(10, true, true, false)]
    public void A_log_of_a_few_MB_is_compacted_on_a_full_disk_that_has_room_for_the_copies(int commits, bool needsRoom, bool isReserveLow, bool begins)
    {
        var scene = new Scene();
        // Each takes a MB.
        for (var offset = 0; offset < commits; offset++)
        {
            scene.Commit(offset);
        }

        Assert.Equal(begins, scene.Compaction.Step(scene.Shard, needsRoom, isReserveLow) != ShardCompaction.Progress.None);
    }

    /// <summary>The copies of one large shard filled the disk to the last byte, and did so again after each start.</summary>
    [Fact]
    public void A_compaction_pauses_while_the_reserve_is_low()
    {
        var scene = new Scene();
        scene.Fill();
        Assert.Equal(ShardCompaction.Progress.GoesOn, scene.Compaction.Step(scene.Shard));
        var end = scene.Log.EndOffset;

        Assert.Equal(ShardCompaction.Progress.Waits, scene.Compaction.Step(scene.Shard, needsRoom: true, isReserveAtRisk: true));
        Assert.Equal(end, scene.Log.EndOffset);

        scene.Compact();
        Assert.Equal((Scene.Commits + 1) * Partitions, scene.Log.EndOffset.Value);
    }

    /// <summary>Otherwise a crash would lose the newer offsets, and the older ones would be deleted.</summary>
    [Fact]
    public void Old_offsets_that_were_replaced_meanwhile_stay_until_the_newer_ones_are_flushed()
    {
        var scene = new Scene();
        scene.Fill();
        scene.Compaction.Step(scene.Shard);
        scene.Log.Flush();
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Commit(1000);
        scene.Compact();
        Assert.Empty(scene.Log.Calls);
        scene.Log.Flush();
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Compact();
        Assert.Equal([$"AdvanceStartOffset {Scene.Commits * Partitions}"], scene.Log.Calls);
    }

    /// <summary>A load passes through the shard's history, while other shards have taken the memory since. A broker that ran in 277 MB needed 700 MB to start.</summary>
    [Theory]
    [InlineData(10, 10, false, true)]
    [InlineData(10, 10, true, true)]
    [InlineData(3, 3, false, false)]
    [InlineData(20, 5, false, false)]
    public async Task A_small_log_is_compacted_when_its_shard_has_given_back_much_of_its_memory(int groups, int deleted, bool loadsAgain, bool isCompacted)
    {
        var scene = new Scene();
        // Each takes 2 MB.
        for (var i = 0; i < groups; i++)
        {
            scene.Commit(1, $"g{i}");
            Assert.Equal(ShardCompaction.Progress.None, scene.Compaction.Step(scene.Shard));
        }

        for (var i = 0; i < deleted; i++)
        {
            var effects = new Effects();
            Assert.Equal(ErrorCode.None, scene.Shard.DeleteGroup($"g{i}", effects, scene.Context));
            scene.Store(effects);
        }

        var (compaction, shard) = (scene.Compaction, scene.Shard);
        if (loadsAgain)
        {
            var events = new CoordinatorEvents(NullLogger.Instance);
            var records = new ShardLog(scene.Partition, new LeaderEpoch(1), TimeProvider.System, events);
            (compaction, shard) = (new ShardCompaction(records, events), new GroupShard(new GroupOptions(), Guid.NewGuid));
            await records.LoadAsync(shard, scene.Context, () => ValueTask.CompletedTask, CancellationToken.None);
        }

        scene.Log.Flush();
        scene.Log.SettledOffset = scene.Log.EndOffset;
        while (compaction.Step(shard) == ShardCompaction.Progress.GoesOn)
        {
        }

        Assert.Equal(isCompacted ? [$"AdvanceStartOffset {scene.Log.EndOffset.Value}"] : [], scene.Log.Calls);
    }

    [Fact]
    public async Task A_log_with_records_of_another_release_keeps_them()
    {
        var scene = new Scene();
        scene.Append(new OtherRecord());
        await scene.Records.LoadAsync(scene.Shard, scene.Context, () => ValueTask.CompletedTask, CancellationToken.None);
        scene.Fill();
        Assert.Equal(ShardCompaction.Progress.None, scene.Compaction.Step(scene.Shard));
        Assert.Equal(1 + (Scene.Commits * Partitions), scene.Log.EndOffset.Value);
    }

    /// <summary>Each attempt would make the log longer, and no attempt would shorten it.</summary>
    [Fact]
    public async Task A_record_that_is_larger_than_the_limit_of_today_is_appended_again()
    {
        var scene = new Scene();
        var rules = scene.Partition.Rules;
        scene.Partition.Rules = rules with { MaxMessageBytes = 10 << 20 };
        var subscription = new byte[2 << 20];
        subscription[^1] = 1;
        scene.Append(new GroupRecord("large", new GroupMetadataValue
        {
            ProtocolType = "consumer",
            Generation = 1,
            Protocol = "range",
            Leader = "m",
            Members = [new GroupMetadataValue.MemberMetadata { MemberId = "m", ClientId = "c", ClientHost = "h", SessionTimeout = 10_000, Subscription = subscription }],
        }));
        scene.Partition.Rules = rules;
        await scene.Records.LoadAsync(scene.Shard, scene.Context, () => ValueTask.CompletedTask, CancellationToken.None);
        scene.Fill();
        scene.Log.SettledOffset = new Offset(long.MaxValue);
        while (scene.Log.Calls.Count == 0 && scene.Compaction.Step(scene.Shard) != ShardCompaction.Progress.None)
        {
            scene.Log.Flush();
        }

        Assert.Equal([$"AdvanceStartOffset {1 + (Scene.Commits * Partitions)}"], scene.Log.Calls);
        // The log has been called, and advances on another thread.
        while (scene.Partition.View.LogStartOffset == Offset.Zero)
        {
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        var next = new GroupShard(new GroupOptions(), Guid.NewGuid);
        await scene.Records.LoadAsync(next, scene.Context, () => ValueTask.CompletedTask, CancellationToken.None);
        Assert.Equal(subscription, Assert.Single(next.Describe("large")!.Members).MemberMetadata);
    }

    /// <summary>A record of a kind that this release does not know.</summary>
    private sealed record OtherRecord : CoordinatorRecord
    {
        public override long Bytes => 10;

        public override bool IsTombstone => false;

        public override (byte[] Key, byte[]? Value) Encode() => ([0, 99], [1]);
    }

    /// <summary>A shard and its log without an owner: each step is the test's.</summary>
    private sealed class Scene : ITopicLookup
    {
        /// <summary>So many that the log has more than 32 MiB.</summary>
        public const int Commits = 34;

        public Scene()
        {
            Partition = new Partition(Log, new PartitionRules { Compact = true, Delete = false }, new ProducerOptions(), TimeProvider.System, NullLogger.Instance);
            Partition.Lead(new LeaderEpoch(1));
            var events = new CoordinatorEvents(NullLogger.Instance);
            Records = new ShardLog(Partition, new LeaderEpoch(1), TimeProvider.System, events);
            Compaction = new ShardCompaction(Records, events);
        }

        public MemoryLog Log { get; } = new() { Topic = "__consumer_offsets" };

        public Partition Partition { get; }

        public ShardLog Records { get; }

        public ShardCompaction Compaction { get; }

        public GroupShard Shard { get; } = new(new GroupOptions(), Guid.NewGuid);

        public ShardContext Context => new(0, 0, this, Records.MaxRecordBytes);

        public Guid? IdOf(string topic) => Guid.AllBitsSet;

        public int PartitionsOf(string topic) => Partitions;

        public void Fill()
        {
            for (var offset = 0; offset < Commits; offset++)
            {
                Commit(offset);
            }
        }

        public void Commit(long offset, string group = "g")
        {
            var effects = new Effects();
            var offsets = Enumerable.Range(0, Partitions).Select(p => new OffsetToCommit("orders", p, offset, -1, new string('m', 4000), Guid.Empty)).ToList();
            Assert.Equal(ErrorCode.None, Shard.CommitOffsets(group, -1, "", null, offsets, new ErrorCode[Partitions], effects, Context));
            Store(effects);
        }

        public void Store(Effects effects, TransactionGuard? guard = null)
        {
            Assert.Equal(ErrorCode.None, Records.Append(Assert.Single(Records.Encode(effects.Records, maySplit: false)), transaction: guard));
            effects.Records.ForEach(record => Shard.Apply(record, Context, effects));
        }

        public void Append(params CoordinatorRecord[] records) => Assert.Equal(ErrorCode.None, Records.Append(Assert.Single(Records.Encode([.. records], maySplit: false))));

        /// <summary>Goes on until the compaction waits for the storage.</summary>
        public void Compact()
        {
            while (Compaction.Step(Shard) == ShardCompaction.Progress.GoesOn)
            {
            }
        }
    }
}
