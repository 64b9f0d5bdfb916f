using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>The clusters of a comparison, one for each command. They stay from cell to cell, so that Java stays compiled.</summary>
internal sealed class WarmClusters(Plan plan, string work, CancellationToken interrupted)
{
    private readonly Dictionary<Delegate, LocalCluster> _running = [];

    public LocalCluster Of(BrokerKind kind)
    {
        if (!_running.TryGetValue(kind.Command, out var cluster))
        {
            _running[kind.Command] = cluster = new LocalCluster(kind, work, interrupted);
            cluster.GrowTo(LocalCluster.Voters);
            var seconds = Math.Min(plan.Seconds, 3);
            WarmUp.Run(cluster.Nodes, () => RunLap(cluster, seconds, seconds * (kind.IsFlyMQ ? 0.3 : 7)));
        }

        return cluster;
    }

    /// <summary>Whether the broker's cluster runs, and all of its nodes answer.</summary>
    public bool IsWhole(BrokerKind kind) =>
        _running.TryGetValue(kind.Command, out var cluster)
        && cluster.Nodes.All(node => LocalCluster.BrokersKnownTo(node) == cluster.Nodes.Count);

    /// <summary>All clusters share the cores, so the one that was measured last has to rest too.</summary>
    public void AwaitIdle()
    {
        foreach (var kind in plan.Brokers.DistinctBy(kind => kind.Command).Where(IsWhole))
        {
            Of(kind).AwaitIdle();
        }
    }

    public void End(BrokerKind kind)
    {
        if (_running.Remove(kind.Command, out var cluster))
        {
            cluster.Dispose();
        }
    }

    // Java compiles by the number of calls, so most requests are small. Few connections leave the compilers some CPU time.
    private static void RunLap(LocalCluster cluster, double seconds, double callSeconds)
    {
        var large = ClusterCells.Large with { Partitions = 18, Seconds = seconds };
        Run(ClusterCells.Paced with { Seconds = seconds }, settings => new FixedRate(settings).Run());
        Run(large, settings => new Produce(settings).Run());
        Run(large with { BatchRecords = 1, Connections = 3, Seconds = callSeconds }, settings =>
            new Produce(settings).Run()
        );

        void Run(Settings load, Action<Settings> run)
        {
            var topic = new ReplicatedTopic(cluster, load);
            topic.Create();
            run(topic.Settings);
            topic.Delete();
        }
    }
}
