using System.Collections;
using System.Runtime.InteropServices;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// Finds the places from which groups would go on, for one look at all of them. These are the committed offsets. A partition without one counts if the group has committed another one of the
/// topic, or if it is assigned to a member. There the group would begin where its members began to fetch, or at the log's start if the broker has not seen that.
/// </summary>
/// <param name="max">
/// How many partitions without an offset are looked at. A client that commits one offset in each of a thousand groups must not make a scrape look at ten million partitions.
/// </param>
internal sealed class GroupPlaces(PartitionSet partitions, FetchStarts starts, ClusterImage image, int max = GroupPlaces.MaxUncommitted)
{
    public const int MaxUncommitted = 100_000;

    private readonly List<GroupPlace> _places = [];
    private readonly Dictionary<Guid, int> _committed = [];
    private int _left = max;

    /// <summary>The number of partitions without an offset that were not looked at.</summary>
    public int LeftOut { get; private set; }

    /// <returns>The group's places. The next call changes the list.</returns>
    public IReadOnlyList<GroupPlace> Of(GroupFigures group)
    {
        _places.Clear();
        _committed.Clear();
        foreach (var committed in group.Committed)
        {
            if (IdOf(committed) is not { } id)
            {
                continue;
            }

            // Also where another node leads: the offset makes the topic's other partitions count.
            CollectionsMarshal.GetValueRefOrAddDefault(_committed, id.TopicId, out _)++;
            if (partitions.Find(id) is { IsMeasuredHere: true } partition)
            {
                _places.Add(new GroupPlace(partition, committed.Offset, IsCommitted: true));
            }
        }

        AddSiblings(group);
        foreach (var (name, partition) in group.Uncommitted)
        {
            if (image.TopicOrNull(name) is { } topic && !_committed.ContainsKey(topic.Id))
            {
                Add(group.GroupId, new TopicIdPartition(topic.Id, partition));
            }
        }

        if (group is { Committed: [], Uncommitted: [], State: not GroupState.Stable })
        {
            AddFetched(group.GroupId);
        }

        return _places;
    }

    // The members have gone before the first commit, so only their fetches tell what the group reads.
    private void AddFetched(string group)
    {
        foreach (var id in starts.TopicsOf(group))
        {
            var count = image.TopicOrNull(id)?.Partitions.Length ?? 0;
            var looked = Math.Min(count, _left);
            LeftOut += count - looked;
            for (var partition = 0; partition < looked; partition++)
            {
                Add(group, new TopicIdPartition(id, partition));
            }
        }
    }

    private void AddSiblings(GroupFigures group)
    {
        Dictionary<Guid, BitArray>? incomplete = null;
        foreach (var (id, committed) in _committed)
        {
            if (image.TopicOrNull(id) is { } topic && committed < topic.Partitions.Length)
            {
                (incomplete ??= []).Add(id, new BitArray(topic.Partitions.Length));
            }
        }

        if (incomplete is null)
        {
            return;
        }

        foreach (var committed in group.Committed)
        {
            if (IdOf(committed) is { } id && incomplete.TryGetValue(id.TopicId, out var has))
            {
                has[id.Partition] = true;
            }
        }

        foreach (var (id, has) in incomplete)
        {
            if (_left == 0)
            {
                LeftOut += has.Length - _committed[id];
                continue;
            }

            for (var partition = 0; partition < has.Length; partition++)
            {
                if (!has[partition])
                {
                    Add(group.GroupId, new TopicIdPartition(id, partition));
                }
            }
        }
    }

    private void Add(string group, TopicIdPartition id)
    {
        if (_left == 0)
        {
            LeftOut++;
            return;
        }

        _left--;
        if (partitions.Find(id) is { IsMeasuredHere: true } partition)
        {
            _places.Add(new GroupPlace(partition, starts.Of(group, id)?.Value ?? 0, IsCommitted: false));
        }
    }

    // An offset of a topic that is gone does not count against its successor of the same name.
    private TopicIdPartition? IdOf(in CommittedFigure committed) =>
        image.TopicOrNull(committed.Topic) is { } topic && (committed.TopicId == Guid.Empty || committed.TopicId == topic.Id) && topic.PartitionOrNull(committed.Partition) is not null
            ? new TopicIdPartition(topic.Id, committed.Partition)
            : null;
}
