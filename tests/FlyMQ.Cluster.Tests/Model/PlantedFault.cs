namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Mistakes that the simulated nodes can make around the real code. Runs have to notice each.</summary>
public enum PlantedFault
{
    None,

    /// <summary>A follower fetches at once, and says that all it has is flushed.</summary>
    ReportsBeforeFlush,

    /// <summary>A starting node cuts its logs to their high watermarks.</summary>
    TruncatesToWatermark,

    /// <summary>A node says nothing of its lost logs or its new folder.</summary>
    EmptyReplicaStaysInSync,

    /// <summary>A node says nothing of its unclean stop, so no logs are compared.</summary>
    UncleanStopUntold,

    /// <summary>A starting node overlooks the markers after its snapshot of producers, so their transactions stay open.</summary>
    OverlooksMarkers,

    /// <summary>A running node begins no generation, so a snapshot from before its cleaning passes for a crash.</summary>
    GenerationStandsStill,

    /// <summary>A node answers before the flush of a journal file that it keeps.</summary>
    KeepsWithoutFlush,

    /// <summary>A mirror goes on from its last offset without comparing its last batch with the source's.</summary>
    CopiesWithoutProof,

    /// <summary>A leader reports a promotion without aborting the source's open transactions.</summary>
    PromotesWithoutMarkers,

    /// <summary>A replica deletes its files as soon as their upload is committed.</summary>
    FreesBeforeCatalog,

    /// <summary>The quorum commits an upload that began before a sweep.</summary>
    IgnoresUploadFence,

    /// <summary>The controller sweeps by its own image, which is later than the newest catalog.</summary>
    SweepsByOwnImage,

    /// <summary>A new replica begins at the tiered end without the manifest's producers.</summary>
    ForgetsTieredProducers,

    /// <summary>The replicas of a tiered topic go on removing tombstones from their own logs.</summary>
    CleansTieredLog,

    /// <summary>A leader lets an empty follower begin at its start only once nobody can elect it, as if it had a log to lose.</summary>
    EmptyFollowerAwaitsRelease,
}
