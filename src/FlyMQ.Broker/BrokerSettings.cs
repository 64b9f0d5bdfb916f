using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Probing;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Partitions;
using FlyMQ.Replication.Cluster;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;

namespace FlyMQ.Broker;

/// <summary>The settings of a broker's listeners, handlers and coordinators.</summary>
public sealed record BrokerSettings
{
    public string? Rack { get; init; }

    public required IReadOnlyList<ListenerBinding> Listeners { get; init; }

    /// <summary>The address that clients are told, by listener. Without a port it is the one that the listener got.</summary>
    public required IReadOnlyDictionary<string, (string Host, int? Port)> Advertised { get; init; }

    public required NetworkLimits Network { get; init; }

    /// <summary>The rules of authentication, for listeners that have it.</summary>
    public SaslOptions Sasl { get; init; } = new();

    /// <summary>Checks the tokens of OAUTHBEARER; null where that is not enabled.</summary>
    public BearerTokens? Bearer { get; init; }

    /// <summary>The certificates of listeners that have TLS.</summary>
    public TlsOptions Tls { get; init; } = new();

    /// <summary>Is told who logs in and out; null when nobody wants to know.</summary>
    public IAuthenticationObserver? Authentication { get; init; }

    /// <summary>The time that clients' quotas look back on.</summary>
    public QuotaWindows Quotas { get; init; } = new();

    public ReplicationOptions Replication { get; init; } = new();

    public required FetchLimits Fetch { get; init; }

    public required TopicDefaults Topics { get; init; }

    public required CoordinatorOptions Groups { get; init; }

    public required ProducerOptions Producers { get; init; }

    /// <summary>The bounds on how many topics, partitions and groups have metrics of their own.</summary>
    public required MeasuringLimits Measuring { get; init; }

    public required TelemetryLimits Telemetry { get; init; }

    /// <summary>Passes clients' own metrics on; null when they go nowhere.</summary>
    public IClientMetricsForwarder? ClientMetrics { get; init; }

    /// <summary>Decides which requests are traced; null when none is.</summary>
    public RequestTracing? Tracing { get; init; }

    /// <summary>The settings by which the broker writes to itself now and then.</summary>
    public CanaryOptions Canary { get; init; } = new() { Enabled = false };

    /// <summary>Wraps the handler of clients' produces; null for the handler as it is.</summary>
    public ProduceDecorator? AroundProduce { get; init; }

    /// <summary>Checks the records of topics that ask for it; null in a broker without a schema registry.</summary>
    public NewSchemaCheck? SchemaChecks { get; init; }

    /// <summary>The levels of the loggers, which clients can read and change.</summary>
    public required LogLevels LogLevels { get; init; }
}
