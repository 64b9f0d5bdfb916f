using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups;

/// <summary>Reads the records of <c>__consumer_offsets</c>.</summary>
public static class GroupRecords
{
    /// <returns>Null for records of other kinds, which other releases may have written.</returns>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The bytes are not what their version says.</exception>
    public static CoordinatorRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        switch (VersionPrefixed.PeekVersion(key))
        {
            case <= OffsetRecord.KeyVersion:
                var offset = VersionPrefixed.Decode<OffsetCommitKey>(key);
                return new OffsetRecord(offset.Group, offset.Topic, offset.Partition, value is { } v ? Today(VersionPrefixed.Decode<OffsetCommitValue>(v)) : null);
            case GroupRecord.KeyVersion:
                var group = VersionPrefixed.Decode<GroupMetadataKey>(key);
                return new GroupRecord(group.Group, value is { } g ? VersionPrefixed.Decode<GroupMetadataValue>(g) : null);
            default:
                return (CoordinatorRecord?)ConsumerGroupRecord.Decode(key, value) ?? ShareRecord.Decode(key, value);
        }
    }

    // The newest version, in which the record may be written again, has no place for this field of an old one.
    private static OffsetCommitValue Today(OffsetCommitValue value)
    {
        value.ExpiresAtMs = Math.Max(value.ExpiresAtMs, value.ExpireTimestamp);
        return value;
    }
}

/// <summary>A classic group as it is after a rebalance.</summary>
public sealed record GroupRecord(string Group, GroupMetadataValue? Value) : CoordinatorRecord
{
    internal const short KeyVersion = 2;
    private const short ValueVersion = 3;

    /// <summary>The two timeouts of a member, and the lengths of its six fields.</summary>
    internal const int MemberBytes = 24;

    /// <summary>The numbers of a group and of its record, and the lengths of its texts.</summary>
    private const int MinBytes = 50;

    public override long Bytes => MinBytes + Group.Length + (Value is null ? 0 : BytesOf(Value));

    public override bool IsTombstone => Value is null;

    public override (byte[] Key, byte[]? Value) Encode() => (
        VersionPrefixed.Encode(new GroupMetadataKey { Group = Group }, KeyVersion), Value is null ? null : VersionPrefixed.Encode(Value, ValueVersion));

    private static long BytesOf(GroupMetadataValue value) => value.ProtocolType.Length + (value.Protocol?.Length ?? 0) + (value.Leader?.Length ?? 0) + value.Members.Sum(static m =>
        MemberBytes + m.MemberId.Length + m.ClientId.Length + m.ClientHost.Length + (m.GroupInstanceId?.Length ?? 0) + m.Subscription.Length + (long)m.Assignment.Length);
}
