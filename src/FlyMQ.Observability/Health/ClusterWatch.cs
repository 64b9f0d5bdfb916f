using FlyMQ.Metadata;

namespace FlyMQ.Observability.Health;

/// <summary>Finds a node's <see cref="ClusterFacts"/> in the image. Only the health monitor calls it.</summary>
public sealed class ClusterWatch(int nodeId)
{
    private ClusterImage? _image;
    private ClusterFacts _facts = new(IsCatchingUp: true, Behind: 0, Example: null, NodesAway: []);

    public ListenerRules Listeners { get; init; } = new(IsSpread: false, OnLoopback: []);

    public ClusterFacts Look(ClusterImage image, bool isDiskFull)
    {
        if (!ReferenceEquals(image, _image))
        {
            _image = image;
            _facts = Count(image);
        }

        // A node with a full disk would never catch up, and a client may have to reach it to make room (decision 0018).
        if (
            _facts.IsCatchingUp
            && image.BrokerOrNull(nodeId) is { IsActive: true }
            && (_facts.Behind == 0 || isDiskFull)
        )
        {
            _facts = _facts with { IsCatchingUp = false };
        }

        return _facts;
    }

    private ClusterFacts Count(ClusterImage image)
    {
        var behind = 0;
        string? example = null;
        foreach (var topic in image.TopicsById.Values)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var partition = topic.Partitions[i];
                if (
                    partition.HasLeader
                    && partition.Replicas.Contains(nodeId)
                    && !partition.Isr.Contains(nodeId)
                    && !partition.Adding.Contains(nodeId)
                )
                {
                    behind++;
                    example ??= $"{topic.Name}-{i}, which node {partition.Leader} leads";
                }
            }
        }

        return _facts with
        {
            Behind = behind,
            IsDemoted = image.BrokerOrNull(nodeId) is { IsDemoted: true },
            Example = example,
            Listeners = Listeners.ProblemOf(image, nodeId),
            NodesAway =
            [
                .. from broker in image.Brokers.Values where !broker.IsActive && broker.Id != nodeId select broker.Id,
            ],
        };
    }
}
