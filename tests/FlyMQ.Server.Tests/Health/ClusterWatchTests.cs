using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Observability.Health;
using FlyMQ.Records;

namespace FlyMQ.Server.Tests.Health;

/// <summary>Node 2 is back, and is not in sync in the one partition, which node 1 leads.</summary>
public sealed class ClusterWatchTests
{
    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);

    private readonly ClusterWatch _watch = new(nodeId: 2);
    private ClusterImage _image = ClusterImage.Empty;

    public ClusterWatchTests()
    {
        foreach (var id in (int[])[1, 2, 3])
        {
            Apply(new RegisterBroker(Guid.NewGuid(), id, Guid.NewGuid(), [], null, StartFenced: false));
        }

        Apply(
            new CreateTopics(
                Guid.NewGuid(),
                [
                    new NewTopic(
                        Orders.TopicId,
                        "orders",
                        false,
                        [
                            [1, 2, 3],
                        ],
                        ImmutableSortedDictionary<string, string>.Empty
                    ),
                ]
            )
        );
        SetIsr(1, 3);
    }

    [Fact]
    public void A_node_catches_up_once_and_later_lag_does_not_make_it_unready()
    {
        Assert.Equal(
            "catching_up: This node is not in sync in 1 partition(s), such as orders-0, which node 1 leads. "
                + "It has not caught up since its start.",
            Judge().Ready?.Line
        );
        SetIsr(1, 2, 3);
        Assert.Equal("healthy", Judge().Body.Status);
        SetIsr(1, 3);
        Assert.Equal((null, "replicas_behind"), (Judge().Ready, Judge().Body.Checks.Cluster.Reason));
    }

    [Fact]
    public void A_full_disk_ends_the_wait_and_is_named()
    {
        var verdict = Judge(isDiskFull: true);
        Assert.Null(verdict.Ready);
        Assert.EndsWith("Its disk is full.", verdict.Body.Checks.Cluster.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_partition_without_a_leader_is_not_waited_for()
    {
        foreach (var id in (int[])[3, 1])
        {
            Apply(
                new ChangeBrokerState(
                    Guid.NewGuid(),
                    id,
                    _image.Brokers[id].Epoch,
                    Fenced: true,
                    InControlledShutdown: false
                )
            );
        }

        Assert.Null(Judge().Ready);
        Assert.Equal("These nodes are fenced or shut down: 1, 3.", Judge().Body.Checks.Cluster.Message);
    }

    private HealthVerdict Judge(bool isDiskFull = false) =>
        Facts.Verdict(
            Facts.Well with
            {
                Serving = Facts.Serving with { Cluster = _watch.Look(_image, isDiskFull), StorageFull = isDiskFull },
            }
        );

    private void SetIsr(params int[] isr)
    {
        var partition = _image.PartitionOrNull(Orders)!;
        Apply(
            new AlterPartition(
                Guid.NewGuid(),
                1,
                _image.Brokers[1].Epoch,
                [new PartitionChange(Orders.TopicId, 0, partition.LeaderEpoch, partition.PartitionEpoch, [.. isr])]
            )
        );
        Assert.Equal(isr, _image.PartitionOrNull(Orders)!.Isr.Order());
    }

    private void Apply(MetadataCommand command) => _image = MetadataStateMachine.Apply(_image, command).Image;
}
