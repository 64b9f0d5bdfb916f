namespace FlyMQ.Cluster.Tests.Model;

/// <summary>What runs count, to show that they reach it.</summary>
internal enum Happening
{
    Acknowledgement,
    RecognisedRetry,
    Read,
    OffsetNotAvailable,
    Truncation,
    Discard,
    RestartAtLeadersStart,
    RestartInsideBatch,
    Deletion,
    Retention,
    ElectionFromEligible,
    PreferredElection,
    IsrShrink,
    IsrGrowth,
    IneligibleReplica,
    CommandOfFormerProcess,
    WithdrawalOfLost,
    WithdrawalOfDamaged,
    WithdrawalOfFull,
    CrashInsideWrite,
    CleanStop,
    ReplacedProcessEnds,
    NewController,
    StoreFailure,
}
