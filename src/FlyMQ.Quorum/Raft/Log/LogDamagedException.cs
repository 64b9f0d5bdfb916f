namespace FlyMQ.Quorum.Raft.Log;

/// <summary>A file of the metadata has lost bytes that were flushed.</summary>
internal sealed class LogDamagedException(string path, string what) : Exception($"{path} {what}");
