using System.Diagnostics;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Faults;

/// <summary>The soak's faults after which one node may lack records, and does not know it.</summary>
internal sealed class DamageFaults(ClusterUnderTest cluster, Load load, ClusterChaos chaos, Random random)
{
    public static IReadOnlyList<Fault> Kinds { get; } =
    [Fault.ClockJump, Fault.OldCopy, Fault.OldSnapshot, Fault.KillAllAndDamage];

    public async Task MakeAsync(Fault fault, int node)
    {
        await (
            fault switch
            {
                Fault.ClockJump => JumpAsync(node),
                Fault.KillAllAndDamage => chaos.KillAllAsync(() => FlipAsync(node)),
                _ => StartFromOldFolderAsync(node, isSnapshot: fault == Fault.OldSnapshot),
            }
        );
        await chaos.HealAsync();
        // The manual tells an operator to do so. A few of them would fill the small disk.
        foreach (var setAside in Directory.GetDirectories(cluster.DataOf(node), "damaged-*"))
        {
            Directory.Delete(setAside, recursive: true);
        }
    }

    private Task FlipAsync(int node)
    {
        var isFlipped = JournalDamage.TryFlipLastRecord(cluster.DataOf(node));
        chaos.Require(isFlipped, $"a record in the journal of node {node}", "none");
        return Task.CompletedTask;
    }

    private async Task JumpAsync(int node)
    {
        cluster.ClockOf(node)!.SetAhead(days: 30);
        await ExcuseLeaderAsync(TimeSpan.FromSeconds(random.Next(5, 9)));
        cluster.ClockOf(node)!.SetAhead(days: 0);
        await ExcuseLeaderAsync(TimeSpan.FromSeconds(4));

        // Retention goes by the leader's clock, as in Kafka.
        Task ExcuseLeaderAsync(TimeSpan time)
        {
            var clock = Stopwatch.StartNew();
            return chaos.UntilAsync("time to pass", () =>
            {
                foreach (var partition in load.Topics.Present.SelectMany(topic => topic.Partitions))
                {
                    partition.SeeClockAhead(node);
                }

                return clock.Elapsed < time ? "too little" : null;
            });
        }
    }

    private async Task StartFromOldFolderAsync(int node, bool isSnapshot)
    {
        await (isSnapshot ? Task.CompletedTask : chaos.StopAsync(node));
        var copy = await FolderCopy.TakeAsync(cluster, node);
        if (!isSnapshot)
        {
            chaos.Start(node);
        }

        await chaos.HealAsync();
        await chaos.ProgressAsync();
        await chaos.HoldAsync(1000, 4000);
        var withAll = random.Next(2) == 0;
        cluster.Note($"node {node} gets its old folder{(withAll ? ", while all are down" : "")}");
        if (withAll)
        {
            await chaos.KillAllAsync(copy.RestoreAsync);
            return;
        }

        await chaos.KillAsync(node);
        await copy.RestoreAsync();
        chaos.Start(node);
    }
}
