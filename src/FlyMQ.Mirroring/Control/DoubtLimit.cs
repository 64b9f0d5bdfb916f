using FlyMQ.Admin.Contracts;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Control;

/// <summary>
/// Bounds the wait for logs that cannot be compared. A restored source shows its cuts soon after it answers, but a partition
/// may be offline for days, and a revoked right must not last that long. One loop owns it.
/// </summary>
internal sealed class DoubtLimit(TimeProvider time)
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    private long? _since;

    /// <summary>Takes the doubt of each round, null included.</summary>
    /// <returns>False, and a problem, if nothing may be taken.</returns>
    public bool Allows(MirrorFinding? doubt, Findings findings)
    {
        _since = doubt == SourceLogs.Uncompared ? _since ?? time.GetTimestamp() : null;
        var holds = doubt is not null && !(_since is { } since && time.GetElapsedTime(since) > Longest);
        findings.AddRange(holds ? [doubt!] : [], []);
        return !holds;
    }

    public void Reset() => _since = null;
}
