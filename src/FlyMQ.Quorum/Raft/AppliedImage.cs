using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft;

/// <summary>An image with the last entry that it shows.</summary>
internal sealed record AppliedImage(LogPosition Position, ClusterImage Image);
