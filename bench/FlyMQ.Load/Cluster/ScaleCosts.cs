using System.Diagnostics;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Cluster;

/// <summary>What partitions and nodes cost, beginning with three empty nodes. Prints each row as soon as it is known.</summary>
internal sealed class ScaleCosts(LocalCluster cluster)
{
    private const double IdleSeconds = 4;

    public void OfNodes(int count)
    {
        Idle("no topic");
        cluster.GrowTo(count);
        Idle("no topic");
        var topic = new ReplicatedTopic(cluster, Cells.Sustained with { Partitions = count * (count - 1) }, count);
        topic.Create();
        topic.WriteToAll(cluster.Nodes[0]);
        Idle("each follows every other");
    }

    public void OfPartitions(int count)
    {
        var topic = new ReplicatedTopic(cluster, Cells.Sustained with { Partitions = count });
        var clock = Stopwatch.StartNew();
        topic.Create();
        topic.WriteToAll(cluster.Nodes[0]);
        Row($"{count} partitions created, each with a record on three nodes | {clock.Elapsed.TotalSeconds:F1} s");
        Row($"their Metadata answer to a client | {topic.MetadataBytes()} bytes");
        Idle($"{count} partitions");
        for (var node = 0; node < LocalCluster.Voters; node++)
        {
            Failover(topic, node);
        }

        clock.Restart();
        cluster.GrowTo(LocalCluster.Voters + 1);
        Row($"a fourth node, which gets only the metadata, serves | after {clock.Elapsed.TotalSeconds:F2} s");
        Idle($"{count} partitions");
        Row($"the snapshot of the metadata | {SnapshotBytes(cluster.Nodes[0])} bytes");
    }

    private long SnapshotBytes(BrokerProcess voter)
    {
        var (file, began) = (Path.Combine(voter.Folder, "metadata", "snapshot"), DateTime.UtcNow);
        voter.Kill();
        cluster.FlyMQOptions = ["--metadata.snapshot_every_commands=1"];
        voter.Start();
        cluster.Await("the start", cluster.IsWhole);
        cluster.Await("a snapshot", () => File.GetLastWriteTimeUtc(file) > began);
        return new FileInfo(file).Length;
    }

    private void Failover(ReplicatedTopic topic, int index)
    {
        cluster.Await("the first leaders", () => topic.Records() is not null, pauseSeconds: 0.3);
        var (victim, survivor) = (cluster.Nodes[index], cluster.Nodes[(index + 1) % LocalCluster.Voters]);
        var clock = Stopwatch.StartNew();
        victim.Kill();
        cluster.Await("the fencing", () => LocalCluster.BrokersKnownTo(survivor) == LocalCluster.Voters - 1);
        var fenced = clock.Elapsed.TotalSeconds;
        topic.WriteToAll(survivor);
        Row(
            $"node {index + 1} killed | fenced after {fenced:F2} s, all partitions written after {clock.Elapsed.TotalSeconds:F2} s"
        );

        clock.Restart();
        victim.Start();
        cluster.Await("the start", cluster.IsWhole);
        var serves = clock.Elapsed.TotalSeconds;
        cluster.Await("three replicas in sync", topic.IsInSync, pauseSeconds: 0.2);
        Row($"node {index + 1} started | serves after {serves:F2} s, in sync after {clock.Elapsed.TotalSeconds:F2} s");
    }

    private void Idle(string state)
    {
        cluster.Pause(2);
        cluster.AwaitIdle();
        var clock = Stopwatch.StartNew();
        var before = cluster.Nodes.ToDictionary(node => node, node => CpuClock.SecondsOf(node.ProcessId));
        cluster.Pause(IdleSeconds);
        var percent = before.ToDictionary(
            node => node.Key,
            node => 100 * (CpuClock.SecondsOf(node.Key.ProcessId) - node.Value) / clock.Elapsed.TotalSeconds
        );
        foreach (
            var role in cluster
                .Nodes.Index()
                .GroupBy(node => node.Index < LocalCluster.Voters ? "voter" : "other node", node => node.Item)
        )
        {
            var (mean, most) = (role.Average(node => percent[node]), role.Max(node => percent[node]));
            var (memory, files) = (role.Average(node => node.ResidentMiB), role.Average(OpenFiles));
            var what = $"{cluster.Nodes.Count} nodes, {state}: an idle {role.Key}";
            Row($"{what} | {mean:F2} % of a core (at most {most:F2}), {memory:F1} MiB, {files:F0} open files");
        }
    }

    private static int OpenFiles(BrokerProcess node) =>
        Directory.GetFileSystemEntries($"/proc/{node.ProcessId}/fd").Length;

    private static void Row(FormattableString columns) =>
        Console.WriteLine($"| {FormattableString.Invariant(columns)} |");
}
