namespace FlyMQ.Metadata.Raft.Log;

/// <summary>Names one entry of the log, on every node the same one.</summary>
internal readonly record struct LogPosition(long Index, long Term);
