using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>
/// Looks for some topics in the subscriptions and assignments of consumers. It makes no objects of the others, because a subscription of a MiB names 200,000 topics. Every version of either begins
/// with its topics. Like Kafka, the search ignores the fields that later versions add.
/// </summary>
internal sealed class TopicSearch(IEnumerable<string> topics)
{
    private readonly HashSet<string> _wanted = new(topics, StringComparer.Ordinal);

    public HashSet<string> Found { get; } = new(StringComparer.Ordinal);

    /// <returns>False when the bytes are no subscription.</returns>
    public bool TryReadSubscription(ReadOnlySpan<byte> subscription) => TryRead(subscription, hasPartitions: false);

    /// <summary>Finds the topics of which a member has partitions. Bytes that are no assignment give a consumer none.</summary>
    public void ReadAssignment(ReadOnlySpan<byte> assignment) => _ = TryRead(assignment, hasPartitions: true);

    private bool TryRead(ReadOnlySpan<byte> rest, bool hasPartitions)
    {
        if (!TryTakeInt16(ref rest, out _) || !TryTakeInt32(ref rest, out var count))
        {
            return false;
        }

        var wanted = _wanted.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<char> name = stackalloc char[KafkaLimits.LongestTopicName];
        for (; count > 0; count--)
        {
            if (!TryTakeInt16(ref rest, out var length) || length > rest.Length)
            {
                return false;
            }

            var bytes = rest[..length];
            rest = rest[length..];
            var partitions = 0;
            if (hasPartitions && (!TryTakeInt32(ref rest, out partitions) || partitions > rest.Length / sizeof(int)))
            {
                return false;
            }

            rest = rest[(partitions * sizeof(int))..];
            // The name of a topic is ASCII.
            if (_wanted.Count > 0 && (partitions > 0 || !hasPartitions)
                && Ascii.ToUtf16(bytes, name, out var chars) == OperationStatus.Done && wanted.TryGetValue(name[..chars], out var topic))
            {
                _wanted.Remove(topic);
                Found.Add(topic);
            }
        }

        return true;
    }

    // Neither a version nor a length may be negative.
    private static bool TryTakeInt16(ref ReadOnlySpan<byte> rest, out short value)
    {
        var isValid = BinaryPrimitives.TryReadInt16BigEndian(rest, out value) && value >= 0;
        rest = isValid ? rest[sizeof(short)..] : rest;
        return isValid;
    }

    private static bool TryTakeInt32(ref ReadOnlySpan<byte> rest, out int value)
    {
        var isValid = BinaryPrimitives.TryReadInt32BigEndian(rest, out value) && value >= 0;
        rest = isValid ? rest[sizeof(int)..] : rest;
        return isValid;
    }
}
