using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>
/// Decides by the access rules whether a client may do something. The same call tells the audit trail: of each granted access once per connection, and of every refusal.
/// Thread-safe.
/// </summary>
/// <param name="authorizer">Null when everybody may do everything.</param>
/// <param name="audit">Told who did what.</param>
public sealed class AccessControl(Authorizer? authorizer, IAuditTrail audit)
{
    /// <summary>Allows everything, and audits nothing.</summary>
    public static readonly AccessControl AllowAll = new(authorizer: null, NoAuditTrail.Instance);

    /// <summary>The refusals of one request that the audit trail has by name.</summary>
    private const int MaxNamedRefusals = 100;

    private readonly bool _isOpen = authorizer is null && audit is NoAuditTrail;

    /// <summary>Is another object after each change of the rules; null without an authorizer.</summary>
    public object? Version => authorizer?.Index.Version;

    /// <param name="isListed">The client did not name the resource. Whether it is shown or left out, the trail is not told.</param>
    public Access Ask(RequestContext context, AclOperation operation, in Resource resource, bool isListed)
    {
        var supported = AuthorizedOperations.Of(resource.Type);
        if (_isOpen)
        {
            return new Access(IsGranted: true, supported.Bits);
        }

        var client = context.Client;
        ref var decision = ref client.Access.Of(resource, client.Principal, authorizer?.Index, isKept: !isListed);
        if (!decision.IsMade)
        {
            decision.IsMade = true;
            decision.Allowed = authorizer?.Allowed(client.Principal, client.RuledAddress, resource.Type, resource.Name, mayBeSuperUser: !client.HasForeignCertificate) ?? OperationSet.Every;
        }

        var isGranted = decision.Allowed.Contains(operation);
        if (!isListed && !(isGranted && decision.Recorded.Contains(operation)))
        {
            decision.Recorded |= isGranted ? OperationSet.Of(operation) : OperationSet.None;
            Record(context, operation, resource, isGranted);
        }

        return new Access(isGranted, (decision.Allowed & supported).Bits);
    }

    /// <summary>Whether the client may do something to any resource of a type, even if none exists yet.</summary>
    public bool AskForAny(RequestContext context, AclOperation operation, AclResourceType type) =>
        authorizer?.AllowsAny(context.Client.Principal, context.Client.RuledAddress, operation, type, mayBeSuperUser: !context.Client.HasForeignCertificate) ?? true;

    /// <summary>Whether a client of an earlier request may do something now. The audit trail is not told.</summary>
    public bool Allows(RememberedUser user, AclOperation operation, in Resource resource) =>
        authorizer?.Allowed(user.Principal, user.Address, resource.Type, resource.Name, user.MayBeSuperUser).Contains(operation) ?? true;

    private void Record(RequestContext context, AclOperation operation, in Resource resource, bool isGranted)
    {
        if (isGranted)
        {
            var name = context.Client.Access.NameToRecord(context.Client.Principal, resource, operation);
            if (name is not null)
            {
                audit.Record(new AuditEvent(AuditType.AccessGranted, context.Origin, (resource with { Name = name }).ToString(), operation.ToString()));
            }

            return;
        }

        // One request can name a million resources. The trail folds those beyond the bound into one line.
        var refused = ++context.Refusals > MaxNamedRefusals ? resource with { Name = RecordedAccesses.Others } : resource;
        audit.Record(new AuditEvent(AuditType.AccessDenied, context.Origin, refused.ToString(), operation.ToString(), AuditResult.Denied));
    }
}
