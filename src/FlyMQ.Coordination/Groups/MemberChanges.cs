namespace FlyMQ.Coordination.Groups;

/// <summary>
/// The last joins and departures in all groups of a shard. They share one bounded queue, because a group without members
/// is charged no memory. Used by the shard's owner only.
/// </summary>
public sealed class MemberChanges
{
    private const int Capacity = 256,
        MaxTextLength = 100;

    private readonly Queue<Entry> _entries = [];
    private long _lastKey;

    public void Note(Group group, Classic.Member member, MemberChangeKind kind, long nowMs, string? reason = null) =>
        Note(group, member.ClientId, member.ClientHost, kind, nowMs, reason);

    /// <param name="reason">The client's own words, if it gave any.</param>
    public void Note(Group group, string clientId, string host, MemberChangeKind kind, long nowMs, string? reason)
    {
        if (_entries.Count == Capacity)
        {
            _entries.Dequeue();
        }

        // An entry may outlive its group, and must not keep the group's long id in memory.
        var key = group.ChangesKey ??= ++_lastKey;
        var words = string.IsNullOrEmpty(reason) ? null : Cut(reason);
        _entries.Enqueue(new Entry(key, nowMs, kind, Cut(clientId), host, words));
    }

    public List<MemberChange> Of(Group group, long nowMs) =>
        [
            .. _entries
                .Where(e => e.Group == group.ChangesKey)
                .Select(e => new MemberChange(e.Kind, (nowMs - e.AtMs) / 1000.0, e.ClientId, e.Host, e.Reason)),
        ];

    private static string Cut(string text) =>
        text.Length <= MaxTextLength
            ? text
            : text[..(char.IsHighSurrogate(text[MaxTextLength - 1]) ? MaxTextLength - 1 : MaxTextLength)];

    private sealed record Entry(
        long Group,
        long AtMs,
        MemberChangeKind Kind,
        string ClientId,
        string Host,
        string? Reason
    );
}
