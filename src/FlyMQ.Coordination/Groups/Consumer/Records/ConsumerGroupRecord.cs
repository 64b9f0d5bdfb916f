using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>One of the records of a consumer group, in Kafka's formats. Nobody changes a record's value.</summary>
public closed record ConsumerGroupRecord(string Group) : CoordinatorRecord
{
    /// <summary>The numbers of a record, and what a batch adds to it.</summary>
    protected const int MinBytes = 50;

    /// <summary>A topic's id in a list of partitions, with the lengths around it.</summary>
    protected const int TopicBytes = 24;

    /// <summary>The record that deletes this one's key.</summary>
    public abstract ConsumerGroupRecord ToTombstone();

    /// <returns>Null for records of other kinds.</returns>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The bytes are not what their version says.</exception>
    public static ConsumerGroupRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        var kind = VersionPrefixed.PeekVersion(key);
        if (kind is EpochRecord.KeyVersion or TargetEpochRecord.KeyVersion)
        {
            var group = VersionPrefixed.Decode<ConsumerGroupKey>(key).GroupId;
            return kind == EpochRecord.KeyVersion
                ? new EpochRecord(group, Read<ConsumerGroupMetadataValue>(value))
                : new TargetEpochRecord(group, Read<ConsumerGroupTargetAssignmentMetadataValue>(value));
        }

        Func<string, string, ConsumerGroupRecord>? read = kind switch
        {
            MemberRecord.KeyVersion => (group, member) =>
                new MemberRecord(group, member, Read<ConsumerGroupMemberMetadataValue>(value)),
            TargetRecord.KeyVersion => (group, member) =>
                TargetRecord.Of(group, member, Read<ConsumerGroupTargetAssignmentMemberValue>(value)),
            CurrentRecord.KeyVersion => (group, member) =>
                CurrentRecord.Of(group, member, Read<ConsumerGroupCurrentMemberAssignmentValue>(value)),
            PatternRecord.KeyVersion => (group, pattern) =>
                new PatternRecord(group, pattern, Read<ConsumerGroupRegularExpressionValue>(value)),
            _ => null,
        };
        if (read is null)
        {
            return null;
        }

        var entry = VersionPrefixed.Decode<ConsumerGroupEntryKey>(key);
        return read(entry.GroupId, entry.Name);
    }

    /// <param name="name">A member's id or a pattern; null for a record of the whole group.</param>
    protected (byte[] Key, byte[]? Value) Encode<TValue>(short kind, string? name, TValue? value)
        where TValue : class, IVersionedData<TValue> =>
        (
            name is null
                ? VersionPrefixed.Encode(new ConsumerGroupKey { GroupId = Group }, kind)
                : VersionPrefixed.Encode(new ConsumerGroupEntryKey { GroupId = Group, Name = name }, kind),
            value is null ? null : VersionPrefixed.Encode(value, version: 0)
        );

    private static TValue? Read<TValue>(ReadOnlyMemory<byte>? value)
        where TValue : class, IVersionedData<TValue> =>
        value is { } bytes ? VersionPrefixed.Decode<TValue>(bytes) : null;
}

/// <summary>One of the three records of a member.</summary>
public closed record RecordOfMember(string Group, string MemberId) : ConsumerGroupRecord(Group);
