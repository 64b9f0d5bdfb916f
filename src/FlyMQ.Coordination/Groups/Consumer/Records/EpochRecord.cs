using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>A consumer group's epoch. The tombstone deletes the group.</summary>
public sealed record EpochRecord(string Group, ConsumerGroupMetadataValue? Value) : ConsumerGroupRecord(Group)
{
    public const short KeyVersion = 3;

    public override long Bytes => MinBytes + Group.Length;

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => Encode(KeyVersion, name: null, Value);
}
