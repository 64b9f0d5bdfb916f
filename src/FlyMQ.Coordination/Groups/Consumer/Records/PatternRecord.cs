using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>The topics that a regular expression of the members matches, in order.</summary>
public sealed record PatternRecord(string Group, string Pattern, ConsumerGroupRegularExpressionValue? Value)
    : ConsumerGroupRecord(Group)
{
    public const short KeyVersion = 16;

    public override long Bytes => MinBytes + Group.Length + Pattern.Length + (Value?.Size(version: 0) ?? 0L);

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public override (byte[] Key, byte[]? Value) Encode() => Encode(KeyVersion, Pattern, Value);
}
