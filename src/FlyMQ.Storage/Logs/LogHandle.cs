namespace FlyMQ.Storage.Logs;

/// <summary>
/// A slow reader's way back to a log. The store cuts it when the log leaves. Otherwise each stalled connection could keep a deleted log in memory, with its producers and its partition.
/// Safe to call from any thread.
/// </summary>
internal sealed class LogHandle(PartitionLog log)
{
    private readonly string _topic = log.Topic;
    private readonly int _partition = log.Id.Partition;
    private volatile PartitionLog? _log = log;

    /// <summary>Null after the log has left the store.</summary>
    public PartitionLog? Log => _log;

    public PartitionLogMetrics Metrics { get; } = log.Metrics;

    public string Name => $"{_topic}-{_partition}";

    public void Cut() => _log = null;
}
