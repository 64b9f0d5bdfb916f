using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Verification.Measuring;

/// <summary>Counts how leaders and ISRs change in the answers of each node. Thread-safe.</summary>
internal sealed class PartitionChanges
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(Guid Topic, int Index), int> _epochs = [];
    private readonly Dictionary<int, Dictionary<(Guid Topic, int Index), int[]>> _isrs = [];
    private readonly Dictionary<int, int> _isrChanges = [];
    private int _elections;

    /// <summary>Leader epochs that no node had told before, and the changed ISRs of the node that has told the most.</summary>
    public (int Elections, int IsrChanges) Counts
    {
        get
        {
            lock (_gate)
            {
                return (_elections, _isrChanges.Values.DefaultIfEmpty().Max());
            }
        }
    }

    public void Reset()
    {
        lock (_gate)
        {
            _elections = 0;
            _isrChanges.Clear();
        }
    }

    public void See(int node, MetadataResponse answer)
    {
        lock (_gate)
        {
            var isrs = _isrs[node] = _isrs.GetValueOrDefault(node) ?? [];
            foreach (var (topic, told) in answer.Topics.SelectMany(topic => topic.Partitions, (t, p) => (t.TopicId, p)))
            {
                // A node gives no epoch for a partition that it is about to lead.
                if (told.LeaderEpoch < 0)
                {
                    continue;
                }

                var (key, isr) = ((topic, told.PartitionIndex), told.IsrNodes.Order().ToArray());
                var epoch = _epochs.GetValueOrDefault(key, told.LeaderEpoch);
                _epochs[key] = Math.Max(epoch, told.LeaderEpoch);
                _elections += _epochs[key] - epoch;
                var hasChanged = isrs.TryGetValue(key, out var before) && !isr.SequenceEqual(before);
                _isrChanges[node] = _isrChanges.GetValueOrDefault(node) + (hasChanged ? 1 : 0);
                isrs[key] = isr;
            }
        }
    }
}
