using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>
/// Reads the topics of a consumer's subscription or assignment, one at a time. It makes no objects of them, because a client can name 200,000 in a MiB. Every version of either begins with its
/// topics. Like Kafka, the reader ignores the fields that later versions add.
/// </summary>
internal sealed class TopicListReader
{
    private readonly char[] _name = new char[KafkaLimits.LongestTopicName];
    private ReadOnlyMemory<byte> _rest, _partitions;
    private int _nameLength, _left;
    private bool _hasPartitions;

    /// <summary>True once the reader has met bytes that are no list of topics.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>The current topic. Empty if it is too long for a topic's name, or not ASCII.</summary>
    public ReadOnlySpan<char> Name => _name.AsSpan(0, _nameLength);

    /// <summary>The number of partitions that an assignment names for the current topic.</summary>
    public int PartitionCount => _partitions.Length / sizeof(int);

    public int PartitionAt(int index) => BinaryPrimitives.ReadInt32BigEndian(_partitions.Span[(index * sizeof(int))..]);

    public void BeginSubscription(byte[] subscription) => Begin(subscription, hasPartitions: false);

    public void BeginAssignment(byte[] assignment) => Begin(assignment, hasPartitions: true);

    /// <returns>False at the end of the list, and if it is malformed.</returns>
    public bool MoveNext()
    {
        if (IsMalformed || _left == 0)
        {
            return false;
        }

        _left--;
        var name = Take(TakeInt16());
        _partitions = _hasPartitions ? Take((long)TakeInt32() * sizeof(int)) : default;
        _nameLength = Ascii.ToUtf16(name.Span, _name, out var chars) == OperationStatus.Done ? chars : 0;
        return !IsMalformed;
    }

    private void Begin(byte[] bytes, bool hasPartitions)
    {
        (_rest, _hasPartitions, IsMalformed) = (bytes, hasPartitions, false);
        var version = TakeInt16();
        _left = TakeInt32();
        IsMalformed |= version < 0 || _left < 0;
    }

    private short TakeInt16() => BinaryPrimitives.TryReadInt16BigEndian(Take(sizeof(short)).Span, out var value) ? value : default;

    private int TakeInt32() => BinaryPrimitives.TryReadInt32BigEndian(Take(sizeof(int)).Span, out var value) ? value : default;

    private ReadOnlyMemory<byte> Take(long length)
    {
        if (length < 0 || length > _rest.Length)
        {
            IsMalformed = true;
            return default;
        }

        var taken = _rest[..(int)length];
        _rest = _rest[(int)length..];
        return taken;
    }
}
