using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>A registered broker (KIP-631).</summary>
/// <param name="Epoch">Given by the state machine at registration; a request that names an older one is a request of an earlier life.</param>
/// <param name="IncarnationId">Drawn by the process at its start, so that a repeated registration of one life is recognised.</param>
/// <param name="Fenced">A fenced broker leads nothing and is not told to clients.</param>
public sealed record BrokerImage(
    int Id,
    long Epoch,
    Guid IncarnationId,
    ImmutableArray<BrokerEndpoint> Endpoints,
    string? Rack,
    bool Fenced,
    bool InControlledShutdown)
{
    /// <summary>Names the broker's data folder. Another one under the same broker id has none of its records.</summary>
    public Guid DirectoryId { get; init; }

    /// <summary>The <c>min.insync.replicas</c> of the broker's own configuration; 0 if it has not told.</summary>
    public int MinInSyncReplicas { get; init; }

    /// <summary>Where the other nodes reach it, as host:port; null if it has not told.</summary>
    public string? Address { get; init; }

    /// <summary>The folder that <see cref="DirectoryId"/> has replaced.</summary>
    public Guid FormerDirectoryId { get; init; }

    /// <summary>Its disk is far slower than the others'. It leads, and is in sync, only where it is needed.</summary>
    public bool IsDemoted { get; init; }

    /// <summary>The last <see cref="FolderGeneration"/> that this process has told of; 0 if only its incarnation has one.</summary>
    internal int Generation { get; init; }

    /// <summary>May be given leadership and new replicas.</summary>
    public bool IsActive => !Fenced && !InControlledShutdown;

    /// <summary>Whether a process has the folder that this registration has replaced, on another machine.</summary>
    public bool HasReplaced(Guid directoryId, string? address) =>
        directoryId != Guid.Empty && directoryId == FormerDirectoryId && address != Address;

    public BrokerEndpoint? EndpointOf(string listener)
    {
        foreach (var endpoint in Endpoints)
        {
            if (string.Equals(endpoint.Listener, listener, StringComparison.OrdinalIgnoreCase))
            {
                return endpoint;
            }
        }

        return null;
    }
}
