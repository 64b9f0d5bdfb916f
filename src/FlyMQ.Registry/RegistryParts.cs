using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry;

/// <summary>What the schema registry uses of its node, and its limits there.</summary>
public sealed record RegistryParts
{
    public required IMetadataQuorum Metadata { get; init; }

    public required IAuditTrail Audit { get; init; }

    public required MemoryGuard Guard { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>The most that all schemas may take.</summary>
    public required long MaxBytes { get; init; }

    public required int MaxConnections { get; init; }

    /// <summary>Whether a client without a password is served, as <c>User:ANONYMOUS</c>.</summary>
    public required bool AdmitsAnonymous { get; init; }

    /// <summary>Only this machine reaches the port.</summary>
    public required bool IsLoopback { get; init; }

    /// <summary>The host in <c>schemas.listen</c>.</summary>
    public required string Host { get; init; }
}
