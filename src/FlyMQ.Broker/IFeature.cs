using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker;

/// <summary>
/// How a feature plugs into a broker. It is built on the broker's <see cref="BrokerCore"/>, and starts no task while it is
/// unused. The broker disposes it after the partitions have closed, in the reverse order of the features.
/// </summary>
public interface IFeature : IAsyncDisposable
{
    /// <summary>Its part of the metrics page.</summary>
    IMetricsSection Metrics { get; }

    /// <summary>What the health check shows of it now, the worst first. Any thread, and without a wait.</summary>
    IEnumerable<FeatureProblem> Problems { get; }

    /// <summary>Adds its Kafka APIs, or wraps those of the broker.</summary>
    void AddApis(ApiRegistry apis) { }

    /// <summary>Starts the jobs that need a broker which serves.</summary>
    void Start() { }

    /// <summary>Ends the jobs that use coordinators or partitions. It may be called again.</summary>
    ValueTask StopAsync() => ValueTask.CompletedTask;

    /// <summary>Lets go of memory that is only kept for the next request.</summary>
    void GiveBackMemory() { }
}

/// <summary>Something that an operator should look at. The node stays ready.</summary>
/// <param name="Reason">A code for programs, which does not change between versions.</param>
public sealed record FeatureProblem(string Reason, string Message)
{
    /// <summary>The check of groups shows it, and not that of logs.</summary>
    public bool IsOfGroups { get; init; }

    /// <summary>Nothing fails, so any other problem of its check comes first.</summary>
    public bool IsMinor { get; init; }
}
