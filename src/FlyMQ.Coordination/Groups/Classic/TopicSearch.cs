namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>Looks for some topics in the subscriptions and assignments of consumers.</summary>
internal sealed class TopicSearch(IEnumerable<string> topics)
{
    private readonly HashSet<string> _wanted = new(topics, StringComparer.Ordinal);
    private readonly TopicListReader _reader = new();

    public HashSet<string> Found { get; } = new(StringComparer.Ordinal);

    /// <returns>False when the bytes are no subscription.</returns>
    public bool TryReadSubscription(byte[] subscription)
    {
        _reader.BeginSubscription(subscription);
        Search(minPartitions: 0);
        return !_reader.IsMalformed;
    }

    /// <summary>Finds the topics of which a member has partitions. The search ends where the bytes stop being an assignment.</summary>
    public void ReadAssignment(byte[] assignment)
    {
        _reader.BeginAssignment(assignment);
        Search(minPartitions: 1);
    }

    private void Search(int minPartitions)
    {
        var wanted = _wanted.GetAlternateLookup<ReadOnlySpan<char>>();
        while (_reader.MoveNext())
        {
            if (_reader.PartitionCount >= minPartitions && !_reader.Name.IsEmpty && wanted.TryGetValue(_reader.Name, out var topic))
            {
                _wanted.Remove(topic);
                Found.Add(topic);
            }
        }
    }
}
