using System.Buffers.Binary;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;

namespace FlyMQ.Load;

/// <summary>A producer id and its next sequence for each partition. Java's producer is idempotent by default, and a broker has more to recover for it.</summary>
internal sealed class IdempotentProducer(Connection connection, Settings settings)
{
    private const short Version = 4;
    private const int CrcPosition = 17, IdPosition = 43, EpochPosition = 51, SequencePosition = 53, Attempts = 500;

    private readonly InitProducerIdResponse _identity = Init(connection);
    private readonly int[] _sequences = new int[settings.Partitions];

    /// <summary>Makes a batch the next one of a partition.</summary>
    public void Stamp(Span<byte> batch, int partition)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[IdPosition..], _identity.ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(batch[EpochPosition..], _identity.ProducerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(batch[SequencePosition..], _sequences[partition]);
        BinaryPrimitives.WriteUInt32BigEndian(batch[CrcPosition..], Crc32C.Compute(batch[RecordBatchHeader.CrcCoverageStart..]));
        _sequences[partition] = (_sequences[partition] + settings.BatchRecords) & int.MaxValue;
    }

    private static InitProducerIdResponse Init(Connection connection)
    {
        // Kafka refuses the first requests, while it fetches a block of ids.
        for (var attempt = 1; ; attempt++, Thread.Sleep(10))
        {
            var response = connection.Ask(new InitProducerIdRequest(), Version);
            if (response.ErrorCode != ErrorCode.CoordinatorLoadInProgress || attempt == Attempts)
            {
                return response.ErrorCode == ErrorCode.None ? response : throw new IOException($"No producer id: {response.ErrorCode}");
            }
        }
    }
}
