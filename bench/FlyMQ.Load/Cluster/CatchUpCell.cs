using System.Diagnostics;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>A topic on two nodes gets an empty replica on the third. Unlike a restart, that leaves Kafka's node warm.</summary>
internal sealed class CatchUpCell(string name, string title, Settings load) : ClusterCell(name, title, load)
{
    private const double BytesForEachSecond = 200e6;

    protected override int Nodes => LocalCluster.Voters - 1;

    public override int StageOf(int round) => 2;

    protected override Figures Measure(Contestant contestant, LocalCluster cluster, ReplicatedTopic topic)
    {
        var settings = topic.Settings;
        var fill = new Produce(settings with { WarmupSeconds = 0, Seconds = 0.2 });
        while (fill.Acknowledged * settings.RecordBytes < settings.Seconds * BytesForEachSecond)
        {
            fill.Run();
        }

        WarmMemory.Prepare(contestant);
        contestant.Clusters.AwaitIdle();
        var (cpuBefore, clock) = (cluster.CpuSeconds, Stopwatch.StartNew());
        topic.AddReplicasOn(LocalCluster.Voters);
        cluster.Await("the new replicas", topic.IsInSync);
        var seconds = clock.Elapsed.TotalSeconds;
        var cpuSeconds = CpuSecondsAtEnd(contestant, cluster) - cpuBefore;
        topic.Verify(fill.Acknowledged);
        var gigabytes = fill.Acknowledged * settings.RecordBytes / 1e9;
        return new Figures
        {
            MegabytesPerSecond = gigabytes * 1000 / seconds,
            CpuSecondsPerGigabyte = cpuSeconds / gigabytes,
        };
    }
}
