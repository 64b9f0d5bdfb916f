using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>A share group in one partition.</summary>
public readonly record struct ShareKey(string Group, TopicIdPartition Partition)
{
    public static ShareKey Read(ref MetadataReader reader) => new(reader.Text(), ReadPartition(ref reader));

    public static TopicIdPartition ReadPartition(ref MetadataReader reader) => new(reader.Uuid(), reader.Int32());

    public static void Write(MetadataWriter writer, TopicIdPartition partition)
    {
        writer.Uuid(partition.TopicId);
        writer.Int(partition.Partition);
    }

    public void Write(MetadataWriter writer)
    {
        writer.Text(Group);
        Write(writer, Partition);
    }
}

public sealed record LoadShare(ShareKey Key, LeaderEpoch LeaderEpoch) : INodeMessage<LoadShare>
{
    public static LoadShare Read(ref MetadataReader reader) =>
        new(ShareKey.Read(ref reader), new LeaderEpoch(reader.Int32()));

    public void Write(MetadataWriter writer)
    {
        Key.Write(writer);
        writer.Int(LeaderEpoch.Value);
    }
}

public sealed record StoreShare(ShareKey Key, ShareState Change) : INodeMessage<StoreShare>
{
    public static StoreShare Read(ref MetadataReader reader) => new(ShareKey.Read(ref reader), ReadState(ref reader));

    /// <summary>Head and pages travel as they are stored.</summary>
    public static ShareState ReadState(ref MetadataReader reader) =>
        new(
            VersionPrefixed.Decode<ShareHeadValue>(reader.Bytes().AsMemory()),
            reader.List(
                static (ref MetadataReader page) => VersionPrefixed.Decode<SharePageValue>(page.Bytes().AsMemory())
            )
        );

    public static void Write(MetadataWriter writer, ShareState state)
    {
        writer.Bytes(VersionPrefixed.Encode(state.Head, version: 0));
        writer.List(state.Pages, static (fields, page) => fields.Bytes(VersionPrefixed.Encode(page, version: 0)));
    }

    public void Write(MetadataWriter writer)
    {
        Key.Write(writer);
        Write(writer, Change);
    }
}

/// <summary>A coordinator's answer to a load or a store.</summary>
/// <param name="LacksMemory">The leader is to read no further ahead.</param>
/// <param name="State">The result of a load.</param>
public sealed record ShareAnswer(ErrorCode Error, bool LacksMemory = false, ShareState? State = null)
    : INodeMessage<ShareAnswer>
{
    public static ShareAnswer Read(ref MetadataReader reader) =>
        new((ErrorCode)reader.Int32(), reader.Bool(), reader.Bool() ? StoreShare.ReadState(ref reader) : null);

    public void Write(MetadataWriter writer)
    {
        writer.Int((int)Error);
        writer.Bool(LacksMemory);
        writer.Bool(State is not null);
        if (State is not null)
        {
            StoreShare.Write(writer, State);
        }
    }
}

/// <summary>A batch for a partition of a dead-letter topic.</summary>
internal sealed record WriteLetters(TopicIdPartition Partition, ReadOnlyMemory<byte> Batch) : INodeMessage<WriteLetters>
{
    public static WriteLetters Read(ref MetadataReader reader) =>
        new(ShareKey.ReadPartition(ref reader), reader.Bytes().AsMemory());

    public void Write(MetadataWriter writer)
    {
        ShareKey.Write(writer, Partition);
        writer.Bytes(Batch.Span);
    }
}

internal sealed record WrittenLetters(ErrorCode Error) : INodeMessage<WrittenLetters>
{
    public static WrittenLetters Read(ref MetadataReader reader) => new((ErrorCode)reader.Int32());

    public void Write(MetadataWriter writer) => writer.Int((int)Error);
}

/// <param name="Group">The share group whose locks are to be counted, if any.</param>
internal sealed record AskLogBounds(IReadOnlyList<TopicIdPartition> Partitions, string Group = "")
    : INodeMessage<AskLogBounds>
{
    public static AskLogBounds Read(ref MetadataReader reader) =>
        new(reader.List(ShareKey.ReadPartition), reader.Text());

    public void Write(MetadataWriter writer)
    {
        writer.List(Partitions, ShareKey.Write);
        writer.Text(Group);
    }
}

/// <summary>The bounds of those logs that the node leads.</summary>
/// <param name="Held">The records of those logs that members of the group hold. Earlier releases count none.</param>
internal sealed record LogBounds(
    IReadOnlyList<(TopicIdPartition Partition, long Start, long HighWatermark)> Logs,
    IReadOnlyList<int> Held
) : INodeMessage<LogBounds>
{
    public static LogBounds Read(ref MetadataReader reader) =>
        new(
            reader.List(static (ref MetadataReader log) => (ShareKey.ReadPartition(ref log), log.Int(), log.Int())),
            reader.Ints()
        );

    public void Write(MetadataWriter writer)
    {
        writer.List(Logs, static (fields, log) =>
        {
            ShareKey.Write(fields, log.Partition);
            fields.Int(log.Start);
            fields.Int(log.HighWatermark);
        });
        writer.Ints([.. Held]);
    }
}

/// <summary>Asks a leader to load a group's state, although no member fetches.</summary>
internal sealed record OpenShare(ShareKey Key) : INodeMessage<OpenShare>
{
    public static OpenShare Read(ref MetadataReader reader) => new(ShareKey.Read(ref reader));

    public void Write(MetadataWriter writer) => Key.Write(writer);
}

/// <param name="IsOpen">False if the node does not lead the partition, or has no memory for it.</param>
internal sealed record OpenedShare(bool IsOpen) : INodeMessage<OpenedShare>
{
    public static OpenedShare Read(ref MetadataReader reader) => new(reader.Bool());

    public void Write(MetadataWriter writer) => writer.Bool(IsOpen);
}

public sealed record RedriveShare(ShareKey Key, LetterList Letters) : INodeMessage<RedriveShare>
{
    public static RedriveShare Read(ref MetadataReader reader)
    {
        var (key, records) = (ShareKey.Read(ref reader), reader.List(ReadOffset));
        var (partition, start, end) = (ShareKey.ReadPartition(ref reader), reader.Int(), reader.Int());
        var letters = reader.List(ReadOffset);
        return new(
            key,
            new(partition, start, end, [.. records.Select((at, i) => (letters.ElementAtOrDefault(i), at))])
            {
                Listed = reader.AtEnd ? [] : reader.List(ReadOffset),
            }
        );
    }

    public void Write(MetadataWriter writer)
    {
        Key.Write(writer);
        writer.List(Letters.Letters, static (fields, one) => fields.Int(one.Record));
        ShareKey.Write(writer, Letters.Partition);
        writer.Int(Letters.Start);
        writer.Int(Letters.End);
        writer.List(Letters.Letters, static (fields, one) => fields.Int(one.Letter));
        if (Letters.Listed.Count > 0)
        {
            writer.List(Letters.Listed, static (fields, letter) => fields.Int(letter));
        }
    }

    private static long ReadOffset(ref MetadataReader reader) => reader.Int();
}

/// <param name="Outcomes">One for each letter; none after an error.</param>
public sealed record RedrivenShare(ErrorCode Error, IReadOnlyList<RedriveOutcome> Outcomes)
    : INodeMessage<RedrivenShare>
{
    public static RedrivenShare Read(ref MetadataReader reader) =>
        new((ErrorCode)reader.Int32(), [.. reader.Bytes().Select(outcome => (RedriveOutcome)outcome)]);

    public void Write(MetadataWriter writer)
    {
        writer.Int((int)Error);
        writer.Bytes([.. Outcomes.Select(outcome => (byte)outcome)]);
    }
}
