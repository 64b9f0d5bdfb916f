using System.Collections.Immutable;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>Changes many partitions in one command, and copies each topic only once.</summary>
internal static class PartitionEdits
{
    /// <summary>Changes the partitions that a command names. The result has an item for each, in their order.</summary>
    /// <param name="unknown">The error for a partition that does not exist.</param>
    public static CommandResult Apply<T>(
        ImageEdit edit,
        ImmutableArray<T> asked,
        Func<T, TopicIdPartition> idOf,
        ErrorCode unknown,
        Func<Leaderships, PartitionImage, T, (ErrorCode Error, PartitionImage Next)> change
    )
    {
        var items = new CommandItem[asked.Length];
        foreach (var places in Enumerable.Range(0, asked.Length).GroupBy(i => idOf(asked[i]).TopicId))
        {
            var topic = edit.Image.TopicOrNull(places.Key);
            ImmutableArray<PartitionImage>.Builder? changed = null;
            foreach (var place in places)
            {
                var (index, error) = (idOf(asked[place]).Partition, unknown);
                if (topic?.PartitionOrNull(index) is { } before)
                {
                    before = changed?[index] ?? before;
                    var leaderships = new Leaderships(edit.Image, topic);
                    (error, var next) = change(leaderships, before, asked[place]);
                    if (!ReferenceEquals(next, before))
                    {
                        (changed ??= topic.Partitions.ToBuilder())[index] = leaderships.Settle(next);
                    }
                }

                var name = error == ErrorCode.UnknownTopicOrPartition ? null : topic?.Name;
                items[place] = new CommandItem(name ?? "", places.Key, index, error);
            }

            if (changed is not null)
            {
                edit.Put(topic! with { Partitions = changed.MoveToImmutable() });
            }
        }

        return CommandResult.Ok with
        {
            Items = [.. items],
        };
    }

    /// <summary>Changes every partition that has a replica on a broker.</summary>
    public static void OfBroker(ImageEdit edit, int broker, Func<Leaderships, PartitionImage, PartitionImage> change)
    {
        foreach (var topic in edit.Image.TopicsById.Values)
        {
            var leaderships = new Leaderships(edit.Image, topic);
            ImmutableArray<PartitionImage>.Builder? changed = null;
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var before = topic.Partitions[i];
                var next = before.Replicas.Contains(broker) ? change(leaderships, before) : before;
                if (!ReferenceEquals(next, before))
                {
                    (changed ??= topic.Partitions.ToBuilder())[i] = leaderships.Settle(next);
                }
            }

            if (changed is not null)
            {
                edit.Put(topic with { Partitions = changed.MoveToImmutable() });
            }
        }
    }
}
