using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// The partitions that one consumer fetches, remembered between its requests so that they name only changes (KIP-227). Used by the requests of one
/// connection, one after the other, under the session's own lock.
/// </summary>
public sealed class FetchSession(bool usesTopicIds)
{
    private readonly LinkedList<SessionPartition> _order = new();
    private readonly Dictionary<FetchKey, LinkedListNode<SessionPartition>> _partitions = [];

    public Lock Lock { get; } = new();

    /// <summary>Set once, when the session has found a place.</summary>
    public int Id { get; set; }

    public bool UsesTopicIds => usesTopicIds;

    /// <summary>The session epoch that the next request must have. After 2³¹−1 comes 1, because 0 and −1 have other meanings.</summary>
    public int Epoch { get; private set; } = 1;

    public long LastUsed { get; set; }

    /// <summary>The summed weight of the session's partitions.</summary>
    public int Weight { get; private set; }

    /// <summary>The partitions in the order in which they are served. One that gave records goes to the end.</summary>
    public IEnumerable<SessionPartition> Partitions => _order;

    /// <summary>The number of partitions that the session has memory for.</summary>
    public int Capacity => _partitions.Capacity;

    /// <summary>True after <see cref="End"/>.</summary>
    public bool HasEnded { get; private set; }

    public void Advance() => Epoch = Epoch == int.MaxValue ? 1 : Epoch + 1;

    public void Update(FetchRequest request)
    {
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var key = new FetchKey(topic.TopicId, topic.Topic, partition.Partition);
                if (_partitions.TryGetValue(key, out var node))
                {
                    node.Value.Request = partition;
                }
                else
                {
                    _partitions.Add(key, _order.AddLast(new SessionPartition(key) { Request = partition }));
                    Weight += key.Weight;
                }
            }
        }

        foreach (var topic in request.ForgottenTopicsData)
        {
            foreach (var partition in topic.Partitions)
            {
                if (_partitions.Remove(new FetchKey(topic.TopicId, topic.Topic, partition), out var node))
                {
                    _order.Remove(node);
                    Weight -= node.Value.Key.Weight;
                }
            }
        }

        _partitions.ShrinkIfSparse();
    }

    /// <summary>Forgets all partitions, because nobody counts them any more. A fetch that waits may hold the session for days. Takes the lock.</summary>
    public void End()
    {
        lock (Lock)
        {
            (HasEnded, Weight) = (true, 0);
            _order.Clear();
            _partitions.Clear();
            _partitions.ShrinkIfSparse();
        }
    }

    public void MoveToEnd(FetchKey key)
    {
        if (_partitions.TryGetValue(key, out var node))
        {
            _order.Remove(node);
            _order.AddLast(node);
        }
    }

    public SessionPartition? Find(FetchKey key) => _partitions.GetValueOrDefault(key)?.Value;
}

/// <summary>One partition of a session: the client's last request for it, and the last answer.</summary>
public sealed class SessionPartition(FetchKey key)
{
    public FetchKey Key => key;

    public required FetchRequest.FetchPartition Request { get; set; }

    private (long HighWatermark, long LastStableOffset, long LogStartOffset)? LastReturned { get; set; }

    /// <summary>True when the answer has something new for the client. Remembers it as returned.</summary>
    public bool IsNews(FetchResponse.PartitionData answer)
    {
        var now = (answer.HighWatermark, answer.LastStableOffset, answer.LogStartOffset);
        var news = LastReturned != now || answer.Records is { Length: > 0 } || answer.ErrorCode != ErrorCode.None || answer.DivergingEpoch is not null || answer.PreferredReadReplica >= 0;
        // An error is returned each time until it is gone.
        LastReturned = answer.ErrorCode == ErrorCode.None ? now : null;
        return news;
    }
}
