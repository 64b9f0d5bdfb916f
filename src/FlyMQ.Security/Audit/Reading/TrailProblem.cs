namespace FlyMQ.Security.Audit.Reading;

/// <summary>The first place where a trail is not as it was written.</summary>
/// <param name="File">The file's path.</param>
/// <param name="Line">The line in this file, from 1.</param>
/// <param name="Text">What was found, as a sentence.</param>
public sealed record TrailProblem(string File, long Line, string Text)
{
    /// <summary>The line has no end, or the last file is missing. If a broker is writing the trail, look again: it may be done by then.</summary>
    public bool IsUnfinished { get; init; }
}
