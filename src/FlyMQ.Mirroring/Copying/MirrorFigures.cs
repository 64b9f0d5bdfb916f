using FlyMQ.Records;

namespace FlyMQ.Mirroring.Copying;

/// <summary>What the leader of a mirrored partition knows of its copy.</summary>
/// <param name="Copied">The high watermark here.</param>
/// <param name="SourceEnd">The source's high watermark when it was last heard; −1 if this leader has not heard it.</param>
/// <param name="LagMs">The age of the newest state of the source that is copied whole; −1 if it is not known.</param>
/// <param name="Error">Why nothing is copied now, although the partition has not stopped. It may have text of the source.</param>
public sealed record MirrorFigures(TopicIdPartition Id, long Copied, long SourceEnd, long LagMs, string? Error)
{
    /// <summary>An unbroken run of fetches has shown that the source's log continues this one, and has nothing more.</summary>
    public bool IsCompared { get; init; }

    /// <summary>A cursor has found that the source's log continues this one, and has not failed since.</summary>
    public bool IsFollowing { get; init; }

    /// <summary>Where the copy has gone on without a proof, until the quorum has that warning; else null.</summary>
    public long? UnprovenFrom { get; init; }
}
