using FlyMQ.Protocol;

namespace FlyMQ.Partitions;

/// <summary>Counts the duplicate and refused batches of idempotent producers since the start, in all partitions of this node. Any number of threads count.</summary>
public sealed class ProducerFigures
{
    private long _duplicates;
    private long _outOfOrder;
    private long _staleEpochs;
    private long _withoutRoom;

    /// <summary>Batches that were sent again and answered with where they are: not appended twice.</summary>
    public long Duplicates => Interlocked.Read(ref _duplicates);

    /// <summary>Batches whose sequence does not follow on the producer's last: OUT_OF_ORDER_SEQUENCE_NUMBER.</summary>
    public long OutOfOrder => Interlocked.Read(ref _outOfOrder);

    /// <summary>Batches of an epoch that a newer one of the same producer has fenced: INVALID_PRODUCER_EPOCH.</summary>
    public long StaleEpochs => Interlocked.Read(ref _staleEpochs);

    /// <summary>Batches of new producers for which there was no <see cref="ProducerRoom"/>: REQUEST_TIMED_OUT.</summary>
    public long WithoutRoom => Interlocked.Read(ref _withoutRoom);

    internal void NoRoom() => Interlocked.Increment(ref _withoutRoom);

    internal void Duplicate() => Interlocked.Increment(ref _duplicates);

    internal void Rejected(ErrorCode error)
    {
        if (error == ErrorCode.OutOfOrderSequenceNumber)
        {
            Interlocked.Increment(ref _outOfOrder);
        }
        else if (error == ErrorCode.InvalidProducerEpoch)
        {
            Interlocked.Increment(ref _staleEpochs);
        }
    }
}
