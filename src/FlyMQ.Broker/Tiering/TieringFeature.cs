using FlyMQ.Base.Clocks;
using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Tiering;

namespace FlyMQ.Broker.Tiering;

/// <summary>Plugs tiered storage into a broker. Its threads begin when the cluster tiers its first topic.</summary>
public sealed class TieringFeature : IFeature
{
    private readonly BrokerCore _core;
    private volatile TierServices? _services;

    public TieringFeature(BrokerCore core, TierSettings settings)
    {
        (_core, Settings, var node) = (core, settings, core.Node);
        Metrics = new TieringSection(() => Tiers);
        core.Local.StartTiering = () => (_services = NewServices()).Tiers;
        core.Backups = Backups = new BackupsBeforeDeletion(node.Metadata, core.Local, () => Tiers, settings.Options)
        {
            HasBucket = HasBucket,
            TrashClock = settings.Options.TrashMs == 0 ? null : () => TimeOfDay.Of(node.Time).LatestMs,
        };
    }

    public TierSettings Settings { get; }

    /// <summary>This node's settings name a bucket.</summary>
    public bool HasBucket => Settings.NewStore is not null;

    /// <summary>Null until the cluster tiers a topic.</summary>
    public NodeTiers? Tiers => _services?.Tiers;

    public BackupsBeforeDeletion Backups { get; }

    public IMetricsSection Metrics { get; }

    public IEnumerable<FeatureProblem> Problems
    {
        get
        {
            if (Tiers?.Stoppage is { } reason)
            {
                yield return new("tiering_stopped", $"{reason} Records of tiered topics stay on the disk.");
            }

            if (TierLoss.In(_core.Node.Metadata.Image).Count() is > 0 and var incomplete)
            {
                yield return new(
                    "tiering_incomplete",
                    $"The bucket has lost records of {incomplete} partition{(incomplete == 1 ? "" : "s")}; flymq-cli tiering status says which."
                );
            }

            if (Tiers?.Parts.Events.HasFailed == true)
            {
                yield return new(
                    "tiering_failing",
                    "Tiered storage has had a failure in the last two minutes; the broker's log says which and why."
                );
            }

            if (Tiers?.HoldWarning is { } warning)
            {
                yield return new("retention_held", warning) { IsMinor = true };
            }
        }
    }

    public void GiveBackMemory() => Tiers?.Cache.Trim(isShort: true);

    public ValueTask DisposeAsync() => _services?.DisposeAsync() ?? ValueTask.CompletedTask;

    private TierServices NewServices() =>
        new(
            _core.Node.Metadata,
            _core.Local,
            _core.Partitions,
            _core.Groups,
            _core.Transactions.Coordinator,
            _core.Node.Nodes,
            Settings with
            {
                AgeMsOf = (id, offset) => (long)(_core.Arrivals.AgeOf(id, offset) * 1000 ?? 0),
            },
            _core.Node.Jobs
        );
}
