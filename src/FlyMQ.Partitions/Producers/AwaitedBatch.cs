using FlyMQ.Protocol;

namespace FlyMQ.Partitions.Producers;

/// <summary>A producer's next batch, which was refused with an error that clients retry. Only the partition's writer uses it.</summary>
/// <param name="epoch">Its producer epoch.</param>
/// <param name="sequence">Its base sequence.</param>
/// <param name="error">The error that it got.</param>
/// <param name="refusedOn">The connection that got the error.</param>
internal sealed class AwaitedBatch(short epoch, int sequence, ErrorCode error, long refusedOn)
{
    private long _newestConnection = refusedOn;

    // The sequence of the first batch that came in its place.
    private int? _laterSequence;

    // A client has only so many batches in flight. If more come, it has left a real gap. Damage to one batch says nothing about the others.
    private int _sharedErrorsLeft = error == ErrorCode.CorruptMessage ? 0 : BatchWindow.Capacity;

    public short Epoch => epoch;

    public int Sequence => sequence;

    /// <summary>True if this batch comes after another sequence. Sequences wrap, so the shorter way round counts.</summary>
    public bool Follows(int otherSequence) => (unchecked(sequence - otherSequence) & int.MaxValue) is > 0 and < 1 << 30;

    /// <summary>True if the producer has moved on to a newer connection. The requests that it left on the old one say nothing about what it will send next.</summary>
    public bool IsAbandoned(long connection) => connection < _newestConnection;

    /// <summary>Notes a later batch of the producer.</summary>
    /// <returns>True when that batch comes for the second time. A client repeats its batches in order, so it has given the awaited one up.</returns>
    public bool IsGivenUpFor(int laterSequence, long connection)
    {
        var isSecond = _laterSequence == laterSequence;
        _laterSequence ??= laterSequence;
        _newestConnection = connection;
        return isSecond;
    }

    /// <summary>
    /// Refuses a later batch with the awaited one's error. OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka begin a new epoch, in which the broker cannot recognize its retries.
    /// </summary>
    /// <returns>Null if the later batch is to be reported as out of order.</returns>
    public ProducerVerdict? ShareError()
    {
        if (_sharedErrorsLeft == 0)
        {
            return null;
        }

        _sharedErrorsLeft--;
        return ProducerVerdict.Reject(error, "An earlier batch of this producer was refused. It has to be sent again first.");
    }
}
