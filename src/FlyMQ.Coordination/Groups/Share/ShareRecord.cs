using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>One of the records of a share group. Nobody changes a record's value.</summary>
public abstract record ShareRecord(string Group) : CoordinatorRecord
{
    /// <summary>The numbers of a record, and what a batch adds to it.</summary>
    protected const int MinBytes = 80;

    /// <summary>The record that deletes this one's key.</summary>
    public abstract ShareRecord ToTombstone();

    /// <returns>Null for records of other kinds.</returns>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The bytes are not what their version says.</exception>
    public static ShareRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        var kind = VersionPrefixed.PeekVersion(key);
        if (kind is ShareMemberRecord.KeyVersion or ShareEpochRecord.KeyVersion)
        {
            var names = VersionPrefixed.Decode<ShareGroupKey>(key);
            return kind == ShareEpochRecord.KeyVersion
                ? new ShareEpochRecord(names.GroupId, Read<ShareGroupMetadataValue>(value))
                : new ShareMemberRecord(names.GroupId, names.MemberId, Read<ShareGroupMemberMetadataValue>(value));
        }

        if (kind is < ShareTopicRecord.KeyVersion or > SharePageRecord.KeyVersion)
        {
            return null;
        }

        var place = VersionPrefixed.Decode<ShareStateKey>(key);
        var partition = new TopicIdPartition(place.TopicId, place.Partition);
        return kind switch
        {
            ShareTopicRecord.KeyVersion => new ShareTopicRecord(
                place.GroupId,
                place.TopicId,
                Read<ShareTopicValue>(value)
            ),
            ShareHeadRecord.KeyVersion => new ShareHeadRecord(place.GroupId, partition, Read<ShareHeadValue>(value)),
            _ => new SharePageRecord(place.GroupId, partition, place.Page, Read<SharePageValue>(value)),
        };
    }

    protected static byte[]? Write<TValue>(TValue? value)
        where TValue : class, IVersionedData<TValue> =>
        value is null ? null : VersionPrefixed.Encode(value, version: 0);

    protected byte[] KeyOf(short kind, string memberId = "") =>
        VersionPrefixed.Encode(new ShareGroupKey { GroupId = Group, MemberId = memberId }, kind);

    protected byte[] KeyOf(short kind, TopicIdPartition partition, long page = 0) =>
        VersionPrefixed.Encode(
            new ShareStateKey
            {
                GroupId = Group,
                TopicId = partition.TopicId,
                Partition = partition.Partition,
                Page = page,
            },
            kind
        );

    private static TValue? Read<TValue>(ReadOnlyMemory<byte>? value)
        where TValue : class, IVersionedData<TValue> =>
        value is { } bytes ? VersionPrefixed.Decode<TValue>(bytes) : null;
}

/// <summary>A share group's epoch, in Kafka's format. The tombstone deletes the group.</summary>
public sealed record ShareEpochRecord(string Group, ShareGroupMetadataValue? Value) : ShareRecord(Group)
{
    public const short KeyVersion = 11;

    public override long Bytes => MinBytes + Group.Length;

    public override bool IsTombstone => Value is null;

    public override ShareRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => (KeyOf(KeyVersion), Write(Value));
}

/// <summary>A member's names and subscription, in Kafka's format.</summary>
public sealed record ShareMemberRecord(string Group, string MemberId, ShareGroupMemberMetadataValue? Value)
    : ShareRecord(Group)
{
    public const short KeyVersion = 10;

    public override long Bytes => MinBytes + Group.Length + MemberId.Length + (Value?.Size(version: 0) ?? 0L);

    public override bool IsTombstone => Value is null;

    public override ShareRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => (KeyOf(KeyVersion, MemberId), Write(Value));
}

public sealed record ShareTopicRecord(string Group, Guid TopicId, ShareTopicValue? Value) : ShareRecord(Group)
{
    public const short KeyVersion = 1000;

    public override long Bytes => MinBytes + Group.Length;

    public override bool IsTombstone => Value is null;

    public override ShareRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() =>
        (KeyOf(KeyVersion, new TopicIdPartition(TopicId, 0)), Write(Value));
}

public sealed record ShareHeadRecord(string Group, TopicIdPartition Partition, ShareHeadValue? Value)
    : ShareRecord(Group)
{
    public const short KeyVersion = 1001;

    private const int RangeBytes = 37;

    public override long Bytes => MinBytes + Group.Length + (RangeBytes * (Value?.UsedLetters.Count ?? 0));

    public override bool IsTombstone => Value is null;

    public override ShareRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => (KeyOf(KeyVersion, Partition), Write(Value));
}

public sealed record SharePageRecord(string Group, TopicIdPartition Partition, long Page, SharePageValue? Value)
    : ShareRecord(Group)
{
    public const short KeyVersion = 1002;

    private const int RunBytes = 22,
        RangeBytes = 34;

    public override long Bytes =>
        MinBytes
        + Group.Length
        + (Value is null ? 0 : (RunBytes * Value.Runs.Count) + (RangeBytes * Value.Gone.Count) + Value.Cold.Length);

    public override bool IsTombstone => Value is null;

    public override ShareRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => (KeyOf(KeyVersion, Partition, Page), Write(Value));
}
