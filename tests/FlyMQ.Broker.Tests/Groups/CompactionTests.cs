using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>A log of <c>__consumer_offsets</c> is written again when most of its records are old. Nothing may be lost or come back by that.</summary>
public class CompactionTests
{
    private const int Partitions = 40, ManyPartitions = 200, MetadataLength = 4000;

    /// <summary>Groups whose offsets are committed once: more than a compaction appends before it waits for the settler.</summary>
    private const int KeptGroups = 10;

    /// <summary>A log of less than 32 MiB is not compacted.</summary>
    private const int CommitsToFill = ((32 << 20) - (KeptGroups * 2 * Partitions * MetadataLength)) / (ManyPartitions * MetadataLength) + 1;

    /// <summary>The rules of the real partitions: clients cannot delete records there.</summary>
    private static readonly PartitionRules Rules = new() { Compact = true, Delete = false };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_next_owner_knows_all_that_clients_did_while_the_log_was_compacted(int seed)
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1, 2, 3]));
        var clients = Enumerable.Range(0, 4).Select(c => Task.Run(async () =>
        {
            var random = new Random((seed * 100) + c);
            for (var offset = 1; scene.Log.Calls.Count < 2; offset++)
            {
                var group = $"g{c}-{random.Next(10)}";
                Assert.Equal(ErrorCode.None, await scene.CommitAsync(group, offset, Metadata(offset), Partitions));
                switch (random.Next(10))
                {
                    case 0:
                        Assert.Equal(ErrorCode.None, await scene.AskAsync(group, (shard, effects, now) => shard.DeleteGroup(group, effects, now)));
                        break;
                    case 1:
                        Assert.Equal(ErrorCode.None, await scene.AskAsync(group, (shard, effects, now) => shard.DeleteOffsets(group, [("orders", random.Next(Partitions))], new ErrorCode[1], effects, now)));
                        break;
                    default:
                        break;
                }
            }
        })).ToList();
        await Task.WhenAll(clients);
        var before = await ContentAsync(scene);
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(before, await ContentAsync(scene));
        Assert.True(scene.Log.StartOffset > Offset.Zero, $"nothing was deleted, seed {seed}");
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(member));
    }

    [Fact]
    public async Task A_crash_at_any_moment_of_a_compaction_loses_nothing()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        await FillAsync(scene, settles: false);
        var expected = await ContentAsync(scene);
        var committed = scene.Log.EndOffset;
        scene.Settles = true;
        await Until.TrueAsync(() => Task.FromResult(scene.Log.StartOffset > Offset.Zero), "the end of a compaction");
        var (whole, rest, moments) = (Empty(), Empty(), 0);
        foreach (var batch in scene.Log.Batches)
        {
            RecordBatchHeader.TryRead(batch, out var header);
            Apply(whole, batch, header, scene);
            if (header.BaseOffset >= scene.Log.StartOffset)
            {
                Apply(rest, batch, header, scene);
            }

            if (header.BaseOffset >= committed)
            {
                // Until the log starts later, a crash leaves the old records and some of those that were appended again.
                Assert.Equal(expected, Content(whole));
                moments++;
            }
        }

        Assert.Equal(expected, Content(rest));
        Assert.InRange(moments, 5, 1000);
    }

    [Fact]
    public async Task A_log_whose_start_cannot_be_moved_keeps_all_its_records()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        scene.Log.Failure = new IOException("planted");
        await FillAsync(scene);
        await Until.TrueAsync(() => Task.FromResult(scene.Log.Calls.Count > 0), "the attempt to move the start");
        var before = await ContentAsync(scene);
        scene.Log.Failure = null;
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(before, await ContentAsync(scene));
        // The log is as large as before, so its next owner tries it again.
        await Until.TrueAsync(() => Task.FromResult(scene.Log.StartOffset > Offset.Zero), "the end of a compaction");
        Assert.Equal(before, await ContentAsync(scene));
    }

    [Fact]
    public async Task Requests_come_in_between_the_parts_of_a_compaction()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        await FillAsync(scene, settles: false);
        await Until.TrueAsync(
            async () =>
            {
                // The first request gives the compaction a turn, which is over when the second one is answered.
                var committed = scene.Partition.View.HighWatermark;
                await scene.StateAsync("g0");
                await scene.StateAsync("g0");
                return scene.Log.EndOffset == committed;
            },
            "a compaction that waits only for the settler");
        var batches = new List<int>();
        var requests = new List<Task<ErrorCode>>();
        await scene.AskAsync(null, (_, _, _) =>
        {
            // From now on the compaction waits for nothing.
            scene.Log.SettledOffset = new Offset(long.MaxValue);
            requests.AddRange(Enumerable.Range(0, 100).Select(_ => scene.AskAsync(null, (_, _, _) =>
            {
                batches.Add(scene.Log.Batches.Count);
                return ErrorCode.None;
            })));
            return ErrorCode.None;
        });
        await Task.WhenAll(requests);
        var between = batches.Zip(batches.Skip(1), (one, next) => next - one).ToList();
        Assert.Contains(1, between);
        Assert.All(between, appended => Assert.InRange(appended, 0, 1));
    }

    [Fact]
    public async Task Neither_a_compaction_nor_a_commit_appends_while_the_reserve_is_low()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        await FillAsync(scene, settles: false);
        scene.IsReserveLow = true;
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, await scene.CommitAsync("g1", 2));
        var end = scene.Log.EndOffset;

        // From now on the compaction does not wait for the settler, and each request gives it a turn.
        scene.Log.SettledOffset = new Offset(long.MaxValue);
        for (var i = 0; i < 100; i++)
        {
            await scene.StateAsync("g1");
        }

        Assert.Equal(end, scene.Log.EndOffset);
        (scene.IsReserveLow, scene.Settles) = (false, true);
        await Until.TrueAsync(() => Task.FromResult(scene.Log.StartOffset > Offset.Zero), "the end of the compaction");
        Assert.Equal(1, await scene.CommittedAsync("g1"));
    }

    /// <summary>The store would refuse the append, and a refused append ends the group's rebalance.</summary>
    [Fact]
    public async Task A_commit_waits_while_the_reserve_is_at_risk()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("g1", 1));
        var end = scene.Log.EndOffset;
        scene.IsReserveAtRisk = true;

        var commit = scene.CommitAsync("g1", 2);
        await scene.StateAsync("g1");

        Assert.Equal((false, end), (commit.IsCompleted, scene.Log.EndOffset));
        scene.IsReserveAtRisk = false;
        Assert.Equal(ErrorCode.None, await commit);
        Assert.Equal(2, await scene.CommittedAsync("g1"));
    }

    [Fact]
    public async Task A_log_whose_records_still_count_is_left_alone()
    {
        await using var scene = new ShardScene(rules: Rules);
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < 2 * CommitsToFill; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", 1, Metadata(i), ManyPartitions));
        }

        Assert.Equal(2 * CommitsToFill * ManyPartitions, scene.Log.EndOffset.Value);
    }

    /// <summary>Commits the same offsets again and again until the log is large enough to be compacted.</summary>
    /// <param name="scene">The shard.</param>
    /// <param name="settles">Whether the settler goes on. A compaction waits for it, so without it most of this one comes after the last commit.</param>
    private static async Task FillAsync(ShardScene scene, bool settles = true)
    {
        for (var i = 0; i < KeptGroups; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", 1, Metadata(i), 2 * Partitions));
        }

        Assert.Equal(ErrorCode.None, await scene.AskAsync("g5", (shard, effects, now) => shard.DeleteGroup("g5", effects, now)));
        for (var offset = 0; offset < CommitsToFill; offset++)
        {
            if (!settles && offset == CommitsToFill - 3)
            {
                // The compaction begins with one of the last commits, and has to find it unsettled. With one commit more unsettled, the log would take no requests.
                await Until.TrueAsync(() => Task.FromResult(scene.Log.SettledOffset == scene.Log.EndOffset), "the earlier commits in segments");
                scene.Settles = false;
            }

            Assert.Equal(ErrorCode.None, await scene.CommitAsync("g0", offset, Metadata(offset), ManyPartitions));
        }
    }

    private static string Metadata(long offset) => $"{offset}{new string('m', MetadataLength)}";

    private static GroupShard Empty() => new(new GroupOptions(), Guid.NewGuid);

    private static void Apply(GroupShard shard, byte[] batch, in RecordBatchHeader header, ShardScene scene)
    {
        using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
        foreach (var record in opened.Records)
        {
            var value = record.IsValueNull ? (ReadOnlyMemory<byte>?)null : record.Value.ToArray();
            shard.Load(shard.Decode(record.Key.ToArray(), value)!, new ShardContext(0, 0, scene, int.MaxValue));
        }
    }

    private static async Task<List<string>> ContentAsync(ShardScene scene)
    {
        var content = new List<string>();
        Assert.Equal(ErrorCode.None, await scene.AskAsync(null, (shard, _, _) =>
        {
            content = Content(shard);
            return ErrorCode.None;
        }));
        return content;
    }

    /// <summary>All that a shard would write of itself.</summary>
    private static List<string> Content(GroupShard shard)
        => [.. shard.Entries.SelectMany(shard.RecordsOf).Select(r => r.Encode()).Select(r => $"{Convert.ToHexString(r.Key)} {Convert.ToHexString(r.Value!)}").Order(StringComparer.Ordinal)];
}
