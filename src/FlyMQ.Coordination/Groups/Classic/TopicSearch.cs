using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>
/// Looks for some topics in the subscriptions of consumers. It makes no objects of the others, because a subscription of a MiB names 200,000 topics. Every version of a subscription begins with its
/// topics. Like Kafka, the search ignores the fields that later versions add.
/// </summary>
internal sealed class SubscriptionSearch(IEnumerable<string> topics)
{
    // The name of a topic is ASCII.
    private const int LongestTopic = 249;

    private readonly HashSet<string> _wanted = new(topics, StringComparer.Ordinal);

    public HashSet<string> Found { get; } = new(StringComparer.Ordinal);

    /// <summary>Counts topics as read that no subscription has to name.</summary>
    public void Add(IEnumerable<string> read) => Found.UnionWith(read.Where(_wanted.Remove));

    /// <returns>False when the bytes are no subscription.</returns>
    public bool TryRead(ReadOnlySpan<byte> subscription)
    {
        if (!BinaryPrimitives.TryReadInt16BigEndian(subscription, out var version) || version < 0
            || !BinaryPrimitives.TryReadInt32BigEndian(subscription[sizeof(short)..], out var count) || count < 0)
        {
            return false;
        }

        var rest = subscription[(sizeof(short) + sizeof(int))..];
        var wanted = _wanted.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<char> name = stackalloc char[LongestTopic];
        for (; count > 0; count--)
        {
            if (!BinaryPrimitives.TryReadInt16BigEndian(rest, out var length) || length < 0 || length > rest.Length - sizeof(short))
            {
                return false;
            }

            if (_wanted.Count > 0 && Ascii.ToUtf16(rest.Slice(sizeof(short), length), name, out var chars) == OperationStatus.Done && wanted.TryGetValue(name[..chars], out var topic))
            {
                _wanted.Remove(topic);
                Found.Add(topic);
            }

            rest = rest[(sizeof(short) + length)..];
        }

        return true;
    }
}
