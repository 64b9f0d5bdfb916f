using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Records;
using FlyMQ.Tiering.Backups;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>What backups add to a <see cref="TieredRun"/>: requests on any node, and <c>backup.enable</c>.</summary>
internal sealed class RandomBackups(SimulatedCluster cluster)
{
    private readonly World _world = cluster.World;

    /// <returns>How long the key should hold before the topic gets a <c>remote.storage.enable</c> of its own.</returns>
    public int SetKeyAfter(int ms)
    {
        _world.After(ms, () => cluster.Set(ConfigResource.AllBrokers, TieringConfigs.Backup, "true"));
        return _world.Random.Next(1, 8000);
    }

    public void Begin(Action<int, Action> repeat) => repeat(_world.Any(1500, 100_000), Request);

    private void Request()
    {
        if (cluster.Processes.FindAll(process => process.Serves) is [_, ..] serving)
        {
            var process = serving[_world.Random.Next(serving.Count)];
            process.Start(Run(process));
        }
    }

    private IEnumerable<Wait> Run(BrokerProcess process)
    {
        var topic = cluster.Quorum.Topic;
        if (!Backup.Covers(topic))
        {
            yield break;
        }

        // A mirror's backup ends before its first open transaction, and at its savepoint.
        var ends = Array.ConvertAll(cluster.Ledgers, ledger => topic!.Mirror is null ? ledger.End
            : process.Local.Open[ledger.Partition] is { View.LastStableOffset: var stable } partition
                ? Offset.Min(stable, partition.Mirror?.UnsavedFrom ?? stable)
            : Offset.Zero);
        var backup = new Backup(process.Tiering!.Tiers).RunAsync(Backup.PartitionsOf([topic]), 3000, default);
        var isUnchanged = true;
        yield return Wait.Until(() =>
        {
            isUnchanged &= ReferenceEquals(cluster.Quorum.Topic?.Configs, topic!.Configs);
            return backup.IsCompleted;
        });
        var problems = backup.GetAwaiter().GetResult();
        foreach (var ledger in cluster.Ledgers.Where(_ => isUnchanged))
        {
            var (end, start) = (ends[ledger.Partition], cluster.Tiers!.PointerOf(ledger)?.Start ?? Offset.Zero);
            if (!problems.ContainsKey(SimulatedCluster.IdOf(ledger.Partition)) && end > start)
            {
                cluster.Tiers.CheckCataloged(ledger, end);
            }
        }
    }
}
