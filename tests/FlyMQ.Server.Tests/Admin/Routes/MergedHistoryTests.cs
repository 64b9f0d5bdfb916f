using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;

namespace FlyMQ.Server.Tests.Admin.Routes;

public sealed class MergedHistoryTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    [Fact]
    public void Percentiles_are_those_of_the_requests_of_all_nodes()
    {
        TrafficSample fast = new(Start, 1, 2, 3, 4, [new(0, 1, 900)], []),
            slow = new(Start, 10, 20, 30, 40, [new(0, 1, 80), new(10, 20, 20)], []);

        var point = Assert.Single(
            MergedHistory.Traffic([new(1, Traffic: [fast]), new(2, Traffic: [slow])], (_, _) => true)
        );

        Assert.Equal(new TrafficPoint(Start, 11, 22, 33, 44, new Percentiles(0.51, 15, 19.5), null), point);
    }

    [Fact]
    public void A_node_that_lacks_a_sample_counts_with_the_one_before()
    {
        var later = Start.AddSeconds(5);

        var merged = MergedHistory.Lag(
            [new(1, LagHistory: [new(Start, 1, 9), new(later, 2, 14)]), new(2, LagHistory: [new(Start, 10, null)])],
            (_, nodes) => nodes.Count() == 2
        );

        Assert.Equal([new(Start, 11, 9), new LagPoint(later, 12, 14)], merged);
    }

    [Fact]
    public void A_group_is_clear_when_its_last_partition_is()
    {
        LagInfo falling = new(100, 5, -10, 10),
            slower = new(60, 7, -2, 30),
            growing = new(1, 20, 1, null);

        Assert.Equal(new LagInfo(160, 7, -12, 30), Lags.Sum([falling, Lags.None, slower]));
        Assert.Equal(new LagInfo(101, 20, -9, null), Lags.Sum([falling, growing]));
    }
}
