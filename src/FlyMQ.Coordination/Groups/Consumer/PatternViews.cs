using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>What the members of one user make of a pattern.</summary>
/// <param name="Basis">The state for which they have looked; null if they have to look again.</param>
/// <param name="Hidden">The pattern's stored topics that only other members may describe, in order.</param>
public sealed record PatternView(string Pattern, string User, PatternBasis? Basis, IReadOnlyList<string> Hidden);

/// <summary>
/// Knows which topics of a consumer group's patterns each member may describe. The stored topics of a pattern are those
/// that any of its members may. Nothing here is stored: after a load, each member's first heartbeat brings its user.
/// Touched by the shard's owner only.
/// </summary>
public sealed class PatternViews(StoredGroup stored)
{
    private readonly Dictionary<(string Pattern, string User), PatternView> _views = [];
    private readonly Dictionary<string, string> _users = new(StringComparer.Ordinal);
    private bool _mayHaveUnused;

    /// <summary>Empty without access rules, and until the member's first heartbeat.</summary>
    public string UserOf(string memberId) => _users.GetValueOrDefault(memberId, "");

    public PatternView? Find(string pattern, string user) => _views.GetValueOrDefault((pattern, user));

    /// <summary>The topics of a member's pattern that it must not get. Members of one user share the instance.</summary>
    public IReadOnlyList<string> HiddenFrom(ConsumerMember member) =>
        member.Metadata.SubscribedTopicRegex is { } pattern ? Find(pattern, UserOf(member.Id))?.Hidden ?? [] : [];

    /// <summary>Whether a user has looked for a pattern's topics in this state of the cluster and of the group.</summary>
    public bool IsCurrent(string pattern, string user, PatternBasis basis)
    {
        DropUnused();
        return Find(pattern, user)?.Basis == basis;
    }

    public void Set(string memberId, PatternView view)
    {
        _views[(view.Pattern, view.User)] = view;
        if (view.User != UserOf(memberId))
        {
            _users[memberId] = view.User;
            _mayHaveUnused = true;
        }
    }

    /// <summary>Takes in a change of a pattern's stored topics. Its users may not know the new ones.</summary>
    public void FollowPattern(string pattern)
    {
        var isStored = stored.MatchesOf(pattern) is not null;
        foreach (var view in _views.Values.Where(view => view.Pattern == pattern).ToList())
        {
            if (isStored)
            {
                _views[(pattern, view.User)] = view with { Basis = null };
            }
            else
            {
                _views.Remove((pattern, view.User));
            }
        }
    }

    /// <summary>Takes in that a member has joined, has changed or has gone.</summary>
    public void FollowMember(string memberId)
    {
        _mayHaveUnused |= _users.Count > 0;
        if (stored.Members.GetValueOrDefault(memberId)?.Metadata.SubscribedTopicRegex is null)
        {
            _users.Remove(memberId);
        }
    }

    public void ShrinkTables()
    {
        DropUnused();
        _views.ShrinkIfSparse();
        _users.ShrinkIfSparse();
    }

    private void DropUnused()
    {
        if (!_mayHaveUnused)
        {
            return;
        }

        _mayHaveUnused = false;
        var used = stored.Members.Values.Select(m => (m.Metadata.SubscribedTopicRegex, UserOf(m.Id))).ToHashSet();
        foreach (var key in _views.Keys.Where(key => !used.Contains(key)).ToList())
        {
            _views.Remove(key);
        }

        // A member that has gone may have been the last one to see a stored topic.
        foreach (var (key, view) in _views.Where(entry => entry.Value.Hidden.Count > 0).ToList())
        {
            _views[key] = view with { Basis = null };
        }
    }
}
