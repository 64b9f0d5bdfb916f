namespace FlyMQ.Verification.Model;

/// <summary>A fetch of a partition, with the offsets that clients knew before it was sent. No answer may fall behind those.</summary>
internal readonly record struct FetchPlan(PartitionLedger Partition, long Offset, long KnownStart, long KnownEnd, int Life)
{
    /// <summary>The leader to ask.</summary>
    public Route Route { get; init; } = Route.None;

    /// <summary>The answer's end is only a high watermark, which a new leader may have below its predecessor's.</summary>
    public bool MayLag { get; init; }
}
