using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Features;

namespace FlyMQ.Verification.Running;

/// <summary>The options of a run.</summary>
internal sealed record LoadOptions
{
    public required TimeSpan Duration { get; init; }
    /// <summary>Decides every choice that is made; threads and the broker add their own order.</summary>
    public required int Seed { get; init; }
    /// <summary>The values of <c>storage.sync</c> that the broker is started with, one at each start.</summary>
    public IReadOnlyList<string> SyncModes { get; init; } = ["commit", "interval", "none"];
    public int Topics { get; init; } = 200;
    public int Producers { get; init; } = 12;
    /// <summary>Consumer groups of three members, of which some are static.</summary>
    public int Groups { get; init; } = 8;
    public int Readers { get; init; } = 3;
    /// <summary>Left out of the load.</summary>
    public Avoid Avoid { get; init; }
    /// <summary>Called with the broker's folder and the number of the life that is about to begin.</summary>
    public Action<string, int> BeforeStart { get; init; } = (_, _) => { };
    /// <summary>The longest life of the broker before it is killed or stopped.</summary>
    public TimeSpan LongestLife { get; init; } = TimeSpan.FromSeconds(12);
    /// <summary>The run ends early after so many wrong things.</summary>
    public int MaxFindings { get; init; } = 100;
    /// <summary>The size of a file system in memory for the broker's data, which is filled now and then; 0 for the machine's own disk, which is not.</summary>
    public int DiskMegabytes { get; init; }
    /// <summary>Three nodes in place of one.</summary>
    public bool IsCluster { get; init; }
    /// <summary>Each node has a network namespace. This process must be in one of its own.</summary>
    public bool HasPrivateNetwork { get; init; }
    /// <summary>The faults of a cluster in their order, however long they take. Null for all kinds, until the time is over.</summary>
    public IReadOnlyList<Fault>? Faults { get; init; }
    /// <summary>The kinds of fault that a cluster gets in any order until the time is over. Null for all.</summary>
    public IReadOnlyList<Fault>? Kinds { get; init; }
    /// <summary>The nodes of a cluster run with libfaketime.</summary>
    public bool ClocksCanJump { get; init; }
    /// <summary>A producer of its own measures how long each fault stops acks=all.</summary>
    public bool MeasuresPauses { get; init; }
    /// <summary>What is done to a cluster in place of faults.</summary>
    public Func<Load, ClusterChaos, Task>? Steps { get; init; }
    /// <summary>The cluster begins as a single node.</summary>
    public bool BeginsAlone { get; init; }
    /// <summary>So many of the topics are never deleted.</summary>
    public int LastingTopics { get; init; }
    /// <summary>The mean time that a cluster's clients rest between their requests.</summary>
    public int RestMs { get; init; }
    /// <summary>The topics keep only seconds on the disk. The nodes need the settings of a bucket.</summary>
    public bool IsTiered { get; init; }
    /// <summary>Keys that all nodes of a cluster get.</summary>
    public Dictionary<string, string> Settings { get; init; } = [];
    /// <summary>The limit of each node's heap in a cluster; 0 for none.</summary>
    public long HeapBytes { get; init; }
    /// <summary>Makes what uses further features of a cluster during its faults.</summary>
    public Func<FeatureScene, IFeatureCheck>? Features { get; init; }
    /// <summary>The broker's program.</summary>
    public required string Binary { get; init; }
}
