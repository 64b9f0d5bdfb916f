using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Load;

/// <summary>A produce request that is encoded once. Only its partitions change, so a connection to 1,000 of them sends from 64 KiB of warm memory.</summary>
internal sealed class ProduceFrame
{
    /// <summary>Names instead of ids, understood by every broker.</summary>
    public const short Version = 9;

    // What stands for a partition until its position is found. No topic's name has these bytes.
    private const int Placeholder = 0x7E010000;

    private readonly int[] _positions;
    private readonly int _partitions;
    private readonly int _bytesToBatch;

    public ProduceFrame(Settings settings)
    {
        var batch = Batch(settings);
        var topic = new ProduceRequest.TopicProduceData { Name = settings.Topic };
        for (var p = 0; p < settings.PartitionsPerRequest; p++)
        {
            topic.PartitionData.Add(new ProduceRequest.PartitionProduceData { Index = Placeholder + p, Records = new ReadOnlySequence<byte>(batch) });
        }

        Bytes = Connection.Encode(new ProduceRequest { Acks = settings.Acks, TimeoutMs = 30_000, TopicData = [topic] }, Version);
        BatchBytes = batch.Length;
        _partitions = settings.Partitions;
        _positions = new int[settings.PartitionsPerRequest];
        Span<byte> placeholder = stackalloc byte[sizeof(int)];
        for (int p = 0, from = 0; p < _positions.Length; from = _positions[p++] + batch.Length)
        {
            BinaryPrimitives.WriteInt32BigEndian(placeholder, Placeholder + p);
            _positions[p] = from + Bytes.AsSpan(from).IndexOf(placeholder);
        }

        _bytesToBatch = Bytes.AsSpan(_positions[0]).IndexOf(batch);
        PointTo(0);
    }

    public byte[] Bytes { get; }

    public int BatchBytes { get; }

    /// <summary>Sends the next request to the partitions from <paramref name="first"/> on.</summary>
    public void PointTo(int first, IdempotentProducer? producer = null)
    {
        for (var p = 0; p < _positions.Length; p++)
        {
            var partition = (first + p) % _partitions;
            BinaryPrimitives.WriteInt32BigEndian(Bytes.AsSpan(_positions[p]), partition);
            producer?.Stamp(Bytes.AsSpan(_positions[p] + _bytesToBatch, BatchBytes), partition);
        }
    }

    public static byte[] Batch(Settings settings)
    {
        using var builder = new RecordBatchBuilder { Compression = settings.Compression };
        var value = new byte[settings.RecordBytes];
        // Seeded, so that every frame of a run has the same size. A codec shrinks the values to a quarter.
        var random = new Random(1);
        var randomBytes = settings.Compression == CompressionType.None ? value.Length : value.Length / 4;
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        for (var i = 0; i < settings.BatchRecords; i++)
        {
            random.NextBytes(value.AsSpan(0, randomBytes));
            if (settings.SchemaId is { } id)
            {
                value[0] = 0;
                BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(1), id);
            }

            builder.Append(nowMs, null, value);
        }

        return builder.Build();
    }
}
