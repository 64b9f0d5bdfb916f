using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Replication;

/// <summary>
/// The head of a follower's fetch. Positions follow it up to the end of the request: only those that have changed since
/// the last fetch on the connection. Numbers are little-endian.
/// </summary>
/// <param name="BrokerEpoch">The follower's.</param>
/// <param name="Sequence">Rises with each fetch of one process, so that a leader can tell a late one.</param>
/// <param name="IsFull">The fetch names all partitions, and the leader forgets the others.</param>
public readonly record struct ReplicaFetchHead(long BrokerEpoch, long Sequence, bool IsFull)
{
    public const int Size = 17;

    public const int MaxHalvings = 6;

    private const int MaxAnswerBytes = 8 << 20;
    private const int EarlyBit = 0x80;

    /// <summary>How often the leader halves its largest answer, for a slow link.</summary>
    internal int Halvings { get; init; }

    /// <summary>
    /// The follower still flushes the last answer, and will soon have to say so. The leader therefore does not wait for
    /// records.
    /// </summary>
    internal bool IsEarly { get; init; }

    public static int BytesOf(int halvings) => MaxAnswerBytes >> Math.Min(halvings, MaxHalvings);

    public static ReplicaFetchHead Read(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            (bytes[16] & 1) != 0
        )
        {
            Halvings = (bytes[16] & ~EarlyBit) >> 1,
            IsEarly = (bytes[16] & EarlyBit) != 0,
        };

    public void Write(IBufferWriter<byte> writer)
    {
        var bytes = writer.GetSpan(Size);
        BinaryPrimitives.WriteInt64LittleEndian(bytes, BrokerEpoch);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Sequence);
        bytes[16] = (byte)((Halvings << 1) | (IsFull ? 1 : 0) | (IsEarly ? EarlyBit : 0));
        writer.Advance(Size);
    }
}

public enum FollowerState : byte
{
    /// <summary>The follower wants nothing of this partition, and the leader forgets it.</summary>
    Absent,

    Fetching,

    /// <summary>The follower is full or throttled. It wants the high watermark and the start offset, but no records.</summary>
    Paused,

    /// <summary>The follower's log is of no use. It asks whether it may delete it.</summary>
    Broken,
}

/// <summary>Where a follower stands in one partition.</summary>
/// <param name="LeaderEpoch">The epoch in which it follows. In any other the leader passes the position over.</param>
/// <param name="End">The offset of the next record that it wants.</param>
/// <param name="Flushed">Everything below is on its disk. Only this counts for the high watermark.</param>
/// <param name="LastEpoch">The leader epoch of its last record; None if it has none.</param>
public readonly record struct ReplicaPosition(
    TopicIdPartition Id,
    FollowerState State,
    LeaderEpoch LeaderEpoch = default,
    Offset Start = default,
    Offset Flushed = default,
    Offset End = default,
    LeaderEpoch LastEpoch = default
)
{
    public const int Size = 69;

    private const int ReadersBit = 0x80;
    private const int PlainBit = 0x40;

    /// <summary>Consumers fetch from it, so it wants each high watermark at once.</summary>
    public bool HasReaders { get; init; }

    /// <summary>How far it has cleaned a compacted log.</summary>
    public Offset CleanUpTo { get; init; }

    /// <summary>No batch below <see cref="CleanUpTo"/> needs a marker.</summary>
    internal bool IsPlain { get; init; }

    /// <summary>How far it waits for the other replicas to clean.</summary>
    public Offset CleanGoal { get; init; }

    public static ReplicaPosition Read(ReadOnlySpan<byte> bytes) =>
        new(
            new TopicIdPartition(new Guid(bytes[..16]), BinaryPrimitives.ReadInt32LittleEndian(bytes[16..])),
            (FollowerState)(bytes[20] & ~(ReadersBit | PlainBit)),
            new LeaderEpoch(BinaryPrimitives.ReadInt32LittleEndian(bytes[21..])),
            new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[25..])),
            new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[33..])),
            new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[41..])),
            new LeaderEpoch(BinaryPrimitives.ReadInt32LittleEndian(bytes[49..]))
        )
        {
            HasReaders = (bytes[20] & ReadersBit) != 0,
            IsPlain = (bytes[20] & PlainBit) != 0,
            CleanUpTo = new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[53..])),
            CleanGoal = new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[61..])),
        };

    public void Write(IBufferWriter<byte> writer)
    {
        var bytes = writer.GetSpan(Size);
        Id.TopicId.TryWriteBytes(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], Id.Partition);
        bytes[20] = (byte)((int)State | (HasReaders ? ReadersBit : 0) | (IsPlain ? PlainBit : 0));
        BinaryPrimitives.WriteInt32LittleEndian(bytes[21..], LeaderEpoch.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[25..], Start.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[33..], Flushed.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[41..], End.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[49..], LastEpoch.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[53..], CleanUpTo.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[61..], CleanGoal.Value);
        writer.Advance(Size);
    }
}

public enum ReplicaAnswerKind : byte
{
    /// <summary>The leader has nothing to say in this epoch, or not yet. Never sent.</summary>
    None,

    /// <summary>The follower's log is a prefix of the leader's. The offset is the high watermark; records may follow.</summary>
    Records,

    /// <summary>The logs part. In the leader's, the epoch ends at the offset (KIP-595).</summary>
    Diverging,

    /// <summary>Nobody counts on the follower's log. It deletes it, and begins again at the offset.</summary>
    Restart,

    /// <summary>The leader knows no earlier fetch of this connection. The next one has to be full.</summary>
    NoSession,
}

/// <summary>What a leader says of one partition. An answer is a series of these, each followed by its records.</summary>
/// <param name="Start">The leader's start offset.</param>
/// <param name="Length">The bytes of the whole batches that follow.</param>
public readonly record struct ReplicaAnswer(
    TopicIdPartition Id,
    ReplicaAnswerKind Kind,
    LeaderEpoch LeaderEpoch = default,
    Offset Offset = default,
    Offset Start = default,
    LeaderEpoch Epoch = default,
    int Length = 0
)
{
    public const int Size = 65;

    private const int PlainBit = 0x40;

    /// <summary>How far every assigned replica has cleaned a compacted log.</summary>
    public Offset CleanOnAll { get; init; }

    /// <summary>No replica has a batch below <see cref="CleanOnAll"/> that needs a marker.</summary>
    internal bool IsPlain { get; init; }

    /// <summary>The furthest that any replica waits for the others to clean.</summary>
    public Offset CleanGoal { get; init; }

    public static ReplicaAnswer Read(ReadOnlySpan<byte> bytes) =>
        new(
            new TopicIdPartition(new Guid(bytes[..16]), BinaryPrimitives.ReadInt32LittleEndian(bytes[16..])),
            (ReplicaAnswerKind)(bytes[20] & ~PlainBit),
            new LeaderEpoch(BinaryPrimitives.ReadInt32LittleEndian(bytes[21..])),
            new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[25..])),
            new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[33..])),
            new LeaderEpoch(BinaryPrimitives.ReadInt32LittleEndian(bytes[41..])),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[45..])
        )
        {
            IsPlain = (bytes[20] & PlainBit) != 0,
            CleanOnAll = new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[49..])),
            CleanGoal = new Offset(BinaryPrimitives.ReadInt64LittleEndian(bytes[57..])),
        };

    public void Write(Span<byte> bytes)
    {
        Id.TopicId.TryWriteBytes(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], Id.Partition);
        bytes[20] = (byte)((int)Kind | (IsPlain ? PlainBit : 0));
        BinaryPrimitives.WriteInt32LittleEndian(bytes[21..], LeaderEpoch.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[25..], Offset.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[33..], Start.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[41..], Epoch.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[45..], Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[49..], CleanOnAll.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[57..], CleanGoal.Value);
    }

    public void Write(IBufferWriter<byte> writer)
    {
        Write(writer.GetSpan(Size));
        writer.Advance(Size);
    }
}
