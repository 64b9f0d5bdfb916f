using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>A committed offset.</summary>
public sealed record OffsetRecord(string Group, string Topic, int Partition, OffsetCommitValue? Value) : CoordinatorRecord
{
    internal const short KeyVersion = 1;

    // Offsets know their topic's id since 4: a deleted topic's offsets are told from its successor's.
    private const short ValueVersion = 4;

    /// <summary>The numbers of an offset in its key and its value, and what a batch adds to each record.</summary>
    private const int MinBytes = 70;

    /// <summary>The host that the group's memory is charged to. The log does not keep it, so it is empty in a record that was loaded.</summary>
    internal string Payer { get; init; } = "";

    public override long Bytes => SizeOf(Group, Topic, Value);

    internal static long SizeOf(string group, string topic, OffsetCommitValue? value) => MinBytes + group.Length + topic.Length + (value?.Metadata.Length ?? 0);

    public override bool IsTombstone => Value is null;

    public override (byte[] Key, byte[]? Value) Encode() => (
        VersionPrefixed.Encode(new OffsetCommitKey { Group = Group, Topic = Topic, Partition = Partition }, KeyVersion),
        Value is null ? null : VersionPrefixed.Encode(Value, ValueVersion));
}
