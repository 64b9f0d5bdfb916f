using System.Collections.Frozen;
using System.Net;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>
/// Decides who may do what, as Kafka's StandardAuthorizer does: super users, then rules that deny, then rules that allow. It always decides by the rules of the image that
/// holds now, so a rule is in force once its creation is answered. Thread-safe.
/// </summary>
public sealed class Authorizer(AuthorizerOptions options, Func<ClusterImage> image)
{
    // The name that Kafka asks about, to find out whether a client needs no rule.
    private const string NobodysName = "hardcode";

    private readonly FrozenSet<Principal> _superUsers = options.SuperUsers.ToFrozenSet();
    private readonly Lock _compiling = new();
    private AclIndex _index = AclIndex.Compile([], options.OfRoles);

    /// <summary>The compiled rules. Each change of a rule makes a new object, so callers can keep decisions as long as the object is the same.</summary>
    public AclIndex Index
    {
        get
        {
            var index = Volatile.Read(ref _index);
            return ReferenceEquals(index.Rules, image().Acls) ? index : Compile();
        }
    }

    /// <summary>The operations that a client may do to a resource. Allocates nothing, unless the rules have changed since the last decision.</summary>
    /// <param name="host">The client's address; an IPv4 address as such, not mapped to IPv6.</param>
    public OperationSet Allowed(Principal principal, IPAddress host, AclResourceType type, string name)
    {
        if (_superUsers.Contains(principal))
        {
            return OperationSet.Every;
        }

        var index = Index;
        return options.AllowEveryoneIfNoAcl && !index.HasRuleFor(type, name) ? OperationSet.Every : index.Allowed(principal, host, type, name);
    }

    /// <summary>Whether a client may do something to any resource of a type, even if none exists yet. Not for the message path: it reads all rules of the client.</summary>
    public bool AllowsAny(Principal principal, IPAddress host, AclOperation operation, AclResourceType type) =>
        Allowed(principal, host, type, NobodysName).Contains(operation) || Index.AllowsAny(principal, host, operation, type);

    // Once for each change, however many clients ask meanwhile.
    private AclIndex Compile()
    {
        lock (_compiling)
        {
            var rules = image().Acls;
            if (!ReferenceEquals(_index.Rules, rules))
            {
                Volatile.Write(ref _index, AclIndex.Compile(rules, options.OfRoles));
            }

            return _index;
        }
    }
}
