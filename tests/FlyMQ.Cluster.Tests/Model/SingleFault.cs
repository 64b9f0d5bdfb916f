namespace FlyMQ.Cluster.Tests.Model;

/// <summary>The ways in which one node can fail, whole or halfway.</summary>
public enum SingleFault
{
    Killed,
    LosesPower,
    Paused,
    DiskHangs,
    DiskIsSlow,
    CutOff,
    BlockedInbound,
    BlockedOutbound,
    CannotCallOneNode,
    CannotBeCalledByOneNode,
    SendsNothing,
    ClockJumps,
}
