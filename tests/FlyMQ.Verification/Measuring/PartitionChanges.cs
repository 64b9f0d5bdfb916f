using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Verification.Measuring;

/// <summary>Counts how leaders and ISRs change in the answers of each node. Thread-safe.</summary>
internal sealed class PartitionChanges
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, Dictionary<(Guid Topic, int Index), (int Epoch, int[] Isr)>> _last = [];
    private readonly Dictionary<int, (int Elections, int IsrChanges)> _counts = [];

    /// <summary>New leader epochs and changed ISRs, by the node that has told the most.</summary>
    public (int Elections, int IsrChanges) Counts
    {
        get
        {
            lock (_gate)
            {
                var counts = _counts.Values.DefaultIfEmpty();
                return (counts.Max(count => count.Elections), counts.Max(count => count.IsrChanges));
            }
        }
    }

    public void Reset()
    {
        lock (_gate)
        {
            _counts.Clear();
        }
    }

    public void See(int node, MetadataResponse answer)
    {
        lock (_gate)
        {
            var (elections, isrChanges) = _counts.GetValueOrDefault(node);
            var last = _last.GetValueOrDefault(node) ?? [];
            var now = _last[node] = [];
            foreach (var (topic, told) in answer.Topics.SelectMany(topic => topic.Partitions, (t, p) => (t.TopicId, p)))
            {
                int[] isr = [.. told.IsrNodes.Order()];
                var isKnown = last.TryGetValue((topic, told.PartitionIndex), out var before);
                // A node gives no epoch for a partition that it is about to lead.
                if (told.LeaderEpoch >= 0)
                {
                    elections += isKnown ? Math.Max(0, told.LeaderEpoch - before.Epoch) : 0;
                    isrChanges += isKnown && !isr.SequenceEqual(before.Isr) ? 1 : 0;
                    now[(topic, told.PartitionIndex)] = (told.LeaderEpoch, isr);
                }
                else if (isKnown)
                {
                    now[(topic, told.PartitionIndex)] = before;
                }
            }

            _counts[node] = (elections, isrChanges);
        }
    }
}
