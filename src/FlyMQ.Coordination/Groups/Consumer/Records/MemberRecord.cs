using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>A member's names, subscription and timeouts.</summary>
public sealed record MemberRecord(string Group, string MemberId, ConsumerGroupMemberMetadataValue? Value)
    : RecordOfMember(Group, MemberId)
{
    public const short KeyVersion = 5;

    public override long Bytes => MinBytes + Group.Length + MemberId.Length + (Value?.Size(version: 0) ?? 0L);

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => Encode(KeyVersion, MemberId, Value);
}
