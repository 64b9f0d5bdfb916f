namespace FlyMQ.Partitions.Producers;

/// <summary>The refused first batch of a producer, which its client will probably send again. Only the partition's writer uses it.</summary>
/// <param name="sequence">Its base sequence.</param>
/// <param name="refusedOn">The connection that got the refusal.</param>
internal sealed class AwaitedBatch(int sequence, long refusedOn)
{
    private long _newestConnection = refusedOn;

    // The sequence of the first batch that came in its place.
    private int? _laterSequence;

    public int Sequence => sequence;

    /// <summary>True if the producer has moved on to a newer connection. The requests that it left on the old one say nothing about what it will send next.</summary>
    public bool IsAbandoned(long connection) => connection < _newestConnection;

    /// <summary>Notes a later batch of the producer.</summary>
    /// <returns>True when that batch comes for the second time. A client repeats its batches in order, so it has given the awaited one up.</returns>
    public bool IsGivenUpFor(int laterSequence, long connection)
    {
        if (IsAbandoned(connection))
        {
            return false;
        }

        var isSecond = _laterSequence == laterSequence;
        _laterSequence ??= laterSequence;
        _newestConnection = connection;
        return isSecond;
    }
}
