using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Records;

namespace FlyMQ.Broker.Positions;

/// <summary>Some groups of one shard, as their coordinator sends them.</summary>
/// <param name="Shard">The partition of <c>__consumer_offsets</c>.</param>
/// <param name="Epoch">The leader epoch in which the sender coordinates it.</param>
/// <param name="Sequence">
/// Rises with each message of a sender. A message that timed out may arrive after a later one.
/// </param>
/// <param name="Gone">Groups that do not exist any more.</param>
public sealed record PositionsMessage(
    TopicIdPartition Shard,
    LeaderEpoch Epoch,
    long Sequence,
    IReadOnlyList<GroupPosition> Groups,
    IReadOnlyList<string> Gone
)
{
    /// <summary>The first of the messages that together have all groups of the shard.</summary>
    public bool BeginsAll { get; init; }

    /// <summary>The last of them. A group that was in none is gone.</summary>
    public bool EndsAll { get; init; }

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        Write(writer, Shard.TopicId);
        writer.Write(Shard.Partition);
        writer.Write(Epoch.Value);
        writer.Write(Sequence);
        writer.Write(BeginsAll);
        writer.Write(EndsAll);
        Write(writer, Gone, writer.Write);
        Write(writer, Groups, group => Write(writer, group));

        // After the fields that earlier releases know.
        if (Groups.Any(group => group.Oldest is not null))
        {
            Write(writer, Groups, group => Write(writer, group.Oldest, one => (one.Offset, one.DueSinceMs)));
        }

        if (Groups.Any(group => group.Standings is not null))
        {
            Write(writer, Groups, group => Write(writer, group.Standings, one => (one.FirstJob, one.Dead)));
        }

        return bytes.ToArray();
    }

    /// <exception cref="EndOfStreamException">The message is cut.</exception>
    public static PositionsMessage Decode(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        var shard = new TopicIdPartition(ReadGuid(reader), reader.ReadInt32());
        var (epoch, sequence) = (new LeaderEpoch(reader.ReadInt32()), reader.ReadInt64());
        var (begins, ends) = (reader.ReadBoolean(), reader.ReadBoolean());
        var gone = Read(reader, reader.ReadString);
        var groups = Read(reader, () => ReadGroup(reader));
        if (reader.BaseStream.Position < bytes.Length)
        {
            var oldest = Read(reader, () => Read(reader, (offset, dueMs) => new OldestRecords(offset, dueMs)));
            groups =
            [
                .. groups.Zip(oldest, (group, records) => records.Count == 0 ? group : group with { Oldest = records }),
            ];
        }

        if (reader.BaseStream.Position < bytes.Length)
        {
            var standings = Read(reader, () => Read(reader, (offset, dead) => new QueueStanding(offset, dead)));
            groups =
            [
                .. groups.Zip(standings, (group, own) => own.Count == 0 ? group : group with { Standings = own }),
            ];
        }

        return new PositionsMessage(shard, epoch, sequence, groups, gone) { BeginsAll = begins, EndsAll = ends };
    }

    private static void Write(BinaryWriter writer, GroupPosition group)
    {
        string[] names = [.. group.Names()];
        var indexes = names.Index().ToDictionary(name => name.Item, name => name.Index, StringComparer.Ordinal);
        void WritePartition(string topic, int partition)
        {
            writer.Write7BitEncodedInt(indexes[topic]);
            writer.Write7BitEncodedInt(partition);
        }

        Write(writer, names, writer.Write);
        writer.Write(group.GroupId);
        writer.Write((byte)group.State);
        writer.Write7BitEncodedInt(group.Members);
        writer.Write(group.LastCommitMs ?? long.MinValue);
        writer.Write(group.FirstExpiryMs ?? long.MinValue);
        Write(writer, group.Committed, offset =>
        {
            WritePartition(offset.Topic, offset.Partition);
            Write(writer, offset.TopicId);
            writer.Write7BitEncodedInt64(offset.Offset);
        });
        Write(writer, group.Uncommitted, one => WritePartition(one.Topic, one.Partition));
        Write(writer, group.Assigned, one =>
        {
            WritePartition(one.Topic, one.Partition);
            writer.Write7BitEncodedInt(indexes[one.ClientId]);
            writer.Write7BitEncodedInt(indexes[one.ClientHost]);
        });
    }

    private static GroupPosition ReadGroup(BinaryReader reader)
    {
        var names = Read(reader, reader.ReadString);
        int Number() => reader.Read7BitEncodedInt();
        string Name() => names[Number()];
        long? Time() => reader.ReadInt64() is not long.MinValue and var ms ? ms : null;
        CommittedFigure Committed() =>
            new(Topic: Name(), Partition: Number(), TopicId: ReadGuid(reader), Offset: reader.Read7BitEncodedInt64());

        return new GroupPosition(
            reader.ReadString(),
            (GroupState)reader.ReadByte(),
            Number(),
            Time(),
            Time(),
            Read(reader, Committed),
            Read(reader, () => (Name(), Number())),
            Read(reader, () => new AssignedPartition(Name(), Number(), Name(), Name()))
        );
    }

    private static void Write<T>(
        BinaryWriter writer,
        IReadOnlyDictionary<TopicIdPartition, T>? table,
        Func<T, (long Offset, long Number)> fieldsOf
    ) => Write(writer, table?.ToList() ?? [], one =>
        {
            var (offset, number) = fieldsOf(one.Value);
            Write(writer, one.Key.TopicId);
            writer.Write7BitEncodedInt(one.Key.Partition);
            writer.Write7BitEncodedInt64(offset);
            writer.Write(number);
        });

    private static Dictionary<TopicIdPartition, T> Read<T>(BinaryReader reader, Func<long, long, T> of) =>
        Read(reader, () =>
                (
                    new TopicIdPartition(ReadGuid(reader), reader.Read7BitEncodedInt()),
                    of(reader.Read7BitEncodedInt64(), reader.ReadInt64())
                )
            )
            .ToDictionary();

    private static void Write<T>(BinaryWriter writer, IReadOnlyList<T> items, Action<T> write)
    {
        writer.Write7BitEncodedInt(items.Count);
        foreach (var item in items)
        {
            write(item);
        }
    }

    private static T[] Read<T>(BinaryReader reader, Func<T> read)
    {
        var count = reader.Read7BitEncodedInt();
        // Every item has a byte at least.
        var items = count <= reader.BaseStream.Length ? new T[count] : throw new EndOfStreamException();
        for (var i = 0; i < count; i++)
        {
            items[i] = read();
        }

        return items;
    }

    private static void Write(BinaryWriter writer, Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes);
        writer.Write(bytes);
    }

    private static Guid ReadGuid(BinaryReader reader)
    {
        Span<byte> bytes = stackalloc byte[16];
        reader.BaseStream.ReadExactly(bytes);
        return new Guid(bytes);
    }
}
