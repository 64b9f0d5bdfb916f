using FlyMQ.Metadata.Control;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// What stays the same during a run. Times are shorter than in production, so that more happens in a second.
/// </summary>
internal sealed record ClusterSettings
{
    /// <summary>The topic begins on the first three.</summary>
    public int Nodes { get; init; } = 3;

    public int Partitions { get; init; } = 1;

    public int SegmentBytes { get; init; } = 500;

    public int MaxLagMs { get; init; } = 60_000;

    /// <summary>The usual time that a flush of the journal takes at most.</summary>
    public int FlushMs { get; init; } = 5;

    /// <summary>The share of the settler's turns that write a checkpoint.</summary>
    public double CheckpointShare { get; init; }

    /// <summary>The share of the settler's turns that apply retention.</summary>
    public double RetentionShare { get; init; }

    /// <summary>Null unless the topic is compacted too.</summary>
    public CompactionConfig? Compaction { get; init; }

    /// <summary>The keys of a compacted topic.</summary>
    public int Keys { get; init; }

    /// <summary>Null unless the cluster has a bucket.</summary>
    public TieringOptions? Tiering { get; init; }

    /// <summary>The topic begins as the copy of a source.</summary>
    public bool Mirrors { get; init; }

    public CleanerOptions Cleaner { get; init; } = new();

    /// <summary>Chooses which batches stay in the journal's files. Null if none do.</summary>
    public int? KeepingSeed { get; init; }

    public ControllerOptions Controller { get; init; } =
        new()
        {
            HeartbeatIntervalMs = 300,
            SessionTimeoutMs = 1200,
            BalanceDelayMs = 1500,
            BalancesLeaders = false,
        };

    /// <summary>
    /// Leaders drop slow followers, and nodes watch their disks and their contact. Without it a script can hold messages
    /// for as long as it likes.
    /// </summary>
    public bool StepsAside { get; init; }

    public PlantedFault Fault { get; init; }

    /// <summary>False leaves a loss to be found when it happens, and not as soon as it is possible.</summary>
    public bool ChecksElectable { get; init; } = true;
}
