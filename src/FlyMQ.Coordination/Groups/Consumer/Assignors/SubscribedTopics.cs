using System.Buffers.Binary;

namespace FlyMQ.Coordination.Groups.Consumer.Assignors;

/// <summary>The existing topics among those that a group has subscribed to, as they were at one moment.</summary>
public sealed class SubscribedTopics
{
    private readonly Dictionary<string, SubscribedTopic> _byName = new(StringComparer.Ordinal);

    public SubscribedTopics(IEnumerable<string> names, ITopicLookup topics)
    {
        foreach (var name in names)
        {
            if (!_byName.ContainsKey(name) && topics.IdOf(name) is { } id)
            {
                var topic = new SubscribedTopic(name, id, topics.PartitionsOf(name));
                _byName.Add(name, topic);
                PartitionCount += topic.Partitions;
                Hash = unchecked(Hash + HashOf(id, topic.Partitions));
            }
        }
    }

    /// <summary>Changes when a topic comes, goes or grows. Every node computes the same number.</summary>
    public long Hash { get; }

    public long PartitionCount { get; }

    /// <summary>One topic's part of a hash. The parts are added up, so their order does not matter.</summary>
    public static long HashOf(Guid id, int partitions)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes);
        var hash = Mix(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        hash = Mix(hash ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
        return unchecked((long)Mix(hash ^ (uint)partitions));
    }

    public SubscribedTopic? Find(string name) => _byName.GetValueOrDefault(name);

    // The finalizer of SplitMix64.
    private static ulong Mix(ulong x)
    {
        x = unchecked((x ^ (x >> 30)) * 0xBF58476D1CE4E5B9);
        x = unchecked((x ^ (x >> 27)) * 0x94D049BB133111EB);
        return x ^ (x >> 31);
    }
}

public sealed record SubscribedTopic(string Name, Guid Id, int Partitions);
