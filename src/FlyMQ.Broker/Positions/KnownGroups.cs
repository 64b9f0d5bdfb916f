using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// The groups of the whole cluster, as their coordinators have told this node. A group stays while its coordinator is
/// away, and is here before this node leads its partitions. The lock guards all tables.
/// </summary>
/// <param name="metrics">Learns who reads which partition, and forgets a group's counters when it is gone.</param>
/// <param name="maxBytes">The budget. A group that finds no room is left out.</param>
public sealed class KnownGroups(PartitionSet partitions, GroupMetrics metrics, long maxBytes, PositionEvents events)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _groups = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicIdPartition, Shard> _shards = [];
    private long _bytes;
    private bool _hasLackedRoom;

    public void Apply(PositionsMessage message)
    {
        long[] sizes = [.. message.Groups.Select(group => group.Bytes())];
        lock (_gate)
        {
            if (!_shards.TryGetValue(message.Shard, out var shard))
            {
                _shards[message.Shard] = shard = new Shard(message.Shard.TopicId);
            }

            // A former coordinator may not know yet that it is one.
            if ((message.Epoch.Value, message.Sequence).CompareTo(shard.Last) <= 0)
            {
                return;
            }

            shard.Last = (message.Epoch.Value, message.Sequence);
            shard.Pass += message.BeginsAll ? 1 : 0;
            foreach (var group in message.Gone)
            {
                Remove(group);
            }

            foreach (var (group, bytes) in message.Groups.Zip(sizes))
            {
                Put(new Entry(group, bytes, shard, shard.Pass));
            }

            if (message.EndsAll)
            {
                RemoveAll(entry => entry.Shard == shard && entry.Pass != shard.Pass);
            }

            _groups.ShrinkIfSparse();
        }
    }

    /// <summary>The groups go with the topic of their shards.</summary>
    public void ForgetTopic(Guid topicId)
    {
        metrics.ForgetTopic(topicId);
        lock (_gate)
        {
            if (_shards.Keys.Where(id => id.TopicId == topicId).ToList() is [_, ..] gone)
            {
                gone.ForEach(id => _shards.Remove(id));
                RemoveAll(entry => entry.Shard.TopicId == topicId);
            }
        }
    }

    /// <summary>
    /// All groups by their ids. Of the partitions without an offset they have those that this node leads.
    /// </summary>
    public IReadOnlyList<GroupFigures> Figures()
    {
        (GroupPosition Group, GroupCounters Counters)[] groups;
        lock (_gate)
        {
            groups = [.. _groups.Select(entry => (entry.Value.Group, metrics.CountersOf(entry.Key)))];
        }

        return
        [
            .. groups
                .OrderBy(known => known.Group.GroupId, StringComparer.Ordinal)
                .Select(known => FiguresOf(known.Group, known.Counters)),
        ];
    }

    private GroupFigures FiguresOf(GroupPosition group, GroupCounters counters) =>
        new()
        {
            GroupId = group.GroupId,
            State = group.State,
            Members = group.Members,
            Counters = counters,
            LastRebalanceMs = null,
            LastCommitMs = group.LastCommitMs,
            FirstExpiryMs = group.FirstExpiryMs,
            Committed = group.Committed,
            Oldest = group.Oldest,
            Standings = group.Standings,
            Uncommitted =
            [
                .. group.Uncommitted.Where(one =>
                    partitions.Find(one.Topic, one.Partition) is { IsMeasuredHere: true }
                ),
            ],
        };

    private void Put(Entry entry)
    {
        var id = entry.Group.GroupId;
        var before = _groups.GetValueOrDefault(id);
        var growth = entry.Bytes - (before?.Bytes ?? 0);
        if (_bytes + growth > maxBytes)
        {
            // An old position would show a lag that only grows.
            Remove(id);
            if (!_hasLackedRoom)
            {
                _hasLackedRoom = true;
                events.NoRoom();
            }

            return;
        }

        _bytes += growth;
        _groups[id] = entry;
        // New owners would take their next fetch for the place where the group began.
        if (before is null || !before.Group.Assigned.SequenceEqual(entry.Group.Assigned))
        {
            metrics.Changed(id, entry.Group.Assigned);
        }
    }

    private void RemoveAll(Func<Entry, bool> isGone)
    {
        foreach (var entry in _groups.Values.Where(isGone).ToList())
        {
            Remove(entry.Group.GroupId);
        }
    }

    private void Remove(string group)
    {
        if (_groups.Remove(group, out var entry))
        {
            _bytes -= entry.Bytes;
            metrics.Gone(group);
        }
    }

    private sealed record Entry(GroupPosition Group, long Bytes, Shard Shard, long Pass);

    private sealed class Shard(Guid topicId)
    {
        public Guid TopicId => topicId;

        public (int Epoch, long Sequence) Last { get; set; } = (int.MinValue, 0);

        /// <summary>Counts how often a coordinator has begun to send all groups.</summary>
        public long Pass { get; set; }
    }
}
