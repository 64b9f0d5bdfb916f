using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;

namespace FlyMQ.Broker.Transactions;

/// <summary>A partition's leader asks a coordinator whether a producer's transaction includes some partitions.</summary>
/// <param name="Adds">True under version 2, where the question itself adds them (KIP-890).</param>
public sealed record Verification(
    string TransactionalId,
    ProducerIdentity Producer,
    IReadOnlyList<(string Topic, int Partition)> Partitions,
    bool Adds
);

/// <summary>The two calls about transactions between nodes, and their bytes.</summary>
internal static class NodeMessages
{
    public static NodeCall<Verification, TransactionVerdict> Verify { get; } =
        new(
            NodeApi.VerifyTransaction,
            new(question => Encode(question), DecodeVerification),
            new(verdict => Encode(verdict), DecodeVerdict)
        );

    public static NodeCall<
        (TransactionMarker Marker, List<(string Topic, int Partition)> Partitions),
        ErrorCode[]
    > WriteMarkers { get; } =
        new(
            NodeApi.WriteMarkers,
            new(sent => Encode(sent.Marker, sent.Partitions), DecodeMarker),
            new(errors => Encode(errors), DecodeErrors)
        );

    public static byte[] Encode(Verification question) =>
        Written(writer =>
        {
            writer.Write(question.TransactionalId);
            writer.Write(question.Producer.Id);
            writer.Write(question.Producer.Epoch);
            Write(writer, question.Partitions);
            writer.Write(question.Adds);
        });

    public static Verification DecodeVerification(ReadOnlyMemory<byte> bytes)
    {
        using var reader = ReaderOf(bytes);
        return new Verification(
            reader.ReadString(),
            new ProducerIdentity(reader.ReadInt64(), reader.ReadInt16()),
            ReadPartitions(reader),
            reader.ReadBoolean()
        );
    }

    public static byte[] Encode(TransactionVerdict verdict) =>
        Written(writer =>
        {
            writer.Write((short)verdict.Error);
            writer.Write(verdict.Number);
        });

    public static TransactionVerdict DecodeVerdict(ReadOnlyMemory<byte> bytes)
    {
        using var reader = ReaderOf(bytes);
        return new TransactionVerdict((ErrorCode)reader.ReadInt16(), ProducerIdentity.None, reader.ReadInt64());
    }

    public static byte[] Encode(TransactionMarker marker, IReadOnlyList<(string Topic, int Partition)> partitions) =>
        Written(writer =>
        {
            writer.Write(marker.ProducerId);
            writer.Write(marker.ProducerEpoch);
            writer.Write(marker.Commits);
            writer.Write(marker.CoordinatorEpoch);
            writer.Write(marker.RaisesEpoch);
            writer.Write(marker.Number!.Value);
            Write(writer, partitions);
            // Earlier releases pass over it.
            if (marker.DecidedAtMs is { } decidedAtMs)
            {
                writer.Write(decidedAtMs);
            }
        });

    public static (TransactionMarker Marker, List<(string Topic, int Partition)> Partitions) DecodeMarker(
        ReadOnlyMemory<byte> bytes
    )
    {
        using var reader = ReaderOf(bytes);
        var marker = new TransactionMarker(
            reader.ReadInt64(),
            reader.ReadInt16(),
            reader.ReadBoolean(),
            reader.ReadInt32()
        )
        {
            RaisesEpoch = reader.ReadBoolean(),
            Number = reader.ReadInt64(),
        };
        var partitions = ReadPartitions(reader);
        var hasTime = reader.BaseStream.Position < bytes.Length;
        return (hasTime ? marker with { DecidedAtMs = reader.ReadInt64() } : marker, partitions);
    }

    public static byte[] Encode(ErrorCode[] errors) =>
        Written(writer => Array.ForEach(errors, error => writer.Write((short)error)));

    public static ErrorCode[] DecodeErrors(ReadOnlyMemory<byte> bytes)
    {
        using var reader = ReaderOf(bytes);
        return [.. Enumerable.Range(0, bytes.Length / sizeof(short)).Select(_ => (ErrorCode)reader.ReadInt16())];
    }

    private static void Write(BinaryWriter writer, IReadOnlyList<(string Topic, int Partition)> partitions)
    {
        writer.Write(partitions.Count);
        foreach (var (topic, partition) in partitions)
        {
            writer.Write(topic);
            writer.Write(partition);
        }
    }

    private static List<(string Topic, int Partition)> ReadPartitions(BinaryReader reader) =>
        [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => (reader.ReadString(), reader.ReadInt32()))];

    private static BinaryReader ReaderOf(ReadOnlyMemory<byte> bytes) => new(new MemoryStream(bytes.ToArray()));

    private static byte[] Written(Action<BinaryWriter> write)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        write(writer);
        return bytes.ToArray();
    }
}
