using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker;

/// <summary>What a node has before its broker, and what all its parts work with.</summary>
public sealed record NodeContext
{
    public required int NodeId { get; init; }

    public required string DataDir { get; init; }

    public required IMetadataQuorum Metadata { get; init; }

    /// <summary>The connections to the other nodes of the cluster; null on a single node.</summary>
    public INodeNetwork? Nodes { get; init; }

    public required ILogStore Logs { get; init; }

    public required ConfigResolver Configs { get; init; }

    public WorkLimits Work { get; init; } = WorkLimits.Plenty;

    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>Decides who may do what; null when everybody may do everything.</summary>
    public Authorizer? Authorizer { get; init; }

    public IAuditTrail Audit { get; init; } = NoAuditTrail.Instance;

    public required TimeProvider Time { get; init; }

    /// <summary>Makes the background jobs, on the clock of <see cref="Time"/>.</summary>
    public required JobBoard Jobs { get; init; }

    public required ILoggerFactory Loggers { get; init; }

    /// <summary>Is told the reason when the broker cannot go on.</summary>
    public required Action<string> Failed { get; init; }
}
