namespace FlyMQ.Security.Audit.Reading;

/// <summary>The result of a <see cref="TrailVerifier"/>.</summary>
public sealed record TrailVerification
{
    /// <summary>Null when the trail is as it was written, as far as the checkpoints and the known head can prove it.</summary>
    public TrailProblem? Problem { get; init; }

    public int Files { get; init; }

    public long Lines { get; init; }

    /// <summary>The number of the first line. Retention has deleted those before it.</summary>
    public long FirstSeq { get; init; }

    /// <summary>The last line. Keep a copy elsewhere: with it a later verification finds any cut.</summary>
    public ChainHead Last { get; init; }

    /// <summary>The lines after the last checkpoint, or after the known head. Somebody who can write the file could have replaced or cut them.</summary>
    public long Unproven { get; init; }

    /// <summary>How often the trail has mended itself: after a kill, or because its file was moved.</summary>
    public int Repairs { get; init; }

    /// <summary>The last signed line that was lost with a node's former data folder; 0 if the trail tells of none.</summary>
    public long LostThrough { get; init; }
}
