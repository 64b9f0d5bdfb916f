namespace FlyMQ.Verification.Clusters;

/// <summary>What is done to a cluster. Clients reach a node that is cut off from the others.</summary>
internal enum Fault
{
    /// <summary>SIGKILL for one node.</summary>
    Kill,

    /// <summary>SIGTERM for one node.</summary>
    Stop,

    /// <summary>SIGSTOP for one node, and SIGCONT later.</summary>
    Pause,

    /// <summary>No packet passes between two nodes.</summary>
    CutPair,

    /// <summary>One node does not reach another.</summary>
    CutPairOneWay,

    /// <summary>No packet passes between one node and the others.</summary>
    CutOff,

    /// <summary>One node reaches no other, or no other reaches it.</summary>
    CutOffOneWay,

    /// <summary>One node's disk is full. The node may be killed and started meanwhile.</summary>
    FullDisk,

    /// <summary>One node is killed, and starts with an empty folder.</summary>
    Wipe,

    /// <summary>SIGKILL for all three nodes at once.</summary>
    KillAll,

    /// <summary>No other node can connect to one node's cluster port. Its own connections work.</summary>
    BlockInbound,

    /// <summary>One node cannot connect to the cluster port of any other. Their connections work.</summary>
    BlockOutbound,

    /// <summary>One node cannot connect to the cluster port of one other.</summary>
    BlockLink,

    /// <summary>The links between one node and the others carry 200 kB/s.</summary>
    SlowLinks,

    /// <summary>No write to one node's disk returns.</summary>
    HungDisk,

    /// <summary>A write to one node's disk takes three seconds.</summary>
    SlowDisk,

    /// <summary>One node's clock is 30 days ahead for some seconds.</summary>
    ClockJump,

    /// <summary>One node starts from a copy of its folder that was made while it was stopped.</summary>
    OldCopy,

    /// <summary>One node starts from a snapshot of its folder that was taken while it ran.</summary>
    OldSnapshot,

    /// <summary>SIGKILL for all nodes, and a wrong bit in the last record of one node's journal.</summary>
    KillAllAndDamage,
}
