using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Acls;

namespace FlyMQ.Mirroring.Rules;

/// <summary>How the patterns of access rules relate to names and to each other.</summary>
public static class AclPatterns
{
    private const string Everybody = "User:*";

    public static bool IsPattern(this AclRule rule) => rule.Pattern == AclPatternType.Prefixed || rule.IsWildcard();

    public static bool IsWildcard(this AclRule rule) =>
        rule is { Pattern: AclPatternType.Literal, ResourceName: AclRule.Wildcard };

    /// <summary>Whether a rule lets an application work, and not just look.</summary>
    public static bool LetsWork(this AclRule rule) =>
        rule
            is {
                Permission: AclPermission.Allow,
                Operation: AclOperation.Read or AclOperation.Write or AclOperation.All
            };

    public static AclRule On(this AclRule rule, string name) =>
        rule with
        {
            ResourceName = name,
            Pattern = AclPatternType.Literal,
        };

    public static AclRule On(this AclRule rule, AclRule other) =>
        rule with
        {
            ResourceName = other.ResourceName,
            Pattern = other.Pattern,
        };

    /// <summary>Whether a rule covers all that another does.</summary>
    public static bool Contains(this AclRule rule, AclRule other) =>
        rule.ResourceType == other.ResourceType
        && (rule.IsPattern() || !other.IsPattern())
        && (rule.IsWildcard() || (!other.IsWildcard() && rule.Covers(other.ResourceName)));

    /// <summary>Whether two rules can be about the same client.</summary>
    public static bool Meets(this AclRule rule, AclRule other) =>
        rule.Principal == other.Principal || rule.Principal == Everybody || other.Principal == Everybody;

    public static bool IsAboutAny(this AclRule rule, HashSet<string> principals) =>
        principals.Contains(rule.Principal)
        || principals.Contains(Everybody)
        || (rule.Principal == Everybody && principals.Count > 0);

    /// <param name="sorted">Names of the rule's type, in ordinal order.</param>
    public static IEnumerable<string> Among(this AclRule rule, string[] sorted)
    {
        if (rule.IsWildcard())
        {
            return sorted;
        }

        var at = Array.BinarySearch(sorted, rule.ResourceName, StringComparer.Ordinal);
        return !rule.IsPattern()
            ? (at < 0 ? [] : [sorted[at]])
            : sorted
                .Skip(at < 0 ? ~at : at)
                .TakeWhile(name => name.StartsWith(rule.ResourceName, StringComparison.Ordinal))
                .Where(name => rule.Covers(name));
    }

    // A rule for the topics that begin with "sub" does not hold for subjects.
    private static bool Covers(this AclRule rule, string name) =>
        rule.Pattern == AclPatternType.Prefixed
            ? name.StartsWith(rule.ResourceName, StringComparison.Ordinal)
                && (rule.ResourceType != AclResourceType.Topic || IsSubject(name) == IsSubject(rule.ResourceName))
            : name == rule.ResourceName;

    private static bool IsSubject(string name) => name.StartsWith(AclIndex.SubjectPrefix, StringComparison.Ordinal);
}
