using System.Diagnostics;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Measuring;

/// <summary>Runs a busy loop for each core beside the load. The cluster must not take that for a fault.</summary>
internal static class BusyMachine
{
    public static async Task RunAsync(Load load, ClusterChaos chaos, TimeSpan time, TextWriter output)
    {
        var cluster = load.Cluster!;
        await chaos.HealAsync();
        var logs = new NodeLogs(cluster);
        cluster.Routes.Changes.Reset();
        cluster.Note($"{Environment.ProcessorCount} busy loops");
        // Each ends with this process. It has a session, as a node has, for Linux may share out the cores by session.
        var loops = Enumerable
            .Range(0, Environment.ProcessorCount)
            .Select(_ => Process.Start("setsid", ["sh", "-c", "while kill -0 $PPID; do :; done 2> /dev/null"]))
            .ToList();
        try
        {
            await chaos.HoldAsync((int)time.TotalMilliseconds, (int)time.TotalMilliseconds);
        }
        finally
        {
            foreach (var loop in loops)
            {
                loop.Kill();
                loop.Dispose();
            }

            var (elections, isrChanges) = cluster.Routes.Changes.Counts;
            var (fenced, demoted, controllers) = (logs.Fenced.Count, logs.Demoted.Count, logs.Controllers.Count);
            var counts =
                $"fencings {fenced}, demotions {demoted}, Raft elections {controllers}, "
                + $"partition elections {elections}, ISR changes {isrChanges}";
            await output.WriteLineAsync($"beside {loops.Count} busy loops: {counts}");
            if (fenced + demoted + controllers + elections > 0)
            {
                load.Report(Wrong.Unsteady, "no fencing and no election", counts);
            }
        }
    }
}
