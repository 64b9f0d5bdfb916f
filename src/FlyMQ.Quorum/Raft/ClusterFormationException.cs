namespace FlyMQ.Quorum.Raft;

/// <summary>This node cannot be a part of the quorum that its options describe. The message names the cause.</summary>
public sealed class ClusterFormationException(string message) : InvalidOperationException(message);
