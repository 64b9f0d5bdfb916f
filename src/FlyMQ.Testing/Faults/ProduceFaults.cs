using FlyMQ.Protocol;

namespace FlyMQ.Testing.Faults;

/// <summary>The errors that wait for produce requests. All nodes of a cluster share them. Safe from any thread.</summary>
internal sealed class ProduceFaults
{
    private readonly Lock _lock = new();
    private readonly List<(ErrorCode Error, string? Topic, int Count)> _waiting = [];
    private volatile bool _hasAny;

    public bool HasAny => _hasAny;

    /// <param name="topic">Null for any.</param>
    public void Add(ErrorCode error, string? topic, int count)
    {
        lock (_lock)
        {
            _waiting.Add((error, topic, count));
            _hasAny = true;
        }
    }

    /// <summary>Uses the first fault that fits a request with these topics; null if none does.</summary>
    public (ErrorCode Error, string? Topic)? Take(List<string?> topics)
    {
        lock (_lock)
        {
            var index = _waiting.FindIndex(fault => fault.Topic is null || topics.Contains(fault.Topic));
            if (index < 0)
            {
                return null;
            }

            var (error, topic, count) = _waiting[index];
            _waiting[index] = (error, topic, count - 1);
            _waiting.RemoveAll(fault => fault.Count == 0);
            _hasAny = _waiting.Count > 0;
            return (error, topic);
        }
    }
}
