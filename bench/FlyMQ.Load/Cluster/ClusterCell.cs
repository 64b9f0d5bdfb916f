using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>A load on the three nodes that stay, with a new topic for each run.</summary>
internal abstract class ClusterCell(string name, string title, Settings load) : Cell(name, title, quick: true)
{
    /// <summary>Whether the last round also measures a Kafka that flushes.</summary>
    public bool HasFlushingKafka { get; init; }

    /// <summary>The number of nodes on which the topic is created.</summary>
    protected virtual int Nodes => LocalCluster.Voters;

    public override bool Includes(BrokerKind broker, bool isLastRound) =>
        !broker.FlushesTopics || (HasFlushingKafka && isLastRound);

    public sealed override Figures Measure(Contestant contestant)
    {
        var (cluster, seconds) = (contestant.Clusters.Of(contestant.Kind), contestant.Plan.Seconds);
        var topic = new ReplicatedTopic(cluster, load with { Seconds = seconds, WarmupSeconds = seconds / 3 }, Nodes);
        topic.Create(contestant.Kind.FlushesTopics);
        try
        {
            var figures = Measure(contestant, cluster, topic);
            return figures is { MegabytesPerSecond: > 0, CpuSecondsPerGigabyte: > 0 and < double.PositiveInfinity }
                ? figures with
                {
                    ResidentMiB = cluster.Nodes.Average(node => node.ResidentMiB),
                }
                : throw new IOException($"These figures cannot be: {figures}.");
        }
        finally
        {
            if (contestant.Clusters.IsWhole(contestant.Kind))
            {
                topic.Delete();
            }
        }
    }

    protected abstract Figures Measure(Contestant contestant, LocalCluster cluster, ReplicatedTopic topic);

    /// <summary>Measures a load, and checks that the topic has gained the records that it says were acknowledged.</summary>
    protected static Figures MeasureLoad(
        Contestant contestant,
        LocalCluster cluster,
        ReplicatedTopic topic,
        Func<(Result Result, long Acknowledged)> run
    )
    {
        var recordsBefore = topic.Records();
        contestant.Clusters.AwaitIdle();
        var (cpuBefore, compilerBefore) = (cluster.CpuSeconds, cluster.CompilerSeconds);
        using var disk = new DiskWatch(contestant.Work);
        var (result, acknowledged) = run();
        var diskUse = disk.End();
        var cpuSeconds = CpuSecondsAtEnd(contestant, cluster) - cpuBefore;
        var compilerSeconds = cluster.CompilerSeconds - compilerBefore;
        topic.Verify(recordsBefore + acknowledged);
        return new Figures
        {
            MegabytesPerSecond = result.MegabytesPerSecond(topic.Settings),
            P50Ms = result.LatencyMs(0.5),
            P99Ms = result.LatencyMs(0.99),
            P999Ms = result.LatencyMs(0.999),
            CpuSecondsPerGigabyte = cpuSeconds / (acknowledged * topic.Settings.RecordBytes / 1e9),
            Disk = diskUse,
            CompilerPercent = contestant.Kind.IsFlyMQ ? null : 100 * compilerSeconds / (compilerSeconds + cpuSeconds),
        };
    }

    /// <summary>FlyMQ still writes segments after a load, which counts. Kafka leaves that to the kernel.</summary>
    protected static double CpuSecondsAtEnd(Contestant contestant, LocalCluster cluster)
    {
        if (contestant.Kind.IsFlyMQ)
        {
            cluster.AwaitIdle();
        }

        return cluster.CpuSeconds;
    }
}
