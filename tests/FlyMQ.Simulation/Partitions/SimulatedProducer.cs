using FlyMQ.Records;

namespace FlyMQ.Simulation.Partitions;

/// <summary>An idempotent producer with one batch in flight: it sends that one again until it is acknowledged, and only then the next.</summary>
internal sealed class SimulatedProducer(long id)
{
    private int _nextSequence;

    public long Id => id;

    /// <summary>The sequence of the last acknowledged record; -1 before the first.</summary>
    public int AcknowledgedSequence => _nextSequence - 1;

    /// <summary>Sent and not acknowledged yet; null when there is nothing to wait for.</summary>
    public byte[]? InFlight { get; private set; }

    /// <summary>The number in each of its records, in order.</summary>
    public IReadOnlyList<int> Values { get; private set; } = [];

    /// <summary>The offset in the broker's answer. The batch is acknowledged when the high watermark reaches it.</summary>
    public Offset? Required { get; set; }

    public byte[] Send(IReadOnlyList<int> values, long timestampMs, int keyBytes)
    {
        using var builder = new RecordBatchBuilder { ProducerId = id, ProducerEpoch = 0, BaseSequence = _nextSequence };
        foreach (var value in values)
        {
            builder.Append(timestampMs, new byte[keyBytes], BitConverter.GetBytes(value));
        }

        Values = values;
        return InFlight = builder.Build().ToArray();
    }

    public void Acknowledged()
    {
        _nextSequence += Values.Count;
        InFlight = null;
        Required = null;
    }
}
