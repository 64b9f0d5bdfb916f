using FlyMQ.Metadata.Raft.Log;

namespace FlyMQ.Metadata.Raft;

/// <summary>An image with the last entry that it shows.</summary>
internal sealed record AppliedImage(LogPosition Position, ClusterImage Image);
