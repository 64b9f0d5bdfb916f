using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>
/// The end of a tiered seed in which all nodes are lost. New ones restore the topic or the whole cluster from the newest
/// catalog. They have to give the ledger's records, and to take acks=all on all replicas, before and after the source goes.
/// </summary>
internal sealed class RestoredRun(SimulatedCluster source)
{
    private const int PatienceMs = 30_000;
    private const int CopiesMs = 600_000;

    /// <summary>No call of a dead node takes effect later.</summary>
    private const int LateMs = 3500;

    private readonly World _world = source.World;

    /// <summary>Whether the cluster is restored, or only the topic. With null the seed decides.</summary>
    public bool? IsWhole { get; init; }

    private ClusterImage? NewestCatalog =>
        source.Tiers!.Bucket.Objects.LastOrDefault(each => source.Tiers.Keys.CatalogOrNull(each.Key) is not null)
            is { Key: { } key, Value: var bytes }
            ? CatalogFormat.Decode(source.Tiers.Keys.CatalogOrNull(key)!.Value, bytes)
            : null;

    /// <param name="disturb">Runs a cluster under faults for a while.</param>
    public void Go(TieredRun tiered, Action<SimulatedCluster> disturb)
    {
        var heritage = Lose(tiered);
        _world.Tell($"The {(heritage.IsWhole ? "cluster" : "topic")} is restored.");
        _world.Count(heritage.IsWhole ? Happening.ClusterRestored : Happening.TopicRestored);
        var heir = new SimulatedCluster(_world, source.Settings with { Nodes = 3 }, heritage);
        var (bucket, disturbsAtOnce) = (heir.Tiers!.Bucket, _world.Chance(0.4));
        heir.SetMinInSync(ConfigResource.Topic(SimulatedCluster.TopicName), 2);
        heir.Producers.AddRange(heir.Ledgers.Select(l => new Producer(heir, l, id: 1000 + l.Partition, acks: -1)));
        if (disturbsAtOnce)
        {
            bucket.FailedShare = _world.Any(0, 0.1);
            disturb(heir);
            heir.Mend();
        }

        AwaitWrites(heir);
        ReadAll(heir);
        if (!disturbsAtOnce)
        {
            disturb(heir);
        }

        heir.Recover();
        Assert.True(_world.RunUntil(() => !heir.Quorum.Topic!.IsRestoring, CopiesMs), "The copies do not end.");
        foreach (
            var key in bucket
                .Objects.Keys.Where(key => key.StartsWith(Heritage.Keys.Root, StringComparison.Ordinal))
                .ToList()
        )
        {
            bucket.Objects.Remove(key);
        }

        _world.Tell("The source is deleted.");
        AwaitWrites(heir);
        heir.Recover();
        new TieredRun(heir).Finish();
        heir.Processes.ForEach(process => process.Logs.GiveBackMemory());
    }

    private static ImmutableArray<TierPointer> PointersOf(ClusterImage? image) =>
        image?.TopicOrNull(SimulatedCluster.TopicId)?.Pointers ?? [];

    private Heritage Lose(TieredRun tiered)
    {
        // The model of a compacted topic cannot forget records, so its catalog has to have them all.
        var isCompacted = source.Settings.Compaction is not null;
        // A catalog that is on its way may be one in which tiering is off.
        var isAtOnce =
            !isCompacted
            && _world.Chance(0.7)
            && !PointersOf(NewestCatalog).IsEmpty
            && source.Quorum.Topic!.Pointers is [var first, ..]
            && first.Continues(PointersOf(NewestCatalog)[0]);
        if (!isAtOnce)
        {
            source.Recover();
            tiered.Finish();
            while (
                !PointersOf(NewestCatalog)
                    .Select(pointer => pointer.Next)
                    .SequenceEqual(source.Ledgers.Select(l => l.End))
            )
            {
                _world.Run(200);
            }
        }

        source.IsLost = true;
        source.Producers.ForEach(producer => producer.MakesBatches = false);
        source.Processes.ToList().ForEach(process => process.Exit("is lost", losesPower: true));
        _world.Run(LateMs);
        (_world.SlowShare, _world.LostShare) = (0, 0);
        var catalog = NewestCatalog!;
        Ledger[] ledgers = [.. source.Ledgers.Zip(PointersOf(catalog), Restored)];
        return new Heritage(catalog, source.Tiers!.Bucket.Objects, ledgers, IsWhole ?? _world.Chance(0.5));

        Ledger Restored(Ledger ledger, TierPointer pointer)
        {
            if (pointer.Next < ledger.End)
            {
                _world.Count(Happening.RestoredBehindLedger);
            }

            var heirs = isCompacted ? ledger : ledger.CopyUpTo(pointer.Next);
            heirs.RestoredEnd = pointer.Next;
            return heirs;
        }
    }

    // No node restarts meanwhile, because a new leader epoch would hide a follower that is stuck.
    private void AwaitWrites(SimulatedCluster heir)
    {
        var sinceMs = _world.NowMs;
        heir.Producers.ForEach(producer => producer.MakesBatches = true);
        Assert.True(
            _world.RunUntil(
                () =>
                    heir.Ledgers.All(ledger => ledger.AcknowledgedAtMs > sinceMs)
                    && heir.Quorum.Topic!.Partitions.All(partition => !partition.IsUnderReplicated),
                PatienceMs
            ),
            $"Unwritable: the restored topic takes no acks=all on all replicas. {Describe.Topic(heir.Quorum.Topic)}"
        );
    }

    private void ReadAll(SimulatedCluster heir)
    {
        foreach (var ledger in heir.Ledgers)
        {
            for (var endMs = _world.NowMs + CopiesMs; !TryRead(heir, ledger); _world.Run(100))
            {
                Assert.True(_world.NowMs < endMs, "The leader does not give the restored records.");
            }
        }
    }

    private bool TryRead(SimulatedCluster heir, Ledger ledger)
    {
        var process = heir.Processes.Find(p => p.Local.Open[ledger.Partition]?.View.IsLeader == true);
        if (process?.Local.Open[ledger.Partition] is not { } partition)
        {
            return false;
        }

        var consumer = new TierConsumer(process, partition, ledger);
        process.Start(consumer.Run(partition.View.LogStartOffset));
        _world.RunUntil(() => consumer.HasEnded || !process.IsAlive, CopiesMs);
        return consumer is { HasEnded: true, Error: ErrorCode.None } && consumer.Position >= ledger.RestoredEnd;
    }
}
