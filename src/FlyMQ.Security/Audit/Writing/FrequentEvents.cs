namespace FlyMQ.Security.Audit.Writing;

/// <summary>
/// Bounds the lines of one type of event that each connection has anew: logins, logouts or granted accesses. A client that connects again and again could push all older events out of the
/// trail. The owner's lock protects it.
/// </summary>
internal sealed class FrequentEvents
{
    /// <summary>The lines that each user and address may have in a <see cref="RepeatedEvents.Window"/>. Further events are counted together.</summary>
    public const int MaxPerKey = 1000;

    /// <summary>The users and addresses that are counted. All others count as one.</summary>
    private const int MaxCounted = 10_000;

    private readonly Dictionary<(string? User, string? ClientIp), int> _counts = [];
    private DateTimeOffset _until;

    /// <returns>The event itself, or one that stands for all further events of its user and address.</returns>
    public AuditEvent Bound(AuditEvent happened, DateTimeOffset now, out bool isFolded)
    {
        if (now >= _until)
        {
            _counts.Clear();
            _until = now + RepeatedEvents.Window;
        }

        var key = (happened.Origin.User, happened.Origin.ClientIp);
        key = _counts.Count < MaxCounted || _counts.ContainsKey(key) ? key : (RepeatedEvents.Others, RepeatedEvents.Others);
        var count = _counts.GetValueOrDefault(key);
        isFolded = count >= MaxPerKey;
        if (!isFolded)
        {
            _counts[key] = count + 1;
            return happened;
        }

        return new AuditEvent(happened.Type, new AuditOrigin(key.Item1, key.Item2), RepeatedEvents.Others, happened.Action, happened.Result);
    }
}
