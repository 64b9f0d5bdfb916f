namespace FlyMQ.Coordination.Transactions;

/// <summary>A producer id with one of its epochs.</summary>
public readonly record struct ProducerIdentity(long Id, short Epoch)
{
    public static readonly ProducerIdentity None = new(-1, -1);

    /// <summary>The highest epoch is for markers only, so that a producer's last epoch can be fenced too.</summary>
    internal bool IsExhausted => Epoch == short.MaxValue;

    internal ProducerIdentity Next => this with { Epoch = (short)(Epoch + 1) };
}
