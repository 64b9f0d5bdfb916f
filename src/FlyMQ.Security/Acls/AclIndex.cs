using System.Collections.Immutable;
using System.Net;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>
/// All access rules, compiled for decisions: by principal, then by type of resource, then by name. Immutable. A decision reads the rules of the client's principal and those
/// for everybody, however many others there are, and allocates nothing.
/// </summary>
public sealed class AclIndex
{
    /// <summary>A subject of the schema registry that belongs to no topic has the rights of a topic with this in front of its name.</summary>
    public const string SubjectPrefix = "subject:";

    private static readonly Principal Everybody = Principal.User(AclRule.Wildcard);
    private static readonly int Types = (int)Enum.GetValues<AclResourceType>().Max() + 1;

    private readonly Dictionary<Principal, PatternTable<HostTable>?[]> _principals;
    private readonly PatternTable<HostTable>?[]? _everybody;
    private readonly PatternTable<bool>?[] _named;

    private AclIndex(ImmutableSortedSet<AclRule> rules, IEnumerable<AclRule> ofRoles)
    {
        Rules = rules;
        _principals = rules.Concat(ofRoles).GroupBy(r => r.Principal, StringComparer.Ordinal).ToDictionary(p => Principal.Parse(p.Key), p => ByType(p, Effects));
        _everybody = _principals.GetValueOrDefault(Everybody);
        _named = ByType(rules, static _ => true);
    }

    /// <summary>The rules that clients have created.</summary>
    public ImmutableSortedSet<AclRule> Rules { get; }

    /// <summary>Stands for this index. Connections remember it instead of the index, which idle ones would keep in memory after each change.</summary>
    public object Version { get; } = new();

    /// <param name="rules">The rules that clients have created.</param>
    /// <param name="ofRoles">Rules that hold beside them. They are about everything, so they do not count in <see cref="HasRuleFor"/>.</param>
    public static AclIndex Compile(ImmutableSortedSet<AclRule> rules, ImmutableArray<AclRule> ofRoles = default) => new(rules, ofRoles.IsDefault ? [] : ofRoles);

    /// <summary>The operations that rules allow. A rule that denies one wins over all that allow it.</summary>
    /// <param name="host">The client's address; an IPv4 address as such, not mapped to IPv6.</param>
    public OperationSet Allowed(Principal principal, IPAddress host, AclResourceType type, string name)
    {
        var (allowed, denied) = (OperationSet.None, OperationSet.None);
        if (_principals.TryGetValue(principal, out var own))
        {
            Add(own, host, type, name, ref allowed, ref denied);
        }

        if (_everybody is not null && !ReferenceEquals(own, _everybody))
        {
            Add(_everybody, host, type, name, ref allowed, ref denied);
        }

        return allowed - denied;
    }

    /// <summary>Whether clients have created any rule about the resource, for any principal.</summary>
    public bool HasRuleFor(AclResourceType type, string name) => _named[(int)type]?.Of(name, ShortestPrefixOf(type, name)).MoveNext() == true;

    /// <summary>Whether rules allow a client an operation on any resource of a type. Reads all its rules.</summary>
    public bool AllowsAny(Principal principal, IPAddress host, AclOperation operation, AclResourceType type)
    {
        foreach (var tables in new[] { _principals.GetValueOrDefault(principal), _everybody })
        {
            foreach (var name in tables?[(int)type]?.Examples ?? [])
            {
                if (Allowed(principal, host, type, name).Contains(operation))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static void Add(
        PatternTable<HostTable>?[] tables, IPAddress host, AclResourceType type, string name, ref OperationSet allowed, ref OperationSet denied)
    {
        if (tables[(int)type] is not { } table)
        {
            return;
        }

        foreach (var hosts in table.Of(name, ShortestPrefixOf(type, name)))
        {
            hosts.AddTo(host, ref allowed, ref denied);
        }
    }

    // A rule for the topics that begin with "sub" must not hold for all subjects.
    private static int ShortestPrefixOf(AclResourceType type, string name) =>
        type == AclResourceType.Topic && name.StartsWith(SubjectPrefix, StringComparison.Ordinal) ? SubjectPrefix.Length : 0;

    private static PatternTable<T>?[] ByType<T>(IEnumerable<AclRule> rules, Func<IEnumerable<AclRule>, T> valueOf)
    {
        var tables = new PatternTable<T>?[Types];
        foreach (var ofType in rules.GroupBy(r => r.ResourceType))
        {
            tables[(int)ofType.Key] = new PatternTable<T>(
                ofType.GroupBy(r => (r.ResourceName, r.Pattern)).Select(p => (p.Key.ResourceName, p.Key.Pattern == AclPatternType.Prefixed, valueOf(p))));
        }

        return tables;
    }

    private static HostTable Effects(IEnumerable<AclRule> rules) => new(
        from rule in rules
        let host = AclHost.Parse(rule.Host)
        where host.HasValue
        group rule by host.GetValueOrDefault() into ofHost
        select new RuleEffect(ofHost.Key, Union(ofHost, AclPermission.Allow), Union(ofHost, AclPermission.Deny)));

    private static OperationSet Union(IEnumerable<AclRule> rules, AclPermission permission) =>
        rules.Where(r => r.Permission == permission).Aggregate(OperationSet.None, static (all, rule) => all | RuleEffect.Of(rule));
}
