using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Rules;

/// <summary>
/// Decides where a source's rules hold here. A pattern would cover whatever this cluster creates next. So until its
/// promotion it holds for the mirror's topics and groups by name, and later too if it would cover something else. Pure.
/// </summary>
public sealed class RuleScope
{
    private readonly ClusterImage _image;
    private readonly MirrorImage _mirror;
    private readonly LocalNames _names;

    /// <summary>The rules that were deleted here.</summary>
    private readonly HashSet<AclRule> _deleted;
    private readonly ILookup<AclRule, AclRule> _deletedByRight;

    /// <summary>The rules of earlier mirrors of the same source that no application needs here. They follow again.</summary>
    private readonly HashSet<AclRule> _left;

    /// <summary>
    /// The principals that work on promoted topics. Operators take their rights away at the source to keep them out
    /// there, and they need them here.
    /// </summary>
    private readonly HashSet<string> _moved;

    /// <summary>What allows those principals their groups and transactional ids.</summary>
    private readonly List<AclRule> _kept;

    public RuleScope(ClusterImage image, MirrorImage mirror, LocalNames names)
    {
        (_image, _mirror, _names) = (image, mirror, names);
        _deleted = [.. mirror.Acls.Where(rule => !IsInForce(rule))];
        _deletedByRight = _deleted.ToLookup(rule => rule.On(""));
        var left = image.LeftAcls.Where(each => each.Value == mirror.SourceClusterId).Select(each => each.Key).ToList();
        var working = mirror
            .Acls.Where(rule => IsInForce(rule) && names.Promoted(rule).Any())
            .Concat(left.Where(IsInUse))
            .Where(rule => IsOfTopic(rule) && rule.LetsWork());
        _moved = [.. working.Select(rule => rule.Principal)];
        _left = [.. left.Where(rule => !IsInUse(rule) && (IsOfTopic(rule) || !rule.IsAboutAny(_moved)))];
        _kept = [.. mirror.Acls.Where(r => IsInForce(r) && !IsOfTopic(r) && !Denies(r) && r.IsAboutAny(_moved))];
    }

    /// <summary>Whether a rule is taken as it is while the mirror runs. Only a promotion knows the transactional ids.</summary>
    public bool HoldsNow(AclRule rule) =>
        !IsOfTopic(rule)
        && (
            IsInForce(rule)
            || (rule.ResourceType == AclResourceType.Group && (!rule.IsPattern() || rule.IsAboutAny(_moved)))
        );

    /// <summary>The same at the promotion of some topics: their applications get their groups and transactional ids.</summary>
    /// <param name="topics">In ordinal order.</param>
    public Func<AclRule, bool> HoldsWith(IEnumerable<AclRule> source, string[] topics)
    {
        var working = source.Where(rule => IsOfTopic(rule) && rule.LetsWork() && rule.Among(topics).Any());
        HashSet<string> moving = [.. _moved, .. working.Select(rule => rule.Principal)];
        return rule => HoldsNow(rule) || (IsOfTopic(rule) ? IsInForce(rule) : rule.IsAboutAny(moving));
    }

    /// <summary>The rules that stand for the source's here. If they are too many by name, fewer allow.</summary>
    /// <param name="mayHold">Whether a rule is taken as it is, unless it covers what is not the mirror's.</param>
    /// <param name="promoting">The topics that get all their rules in any case, in ordinal order.</param>
    /// <returns>Null if they are still more than <see cref="AccessComparison.MaxRules"/>.</returns>
    public HashSet<AclRule>? Wanted(
        IReadOnlyCollection<AclRule> source,
        Func<AclRule, bool> mayHold,
        Findings findings,
        long maxBytes = long.MaxValue,
        string[]? promoting = null
    )
    {
        const int MaxRules = AccessComparison.MaxRules;
        HashSet<AclRule> wanted = [.. Expand(source, mayHold, onlyFor: null).Take(MaxRules + 1)];
        if (wanted.Count > MaxRules || wanted.Sum(rule => rule.Bytes) > maxBytes)
        {
            findings.Note(
                "acls_reduced",
                "The rules would be too many by name, so those that allow by a prefix or * hold only in part. "
                    + "A promotion puts them in force, unless they cover what is not the mirror's."
            );
            wanted = [.. Expand(source, mayHold, promoting ?? []).Take(MaxRules + 1)];
        }

        return wanted.Count > MaxRules ? null : wanted;
    }

    /// <summary>The changes that lead to the wanted rules.</summary>
    public (List<AclRule> Added, List<AclRule> Removed) ChangesTo(HashSet<AclRule> wanted) =>
        (
            [.. wanted.Where(rule => !IsInForce(rule) && !_deleted.Contains(rule)).Order()],
            [.. _mirror.Acls.Union(_left).Where(rule => !wanted.Contains(rule))]
        );

    /// <summary>Names what differs from the source, also after the promotion.</summary>
    public void NoteDifferences(IReadOnlyCollection<AclRule> source, HashSet<AclRule> wanted, Findings findings)
    {
        var narrowed = source.Where(rule => !wanted.Contains(rule) && _names.Own(rule).Any()).Order().ToList();
        if (narrowed is [var first, ..])
        {
            findings.Note(
                "acls_narrowed",
                $"Rules that cover what is not the mirror's hold only for its topics and groups, by name, and for no transactional id ({narrowed.Count}). "
                    + $"That for {About(first)} covers {_names.Own(first).First()}. Create those that you need."
            );
        }

        if (_deleted.Where(wanted.Contains).Order().ToList() is [var deleted, ..] all)
        {
            findings.Note(
                "acls_deleted_here",
                $"Rules that were deleted here stay away ({all.Count}), such as that for {About(deleted)}."
            );
        }

        var own = _image.Acls.Where(rule =>
            !_mirror.Acls.Contains(rule) && !_left.Contains(rule) && !wanted.Contains(rule)
        );
        if (own.Where(rule => IsOfTopic(rule) && _names.Mirrored(rule).Any()).ToList() is [var extra, ..] extras)
        {
            findings.Note(
                "acls_only_here",
                $"This cluster has rules on mirrored topics that the source lacks ({extras.Count}), such as that for {About(extra)}."
            );
        }
    }

    private static string About(AclRule rule) => $"{rule.Principal} on {rule.ResourceType} {rule.ResourceName}";

    private static bool IsOfTopic(AclRule rule) => rule.ResourceType == AclResourceType.Topic;

    private static bool Denies(AclRule rule) => rule.Permission == AclPermission.Deny;

    /// <summary>The same rule may come again.</summary>
    /// <param name="onlyFor">See <see cref="FewestFor"/>. Null for all rules.</param>
    private IEnumerable<AclRule> Expand(
        IReadOnlyCollection<AclRule> source,
        Func<AclRule, bool> mayHold,
        string[]? onlyFor
    )
    {
        // What was created or deleted here needs no decision.
        var settled = source.ToLookup(rule => IsInForce(rule) != _mirror.Acls.Contains(rule) && !_left.Contains(rule));
        var (denying, allowing) = (settled[false].Where(Denies).ToList(), settled[false].Where(r => !Denies(r)));
        var confined = denying.Where(IsConfined).ToHashSet();
        var confinedPatterns = confined.Where(rule => rule.IsPattern()).ToList();

        // A pattern that allows must not reach further than one within it that denies.
        var whole = allowing.ToLookup(rule =>
            mayHold(rule) && !IsConfined(rule) && !confinedPatterns.Exists(d => rule.Meets(d) && rule.Contains(d))
        );
        List<AclRule> allowed = [.. whole[true].Union(_kept)];

        // What a rule names counts as the mirror's, also before it exists.
        var ofNames = allowed.Where(rule => !rule.IsPattern() && !IsInUse(rule));
        var named = ofNames.ToLookup(rule => rule.ResourceType, rule => rule.ResourceName);
        var sorted = named.ToDictionary(ids => ids.Key, ids => ids.Distinct().Order(StringComparer.Ordinal).ToArray());
        var patterns = allowed.FindAll(rule => rule.IsPattern());
        var wholeDenials = denying.ToLookup(rule =>
            !confined.Contains(rule) && (mayHold(rule) || patterns.Exists(a => a.Meets(rule) && a.Contains(rule)))
        );
        var denials = wholeDenials[false]
            .SelectMany(rule =>
                ByName(rule).Concat(patterns.Where(a => a.Meets(rule) && rule.Contains(a)).Select(a => rule.On(a)))
            )
            .Where(rule => !LocksOut(rule));
        HashSet<AclRule> asTheyAre = [.. settled[true], .. allowed, .. wholeDenials[true]];
        var ofPromoted = _mirror
            .Acls.Where(rule => IsInForce(rule) && !asTheyAre.Contains(rule))
            .SelectMany(_names.Promoted, (rule, topic) => rule.On(topic));
        var grants = onlyFor is null ? whole[false] : FewestFor(onlyFor, whole[false]);
        return asTheyAre.Concat(grants.SelectMany(ByName)).Concat(denials).Concat(ofPromoted);

        IEnumerable<AclRule> ByName(AclRule rule) =>
            _names
                .Mirrored(rule)
                .Concat(rule.Among(sorted.GetValueOrDefault(rule.ResourceType, [])))
                .Select(name => rule.On(name));
    }

    /// <summary>
    /// Leaves of the patterns that allow what is in force already, what some topics need, and one rule of each pattern.
    /// That one closes its resources under allow_everyone_if_no_acl_found.
    /// </summary>
    private IEnumerable<AclRule> FewestFor(string[] topics, IEnumerable<AclRule> allowing)
    {
        var patterns = allowing.Where(rule => rule.IsPattern()).Order().ToList();
        var byRight = patterns.ToLookup(rule => rule.On(""));
        return allowing
            .Where(rule => !rule.IsPattern())
            .Concat(_mirror.Acls.Where(held => !held.IsPattern() && byRight[held.On("")].Any(p => p.Contains(held))))
            .Concat(patterns.Where(IsOfTopic).SelectMany(rule => rule.Among(topics), (rule, topic) => rule.On(topic)))
            .Concat(patterns.DistinctBy(rule => (rule.ResourceType, rule.Pattern, rule.ResourceName)));
    }

    private bool IsInForce(AclRule rule) => _image.Acls.Contains(rule);

    private bool IsInUse(AclRule rule) => _names.Own(rule).Any() || _names.Promoted(rule).Any();

    /// <summary>Whether a rule as it is would change what is not the source's to decide.</summary>
    private bool IsConfined(AclRule rule) =>
        _names.Own(rule).Concat(IsInForce(rule) ? [] : _names.Promoted(rule)).Any(name => !IsOwnOrKept(rule.On(name)))
        || _deletedByRight[rule.On("")].Any(deleted => rule.Contains(deleted))
        || LocksOut(rule);

    private bool IsOwnOrKept(AclRule named) =>
        IsInForce(named) && (!_mirror.Acls.Contains(named) || !_names.Own(named).Any());

    private bool LocksOut(AclRule rule) =>
        Denies(rule)
        && !IsInForce(rule)
        && _kept.Exists(kept =>
            kept.Meets(rule) && (rule.Contains(kept) ? !IsInForce(rule.On(kept)) : kept.Contains(rule))
        );
}
