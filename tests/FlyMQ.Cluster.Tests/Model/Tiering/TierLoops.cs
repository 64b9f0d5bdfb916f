using FlyMQ.Base.Files;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Catalogs;
using FlyMQ.Tiering.Restoring;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>Gives the real classes of tiering a process's clock, quorum and bucket, and calls their rounds.</summary>
internal sealed class TierLoops
{
    private readonly BrokerProcess _process;
    private readonly TierChecks _checks;

    public TierLoops(BrokerProcess process, TierChecks checks, TieringOptions options)
    {
        (_process, _checks) = (process, checks);
        var store = checks.Bucket.ClientOf(process);
        Tiers = new NodeTiers(
            new TierParts
            {
                NodeId = process.Machine,
                Store = () => store,
                Prefix = TierChecks.Prefix,
                Options = options,
                Producers = new ProducerOptions(),
                Cleaner = () => process.Cluster.Settings.Cleaner with { BackoffMs = options.RoundMs },
                Image = () => process.Image,
                ProposeAsync = process.ProposeAsync,
                OnDiskAsync = OnDiskAsync,
                Discard = process.Local.Discard,
                PauseAsync = PauseAsync,
                Time = process.Clock,
                NewId = World.NewId,
                Events = new TieringEvents(process.Log, process.Clock),
            }
        );
    }

    public NodeTiers Tiers { get; }

    private World World => _process.World;

    private PlantedFault Fault => _process.Cluster.Settings.Fault;

    public void Start()
    {
        _process.Start(Repeat(ApplyRetention, new TierUpkeep(Tiers).RunOnceAsync));
        var writer = new CatalogWriter(Tiers);
        var isController = false;
        SourceCopier? copier = null;
        _process.Start(Repeat(Look, () => isController ? writer.RunOnceAsync() : Task.CompletedTask));

        // A node that is cut off goes on believing what it knew.
        void Look()
        {
            var quorum = _process.Cluster.Quorum;
            isController = quorum.Feeds(_process.Machine) ? quorum.Leader == _process.Node : isController;
            if (copier is null && _process.Image.Topics.Values.Any(topic => topic.IsRestoring))
            {
                copier = new SourceCopier(Tiers, () => isController);
                _process.Start(Repeat(static () => { }, copier.RunOnceAsync));
            }

            if (Fault == PlantedFault.SweepsByOwnImage && isController && _process.Image.Tiers is not null)
            {
                _ = new Sweep(Tiers, _process.Image with { Version = 0 }).RunAsync();
            }
        }
    }

    private IEnumerable<Wait> Repeat(Action before, Func<Task> round)
    {
        while (true)
        {
            yield return Wait.For(World.Random.Next(1, 2 * Tiers.Parts.Options.RoundMs));
            before();
            var running = round();
            yield return Wait.Until(() => running.IsCompleted);
            new ValueTask(running).Done();
        }
    }

    private Task PauseAsync(int ms)
    {
        var waited = new TaskCompletionSource();
        _process.After(ms, waited.SetResult);
        return waited.Task;
    }

    private async Task OnDiskAsync(Action work)
    {
        await PauseAsync(World.Delay(3));
        work();
    }

    // The round follows in the same step, because the ledger allows retention only as far as it is now.
    private void ApplyRetention()
    {
        var (store, node) = (_process.Logs.Store, _process.Node);
        foreach (var tiered in Tiers.Logs())
        {
            var (log, ledger) = (tiered.Partition.Log, _process.Cluster.Ledgers[tiered.Partition.Id.Partition]);
            log.Config = _checks.Retention(ledger, _process.Local.LogConfig);
            // A leader with an old image may miss an object that was swept. Nothing else may stop the cleaner.
            if (tiered.Cleaning?.Failure is { } failure)
            {
                Assert.Contains(_checks.Keys.Topics, failure, StringComparison.Ordinal);
            }

            if (Fault == PlantedFault.FreesBeforeCatalog)
            {
                tiered.OnCatalog(new ObjectId(long.MaxValue, Guid.Empty));
            }

            if (store.Failure is null && node is { DiskHangs: false, ExtraFlushMs: 0 } && World.Chance(0.3))
            {
                Expire(log, ledger);
            }
        }
    }

    private void Expire(Storage.IPartitionLog log, Ledger ledger)
    {
        var before = log.StartOffset;
        try
        {
            log.ApplyRetention();
        }
        catch (StorageShortageException e)
        {
            World.Tell($"The settler of node {_process.Machine} tries again: {e.Message}");
        }

        // A follower's checkpoint may also show a start that it has adopted.
        if (log.StartOffset > Offset.Max(before, ledger.MayStartAt))
        {
            World.Count(Happening.LocalRetention);
            World.Tell($"Node {_process.Machine} keeps partition {ledger.Partition} from {log.StartOffset} on.");
            _checks.CheckCataloged(ledger, log.StartOffset);
        }
    }
}
