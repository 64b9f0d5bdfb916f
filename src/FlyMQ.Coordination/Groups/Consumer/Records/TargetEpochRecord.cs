using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>The epoch of a consumer group's target assignment. It follows the members' targets.</summary>
public sealed record TargetEpochRecord(string Group, ConsumerGroupTargetAssignmentMetadataValue? Value)
    : ConsumerGroupRecord(Group)
{
    public const short KeyVersion = 6;

    public override long Bytes => MinBytes + Group.Length;

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => Encode(KeyVersion, name: null, Value);
}
