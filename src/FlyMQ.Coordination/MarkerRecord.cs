using FlyMQ.Records;

namespace FlyMQ.Coordination;

/// <summary>The end of a transaction in a coordinator's log. It is the only record of its decision.</summary>
public sealed record MarkerRecord(TransactionMarker Marker) : CoordinatorRecord
{
    /// <summary>The size of a control batch.</summary>
    public const int BatchBytes = 78;

    public override long Bytes => BatchBytes;

    public override bool IsTombstone => false;

    public override (byte[] Key, byte[]? Value) Encode() =>
        throw new InvalidOperationException("The partition makes the batch of a marker.");
}
