namespace FlyMQ.Quorum.Raft;

/// <summary>The progress of this node's metadata log. A watcher sees whether it moves.</summary>
/// <param name="Expected">The index that this node can reach by itself.</param>
/// <param name="Applied">The index it has reached.</param>
public readonly record struct MetadataProgress(long Expected, long Applied);
