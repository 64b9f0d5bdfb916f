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
}
