using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>Producers that send with acks=all, as fast as the leaders answer.</summary>
internal sealed class ClusterProduceCell(string name, string title, Settings load) : ClusterCell(name, title, load)
{
    protected override Figures Measure(Contestant contestant, LocalCluster cluster, ReplicatedTopic topic)
    {
        // After this every follower has its logs, and fetches.
        topic.WriteToAll(cluster.Nodes[0]);
        WarmMemory.Prepare(contestant);
        var produce = new Produce(topic.Settings);
        return MeasureLoad(contestant, cluster, topic, () => (produce.Run(), produce.Acknowledged));
    }
}
