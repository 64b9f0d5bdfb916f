using System.Collections.Frozen;
using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>
/// Decides who may do what, as Kafka's StandardAuthorizer does: super users, then rules that deny, then rules that allow. A hundred thousand rules take seconds to compile,
/// and the rules from before a change hold meanwhile. So a handler that changes rules awaits <see cref="CatchUpAsync"/> before it answers. Thread-safe.
/// </summary>
public sealed class Authorizer(AuthorizerOptions options, Func<ClusterImage> image)
{
    // The name that Kafka asks about, to find out whether a client needs no rule.
    private const string NobodysName = "hardcode";

    /// <summary>Up to so many rules are compiled in a millisecond or two, by the thread that asks.</summary>
    private const int FewRules = 100;

    private readonly FrozenSet<Principal> _superUsers = options.SuperUsers.ToFrozenSet();
    private readonly SemaphoreSlim _compiling = new(1);
    private volatile AclIndex? _index;
    private volatile Exception? _failure;

    /// <summary>The compiled rules. Each change of a rule makes a new object, so callers can keep decisions as long as the object is the same.</summary>
    /// <exception cref="InvalidOperationException">The newest rules could not be compiled. Another attempt has begun.</exception>
    public AclIndex Index
    {
        get
        {
            var isBehind = _index is { } known ? !ReferenceEquals(known.Rules, image().Acls) : _failure is not null;
            if (isBehind && _compiling.CurrentCount > 0)
            {
                // If it fails, callers get the error from the field.
                _ = CatchUpAsync();
            }

            // Without a failure this is the first call. A broker has its rules compiled before it serves.
            return _index ?? (_failure is { } failure ? throw new InvalidOperationException("The access rules could not be compiled.", failure) : CatchUpAsync().GetAwaiter().GetResult());
        }
    }

    /// <summary>The operations that a client may do to a resource. Allocates nothing, unless the rules have changed since the last decision.</summary>
    /// <param name="host">The client's address; an IPv4 address as such, not mapped to IPv6.</param>
    public OperationSet Allowed(Principal principal, IPAddress host, AclResourceType type, string name) => Allowed(principal, host, type, name, mayBeSuperUser: true);

    /// <inheritdoc cref="Allowed(Principal, IPAddress, AclResourceType, string)"/>
    /// <param name="mayBeSuperUser">False to decide by the rules, whatever the client's name is.</param>
    public OperationSet Allowed(Principal principal, IPAddress host, AclResourceType type, string name, bool mayBeSuperUser)
    {
        if (mayBeSuperUser && _superUsers.Contains(principal))
        {
            return OperationSet.Every;
        }

        var index = Index;
        return options.AllowEveryoneIfNoAcl && !index.HasRuleFor(type, name) ? OperationSet.Every : index.Allowed(principal, host, type, name);
    }

    public bool IsSuperUser(Principal principal) => _superUsers.Contains(principal);

    /// <summary>Whether a client may do something to any resource of a type, even if none exists yet. Not for the message path: it reads all rules of the client.</summary>
    public bool AllowsAny(Principal principal, IPAddress host, AclOperation operation, AclResourceType type) => AllowsAny(principal, host, operation, type, mayBeSuperUser: true);

    /// <inheritdoc cref="AllowsAny(Principal, IPAddress, AclOperation, AclResourceType)"/>
    /// <param name="mayBeSuperUser">False to decide by the rules, whatever the client's name is.</param>
    public bool AllowsAny(Principal principal, IPAddress host, AclOperation operation, AclResourceType type, bool mayBeSuperUser) =>
        Allowed(principal, host, type, NobodysName, mayBeSuperUser).Contains(operation) || Index.AllowsAny(principal, host, operation, type);

    /// <summary>Completes when the rules of the image that holds now are in force. They are compiled once, however many callers wait.</summary>
    public async Task<AclIndex> CatchUpAsync()
    {
        await _compiling.WaitAsync().ConfigureAwait(false);
        try
        {
            var rules = image().Acls;
            if (ReferenceEquals(_index?.Rules, rules))
            {
                return _index;
            }

            if (rules.Count <= FewRules)
            {
                Compile();
            }
            else
            {
                await OwnThread.Start(Compile, TaskScheduler.Default, TaskCreationOptions.RunContinuationsAsynchronously).ConfigureAwait(false);
            }

            return _index!;

            void Compile() => _index = AclIndex.Compile(rules, options.OfRoles);
        }
        catch (Exception e)
        {
            // Rights that were taken away must not stay in force.
            _failure = e;
            _index = null;
            throw;
        }
        finally
        {
            _compiling.Release();
        }
    }
}
