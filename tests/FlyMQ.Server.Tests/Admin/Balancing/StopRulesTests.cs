using System.Collections.Immutable;
using FlyMQ.Admin.Balancing;
using FlyMQ.Metadata;

namespace FlyMQ.Server.Tests.Admin.Balancing;

/// <summary>Each digit is a node. 1, 2 and 3 vote, and min.insync.replicas is 2.</summary>
public sealed class StopRulesTests
{
    [Theory]
    [InlineData(1, "1234", "123", "123", "")]
    [InlineData(1, "1234", "123", "12", "min_insync_replicas")]
    [InlineData(3, "1234", "123", "12", "")]
    [InlineData(1, "123", "124", "124", "min_insync_replicas")]
    [InlineData(1, "124", "124", "124", "quorum")]
    [InlineData(4, "124", "124", "124", "")]
    [InlineData(4, "1234", "4", "4", "last_copy")]
    [InlineData(1, "12", "123", "13", "quorum last_copy")]
    public void A_node_can_stop_if_quorum_and_partitions_do_without_it(
        int node,
        string working,
        string replicas,
        string isr,
        string reasons
    )
    {
        static ImmutableArray<int> Ids(string digits) => [.. digits.Select(digit => digit - '0')];

        var partition = new PartitionImage(Ids(isr)[0], default, 0, Ids(replicas), Ids(isr));
        var obstacles = StopRules.Obstacles(node, [1, 2, 3], Ids(working).ToHashSet(), [("orders-0", partition, 2)]);
        Assert.Equal(reasons, string.Join(' ', obstacles.Select(o => o.Reason)));
    }
}
