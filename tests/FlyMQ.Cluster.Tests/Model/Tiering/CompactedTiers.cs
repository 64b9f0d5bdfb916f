using FlyMQ.Metadata;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>What a compacted topic adds to a <see cref="TieredRun"/>.</summary>
/// <param name="awaitThat">Runs the world until something holds, or fails with a finding.</param>
internal sealed class CompactedTiers(SimulatedCluster cluster, Action<Func<bool>, string> awaitThat)
{
    private const string Policy = "cleanup.policy";
    private const string CopyDisable = "remote.log.copy.disable";

    /// <summary>Longer than a tombstone stays, and than <c>max.compaction.lag.ms</c>.</summary>
    private const int QuietMs = 3000;

    private readonly World _world = cluster.World;
    private readonly TierChecks _checks = cluster.Tiers!;

    public void Begin(Action<int, Action> repeat, bool stopsUploads)
    {
        repeat(_world.Any(3000, 100_000, 100_000), () =>
            Set(Policy, _world.Any("delete", "compact,delete", "compact,delete"))
        );
        repeat(_world.Any(3000, 100_000), () =>
            Set(CopyDisable, stopsUploads && _world.Chance(0.4) ? "true" : "false")
        );
        repeat(700, () => Consume(_world.Any(cluster.Ledgers), _world.Any(5, 30, 200)));
    }

    public void Mend()
    {
        Set(Policy, "compact,delete");
        Set(CopyDisable, "false");
    }

    /// <summary>The cleaner has to do all that is due, and then to leave the bucket alone.</summary>
    public void Finish()
    {
        // A tiny map of keys takes hundreds of passes, so each that gets further earns new time.
        while (!cluster.Ledgers.All(IsClean))
        {
            var before = CleanedOffsets();
            awaitThat(() => CleanedOffsets() > before || cluster.Ledgers.All(IsClean), "The bucket is not cleaned");
        }

        var (calls, quietFromMs) = (_checks.Bucket.Calls.Count, _world.NowMs);
        awaitThat(
            () =>
            {
                var isBusy = _checks
                    .Bucket.Calls.Skip(calls)
                    .Any(call => call.Key.EndsWith(".data", StringComparison.Ordinal));
                (calls, quietFromMs) = (_checks.Bucket.Calls.Count, isBusy ? _world.NowMs : quietFromMs);
                return _world.NowMs >= quietFromMs + QuietMs;
            },
            "A quiet topic is downloaded again and again"
        );
        foreach (var ledger in cluster.Ledgers)
        {
            var consumer = Consume(ledger, pauseMs: 5);
            awaitThat(
                () =>
                    (
                        consumer = consumer is { HasEnded: true, IsComplete: false }
                            ? Consume(ledger, pauseMs: 5)
                            : consumer
                    ).IsComplete,
                "The table cannot be read"
            );
        }
    }

    private long CleanedOffsets() => cluster.Ledgers.Sum(ledger => _checks.PointerOf(ledger)!.CleanedBelow.Value);

    private bool IsClean(Ledger ledger)
    {
        var pointer = _checks.PointerOf(ledger)!;
        var config = cluster.Settings.Compaction!;
        var leader = cluster
            .Processes.Select(p => p.Local.Open[ledger.Partition])
            .FirstOrDefault(p => p?.View.IsLeader == true);
        var due = config is { MinDirtyRatio: > 0, MaxLagMs: long.MaxValue } ? Offset.Zero : leader?.Log.ClosedBelow;
        // Records from a clock that was ahead are not old yet.
        return (
                Offset.Max(pointer.Start, pointer.CleanedBelow) >= due
                || Array.Exists(cluster.Nodes, node => node.HasHadWrongClock)
            )
            && !_checks
                .RangesOf(ledger)
                .SelectMany(range => range.Batches())
                .Any(batch =>
                    batch.Header.NextOffset < pointer.CleanedBelow
                    && !(
                        batch.Header.HasDeleteHorizon
                        && batch.Header.BaseTimestamp > World.StartUnixMs + _world.NowMs + QuietMs
                    )
                    && batch.Records.Exists(record => record.Value is null && record.Offset >= pointer.Start.Value)
                );
    }

    private TableConsumer Consume(Ledger ledger, int pauseMs)
    {
        var starts = cluster.Processes.Select(p => p.Local.Open[ledger.Partition]?.View.LogStartOffset ?? Offset.Zero);
        var consumer = new TableConsumer(cluster, ledger, starts.DefaultIfEmpty().Max(), pauseMs);
        _world.After(0, consumer.Fetch);
        return consumer;
    }

    private void Set(string key, string value) =>
        cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), key, value);
}
