using FlyMQ.Simulation.Compaction;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A follower receives its next answer while it flushes the last.</summary>
public sealed class EarlyFetchTests
{
    private readonly Replica _leader = new(1),
        _follower = new(2);

    public EarlyFetchTests()
    {
        Replica.Elect(leader: 1, epoch: 1, _leader, _follower);
        _follower.Fetch(_leader);
        _leader.Produce("a=1");
        _follower.FetchOnce(_leader);
    }

    private long Committed => _leader.Partition.View.HighWatermark.Value;

    [Fact]
    public async Task An_early_fetch_gets_records_and_commits_only_what_is_flushed()
    {
        Assert.True(_follower.PrepareFetchAsync(isEarly: true).IsCompleted);
        _leader.Produce("b=1");
        _follower.FetchOnce(_leader);
        Assert.Equal((2, 0), (_follower.Log.Log.EndOffset.Value, Committed));

        var third = _follower.PrepareFetchAsync(isEarly: true);
        Assert.False(third.IsCompleted);
        _follower.Log.Store.FlushOnce();
        await third;
        _follower.FetchOnce(_leader);
        Assert.Equal(2, Committed);
    }

    [Fact]
    public async Task A_leader_without_records_does_not_hold_back_the_news_of_the_flush()
    {
        await _follower.PrepareFetchAsync(isEarly: true);
        Assert.True(_follower.FetchOnce(_leader));

        var next = _follower.PrepareFetchAsync(isEarly: false);
        Assert.False(next.IsCompleted);
        _follower.Log.Store.FlushOnce();
        await next;

        Assert.False(_follower.FetchOnce(_leader));
        Assert.Equal(1, Committed);
    }
}
