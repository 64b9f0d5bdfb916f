using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>A fixed rate to one partition: the time from when a record is due until a consumer has it.</summary>
internal sealed class ClusterRateCell(string name, string title, Settings load) : ClusterCell(name, title, load)
{
    /// <summary>After the cells at full speed. They warm Kafka, but the disk pauses while a host takes their memory back.</summary>
    public override int StageOf(int round) => 1;

    protected override Figures Measure(Contestant contestant, LocalCluster cluster, ReplicatedTopic topic)
    {
        WarmMemory.Prepare(contestant, Nodes * FixedRate.BytesOf(topic.Settings));
        return MeasureLoad(contestant, cluster, topic, () =>
        {
            var rate = new FixedRate(topic.Settings);
            return (rate.Run(), rate.Acknowledged);
        });
    }
}
