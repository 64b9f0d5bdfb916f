using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Mirroring.Groups;
using FlyMQ.Mirroring.Handlers;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Mirroring;

/// <summary>Plugs mirrors into a broker: the copying of its partitions, and what it tells the mirrors of other clusters.</summary>
public sealed class MirrorsFeature : IFeature
{
    private volatile MirrorServices? _copying;
    private IAsyncDisposable? _control;

    /// <param name="seal">Encrypts the credentials of mirrors.</param>
    public MirrorsFeature(BrokerCore core, SourceSeal seal)
    {
        (Core, Seal) = (core, seal);
        Groups = new MirroredGroups(core.Groups, core.Creation, core.Node.Metadata, core.Node.Time);
        Metrics = new MirrorsSection(this);
        core.Local.MirrorsChanged = () => (_copying ??= NewCopying()).OnChanged();
        core.Local.LeadershipChanged += (_, _) => _copying?.OnChanged();
    }

    public BrokerCore Core { get; }

    public SourceSeal Seal { get; }

    public MirroredGroups Groups { get; }

    public MirrorChecks Checks { get; } = new();

    public SchemaCopies SchemaCopies { get; } = new();

    /// <summary>Null until the cluster has a mirror.</summary>
    public MirrorServices? Copying => _copying;

    /// <summary>Starts the controller's rounds. It is set before the start, and null on a node that cannot get a mirror.</summary>
    public Func<IAsyncDisposable>? StartControl { get; set; }

    public IMetricsSection Metrics { get; }

    public IEnumerable<FeatureProblem> Problems =>
        Checks.IsAnyFailing
            ? [new("mirror_failing", "A mirror does not follow its source; flymq-cli mirror status says why.")]
            : [];

    public void AddApis(ApiRegistry apis)
    {
        var (metadata, time) = (Core.Node.Metadata, Core.Node.Time);
        apis.Wrap<MetadataRequest, MetadataResponse>(inner => new SchemaTellingHandler(
            new HistoryTellingHandler(new CopyTellingHandler(inner, metadata), metadata, time),
            metadata,
            time
        ));
        apis.Wrap<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(
            inner => new UserTellingHandler(inner, metadata, time)
        );
    }

    public void Start() => _control = StartControl?.Invoke();

    public ValueTask StopAsync() => _control?.DisposeAsync() ?? ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _copying?.DisposeAsync() ?? ValueTask.CompletedTask;

    private MirrorServices NewCopying()
    {
        var node = Core.Node;
        var events = new MirrorEvents(node.Loggers.CreateLogger("FlyMQ.Mirrors"));
        var readers = Core.Memory.Threads.FileReaders;
        return new(
            new MirrorParts(
                node.Metadata,
                Core.Partitions,
                node.Logs,
                Seal,
                node.Work,
                node.Guard,
                readers,
                node.Jobs,
                events,
                SchemaCopies
            )
        );
    }
}
