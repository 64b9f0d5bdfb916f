using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Tests;

/// <summary>Shards decide on threads of their own. Each of them found the same free memory, and all took it.</summary>
public sealed class SharedMemoryTests
{
    private const int Limit = 100_000, MoreThanHalf = 60_000;

    private readonly GroupMemory _members = new(Limit), _offsets = new(Limit);
    private readonly ShardContext _context = new Scene().Context;

    [Fact]
    public void The_memory_of_a_commit_is_taken_before_its_record_is_appended()
    {
        var (first, second, effects) = (NewShard(), NewShard(), new Effects());
        Assert.Equal(ErrorCode.None, Commit(first, effects));

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Commit(second, new Effects()));

        first.Apply(Assert.Single(effects.Records), _context, effects);
        Assert.Equal(first.MemoryBytes, _offsets.Used);
    }

    [Fact]
    public void The_memory_of_a_member_is_taken_before_its_shard_takes_stock()
    {
        var (first, second) = (NewShard(), NewShard());
        Assert.Equal(ErrorCode.None, Join(first));

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Join(second));

        first.NextDeadlineMs();
        Assert.Equal(first.MemoryBytes, _members.Used);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Decisions_that_come_to_nothing_give_their_memory_back(bool shardEnds)
    {
        var shard = NewShard();
        Assert.Equal(ErrorCode.None, Commit(shard, new Effects()));
        Assert.Equal(ErrorCode.MemberIdRequired, Join(shard, requiresKnownId: true));

        if (shardEnds)
        {
            shard.Abandon(ErrorCode.NotCoordinator, new Effects());
        }
        else
        {
            shard.NextDeadlineMs();
        }

        Assert.Equal((0, 0), (_members.Used, _offsets.Used));
    }

    [Fact]
    public async Task Only_one_of_the_shards_that_race_for_the_last_memory_gets_it()
    {
        const int Shards = 4, Rounds = 500;
        using var together = new Barrier(Shards);
        var winners = new int[Rounds];

        await Task.WhenAll(Enumerable.Range(0, Shards).Select(_ => Task.Factory.StartNew(Race, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        Assert.Equal([1], winners.Distinct());

        void Race()
        {
            var shard = NewShard();
            for (var round = 0; round < Rounds; round++)
            {
                together.SignalAndWait();
                Interlocked.Add(ref winners[round], Commit(shard, new Effects()) == ErrorCode.None ? 1 : 0);
                together.SignalAndWait();
                shard.NextDeadlineMs();
            }
        }
    }

    private GroupShard NewShard() => new(new GroupOptions { OffsetMetadataMaxBytes = Limit }, Guid.NewGuid, _members, listener: null, _offsets);

    private ErrorCode Commit(GroupShard shard, Effects effects)
    {
        var problems = new ErrorCode[1];
        var error = shard.CommitOffsets("g", -1, "", null, [new OffsetToCommit("orders", 0, 1, -1, new string('m', MoreThanHalf / sizeof(char)), Guid.Empty)], problems, effects, _context, "host");
        return error == ErrorCode.None ? problems[0] : error;
    }

    private ErrorCode? Join(GroupShard shard, bool requiresKnownId = false)
    {
        ErrorCode? error = null;
        var effects = new Effects();
        var request = new JoinRequest("g", "", null, "client", "host", 10_000, 10_000, "other", [("range", new byte[MoreThanHalf / 2])], requiresKnownId, KnowsSkipAssignment: true);
        shard.Join(request, answer => error = answer.ErrorCode, effects, _context);
        effects.Answers.ForEach(answer => answer.Give());
        return error;
    }
}
