using FlyMQ.Coordination.Transactions;

namespace FlyMQ.Coordination;

/// <summary>A record that counts only once its producer's transaction commits. Its batch names the producer.</summary>
public sealed record TransactionalRecord(ProducerIdentity Producer, CoordinatorRecord Inner) : CoordinatorRecord
{
    public override long Bytes => Inner.Bytes;

    public override bool IsTombstone => Inner.IsTombstone;

    public override (byte[] Key, byte[]? Value) Encode() => Inner.Encode();
}
