using FlyMQ.Simulation.Compaction;

namespace FlyMQ.Simulation.Partitions;

public sealed class EarlyJoinTests
{
    [Theory, InlineData(false), InlineData(true)]
    public async Task A_follower_that_keeps_pace_with_a_busy_leader_begins_to_join(bool isEarly)
    {
        Replica leader = new(1),
            follower = new(2);
        leader.Assign(leader: 1, epoch: 1, 1);
        follower.Assign(leader: 1, epoch: 1, 1);
        for (var round = 0; round < 100; round++)
        {
            leader.Produce("a=1");
            // The answer before is flushed while this one travels.
            follower.FetchOnce(leader, mayJoin: true, () => follower.Log.Store.FlushOnce());
            if (!isEarly)
            {
                follower.Log.Store.FlushOnce();
            }

            await follower.PrepareFetchAsync(isEarly);
        }

        Assert.Equal(100, follower.Log.Log.EndOffset.Value);
        // The high watermark waits for a follower that joins.
        Assert.InRange(leader.Partition.View.HighWatermark.Value, 90, 99);
    }
}
