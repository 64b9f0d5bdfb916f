using FlyMQ.Metadata;

namespace FlyMQ.Broker;

/// <summary>What this process knows of its data folder, and tells the cluster when it registers.</summary>
public sealed record NodeStart
{
    /// <summary>Names the data folder. It is durable, and new when the folder was wiped.</summary>
    public Guid DirectoryId { get; init; }

    /// <summary>What this process registers as; null for a random id.</summary>
    public Guid? IncarnationId { get; init; }

    /// <summary>Stores the next generation of a cluster node's folder, and returns it; null if the folder keeps none.</summary>
    public Func<FolderGeneration>? AdvanceGeneration { get; init; }

    /// <inheritdoc cref="Metadata.Commands.RegisterBroker.MayHaveLostRecords"/>
    public bool MayHaveLostRecords { get; init; }

    /// <summary>The last process has not stopped cleanly, or the folder cannot prove that it has.</summary>
    public bool HasCrashed { get; init; }

    /// <summary>The age of the health probe's write to the data folder; 0 while there is none.</summary>
    public Func<long> ProbeMs { get; init; } = static () => 0;
}
