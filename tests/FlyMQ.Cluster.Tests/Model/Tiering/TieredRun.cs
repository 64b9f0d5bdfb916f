using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>What a seed with a tiered topic adds to a <see cref="RandomRun"/>.</summary>
internal sealed class TieredRun(SimulatedCluster cluster)
{
    private const int SettlesMs = 600_000;

    private readonly World _world = cluster.World;
    private readonly TierChecks _checks = cluster.Tiers!;

    private CompactedTiers? Compacted => _checks.Tables is null ? null : field ??= new CompactedTiers(cluster, Await);

    public static ClusterSettings Tiered(ClusterSettings settings, World world) =>
        settings with
        {
            Tiering = new TieringOptions
            {
                MaxLagMs = world.Any(0, 500, 3000),
                CacheBytes = world.Any(1500, 1 << 20),
                CatalogIntervalMs = world.Any(100, 400, 1500),
                SweepIntervalMs = world.Any(500, 1500, 4000),
                RoundMs = world.Any(60, 200),
                RetentionIntervalMs = 0,
                RetryMs = 50,
                TrashMs = 4000,
                RangeBytes = world.Any(300, 1000, 4000),
                BlockBytes = world.Any(1, 400),
                RangesOfUpload = world.Any(1, 4, 32),
                RangesOfPage = world.Any(2, 5, 512),
            },
            // With keys the ledger knows transactions.
            Keys = world.Any(0, 15),
            RetentionShare = 0,
        };

    /// <param name="repeat">Takes the longest pause, and a step.</param>
    public void Begin(Action<int, Action> repeat)
    {
        var bucket = _checks.Bucket;
        (bucket.FailedShare, bucket.SlowShare) = (_world.Any(0, 0.02, 0.1), _world.Any(0, 0.005, 0.03));
        bucket.UsualMs = _world.Any(2, 10, 40);
        // A log that was cleaned on the disks is as old as the records that it has left, so the ledger could not say what expires.
        var isAlwaysTiered = Compacted is not null && _world.Chance(0.3);
        var expiresShare = Compacted is null || isAlwaysTiered ? _world.Any(0, 0, 0.01, 0.1) : 0;
        _checks.Retention = (ledger, config) =>
            _world.Chance(expiresShare) ? config with { RetentionMs = _world.NowMs - ledger.AllowRetention() } : config;
        var onAtMs =
            Compacted is null ? _world.Any(0, 0, 3000)
            : isAlwaysTiered ? 0
            : _world.Random.Next(8000);
        var backups = new RandomBackups(cluster);
        onAtMs += !isAlwaysTiered && _world.Chance(0.4) ? backups.SetKeyAfter(onAtMs) : 0;
        _world.After(onAtMs, () =>
            cluster.SwitchTiering(isOn: true, Compacted is null ? _world.Any(0, 0, 1500) : _world.Any(0, 1500, -1))
        );
        repeat(_world.Any(3000, 100_000), Interrupt);
        repeat(_world.Any(4000, 100_000, 100_000), isAlwaysTiered ? () => { } : SwitchOff);
        Compacted?.Begin(repeat, stopsUploads: !isAlwaysTiered);
        repeat(600, Consume);
        backups.Begin(repeat);
    }

    /// <summary>The cluster is whole. All records have to reach the bucket, be read from there, and leave no garbage.</summary>
    public void Finish()
    {
        _checks.Bucket.Mend();
        _checks.Retention = static (_, config) => config;
        cluster.SwitchTiering(isOn: true);
        Compacted?.Mend();
        Await(() => cluster.Ledgers.All(IsUploaded), "Not all records are uploaded, or their bytes are miscounted");
        Compacted?.Finish();
        Await(() => cluster.Ledgers.All(IsUploaded), "The cleaner has miscounted the bytes");
        Await(() => !_checks.Garbage.Any(), "The sweep leaves objects behind");
        foreach (var ledger in cluster.Ledgers)
        {
            TierConsumer? consumer = null;
            Await(
                () =>
                {
                    var isDone =
                        consumer is { HasEnded: true, Error: ErrorCode.None } && consumer.Position == ledger.End;
                    consumer =
                        consumer is { HasEnded: false } || isDone ? consumer : TryConsume(ledger, fromStart: true);
                    return isDone;
                },
                "The leader does not give all records"
            );
        }
    }

    /// <summary>
    /// Deletes the topic while the bucket fails and controllers change, and restores it about when it leaves the trash.
    /// Either the restored topic gets all objects, or the restore is refused. Nothing else is left.
    /// </summary>
    public void Delete()
    {
        _checks.Bucket.FailedShare = _world.Any(0, 0.05);
        // A listing of many pages seldom ends while calls fail.
        _world.After(20_000, _checks.Bucket.Mend);
        cluster.DeleteTopic();
        _world.After(_world.Random.Next(6000), cluster.Quorum.Depose);
        var options = cluster.Settings.Tiering!;
        _world.Run(
            (int)options.TrashMs
                + _world.Random.Next(-100, 2 * (int)(options.SweepIntervalMs + options.CatalogIntervalMs))
        );
        var deleted = cluster.Quorum.Topic!;
        var topic = new NewTopic(
            _world.NewId(),
            "restored",
            false,
            [.. deleted.Partitions.Select(p => p.Replicas)],
            deleted.Configs
        );
        var isRestored = cluster
            .Quorum.Commit(new RestoreTopic(_world.NewId(), topic, new(TierSource.Here, deleted.Id)))
            .IsOk;
        _world.Count(isRestored ? Happening.RestoredFromTrash : Happening.RestoreTooLate);
        Await(
            () =>
                _checks
                    .Bucket.Objects.Keys.Where(key => _checks.Keys.OwnerOrNull(key) is not null)
                    .ToHashSet()
                    .SetEquals(_checks.Copies.Values),
            "The deleted topic's objects stay, or the restored one lacks copies"
        );
    }

    private bool IsUploaded(Ledger ledger) =>
        _checks.PointerOf(ledger) is { } pointer
        && Offset.Max(pointer.Start, pointer.End) == ledger.End
        && pointer.Bytes == _checks.BytesOf(ledger);

    private void Await(Func<bool> isDone, string finding)
    {
        for (var endMs = _world.NowMs + SettlesMs; !isDone(); _world.Run(50))
        {
            if (_world.NowMs > endMs)
            {
                Assert.Fail(
                    $"{finding}: {string.Join(", ", cluster.Quorum.Topic!.Pointers)} {string.Join(' ', _checks.Garbage)}"
                );
            }
        }
    }

    private void Interrupt()
    {
        var (lastsMs, node) = (_world.Random.Next(200, 4000), _world.Random.Next(cluster.Nodes.Length + 1));
        _world.Tell($"The bucket is away for {lastsMs} ms, for node {node} or with 0 for all.");
        var endMs = _world.NowMs + lastsMs;
        _checks.Bucket.Refuses = (caller, _, _) => _world.NowMs < endMs && (node == 0 || caller == node);
    }

    // It deletes the tiered records, so their producers must be done with them.
    private void SwitchOff()
    {
        if (cluster.Ledgers.All(ledger => _checks.PointerOf(ledger)?.End <= ledger.KeptFrom(out _)))
        {
            _world.Count(Happening.TieringSwitchedOff);
            Array.ForEach(cluster.Ledgers, ledger => ledger.AllowDeletion(_checks.PointerOf(ledger)!.End));
            cluster.SwitchTiering(isOn: false);
            _world.After(_world.Any(0, 300, 2000), () => cluster.SwitchTiering(isOn: true));
        }
    }

    private void Consume() => TryConsume(_world.Any(cluster.Ledgers), fromStart: _world.Chance(0.2));

    private TierConsumer? TryConsume(Ledger ledger, bool fromStart)
    {
        var process = cluster.Processes.Find(p => p.Serves && p.Local.Open[ledger.Partition]?.View.IsLeader == true);
        if (process?.Local.Open[ledger.Partition] is not { View: var view } partition)
        {
            return null;
        }

        var from = fromStart
            ? view.LogStartOffset.Value
            : _world.Random.NextInt64(view.LogStartOffset.Value, view.LocalStartOffset.Value + 1);
        var consumer = new TierConsumer(process, partition, ledger);
        process.Start(consumer.Run(new Offset(from)));
        return consumer;
    }
}
