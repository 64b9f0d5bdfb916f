using FlyMQ.Admin.Routes;
using FlyMQ.Metadata;

namespace FlyMQ.Server.Tests.Admin.Routes;

public sealed class PartitionFaultsTests
{
    private static readonly PartitionImage[] Partitions =
    [
        new(1, default, 0, [1], [1]),
        new(1, default, 0, [1, 2], [1, 2]),
        new(2, default, 0, [2, 1], [2, 1]),
        new(2, default, 0, [2, 3], [2]),
        new(PartitionImage.NoLeader, default, 0, [3, 2], [3]),
    ];

    [Fact]
    public void While_all_nodes_answer_only_the_metadata_counts() =>
        Assert.Equal(
            (1, 0, 0),
            PartitionFaults.Of(Partitions, []) is var f ? (f.Offline, f.LeaderDown, f.ReplicaDown) : default
        );

    [Fact]
    public void A_partition_that_the_metadata_counts_is_not_counted_again_for_a_node_that_is_down() =>
        Assert.Equal(
            PartitionFaults.Of(Partitions, []) with
            {
                LeaderDown = 2,
                ReplicaDown = 2,
            },
            PartitionFaults.Of(Partitions, [2, 3])
        );
}
