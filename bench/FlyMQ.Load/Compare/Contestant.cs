using System.Globalization;
using FlyMQ.Load.Cluster;

namespace FlyMQ.Load.Compare;

/// <summary>One of the compared brokers. Its process stays from cell to cell, because a Java broker needs a while until it is compiled.</summary>
internal sealed class Contestant(BrokerKind kind, Plan plan, string work, WarmClusters clusters, CancellationToken interrupted) : IDisposable
{
    /// <summary>The processor that a broker has to itself while it is under load. The load has the other one.</summary>
    public const string LoadedCore = "0";

    // A longer lap would exhaust a disk that is fast only in bursts.
    private const double MaxLapSeconds = 4;

    private BrokerProcess? _running;
    private int _topics;

    public string Name => kind.Name;

    public BrokerKind Kind => kind;

    public WarmClusters Clusters => clusters;

    /// <summary>The plan of the cell that is measured.</summary>
    public Plan Plan { get; set; } = plan;

    /// <summary>The folder of all brokers' data.</summary>
    public string Work => work;

    public CancellationToken Interrupted => interrupted;

    public BrokerProcess Running => _running ?? StartWarm();

    /// <summary>Another process of the same broker, over an empty folder.</summary>
    public BrokerProcess Another(string cores) => new(kind, cores, work, interrupted);

    /// <summary>The settings for a topic of their own on a broker.</summary>
    public Settings On(BrokerProcess broker, Settings load) => load with
    {
        Bootstrap = broker.Bootstrap, Topic = string.Create(CultureInfo.InvariantCulture, $"load-{++_topics}"), Seconds = Plan.Seconds, WarmupSeconds = Plan.Seconds / 5,
        RetentionBytes = Plan.RetentionBytes,
    };

    /// <summary>Ends the process. The next cell begins with a new one.</summary>
    public void Dispose()
    {
        clusters.End(kind);
        _running?.Dispose();
        _running = null;
    }

    private BrokerProcess StartWarm()
    {
        _running = Another(LoadedCore);
        var seconds = Math.Min(Plan.Seconds, MaxLapSeconds);
        var first = On(_running, Cells.Sustained);
        _running.StartUntilReady(first, create: true);
        new Topic(first).Delete();
        WarmUp.Run([_running], () =>
        {
            var settings = On(_running, Cells.Sustained with { Partitions = 10 }) with { Seconds = seconds, WarmupSeconds = 0 };
            new Topic(settings).Create();
            new Produce(settings).Run();
            if (Plan.RetentionBytes is null)
            {
                // The consumer begins at offset 0, which retention may have deleted.
                new Consume(settings with { Seconds = seconds / 2 }).Run();
            }

            // Java compiles by the number of calls, so most requests are small.
            new Produce(settings with { BatchRecords = 1, Seconds = kind.IsFlyMQ ? seconds / 4 : seconds * 2 }).Run();
            new Topic(settings).Delete();
        });
        return _running;
    }
}
