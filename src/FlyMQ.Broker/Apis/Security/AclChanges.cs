using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>The part that both ways of changing access rules share: the change is in the metadata log and in the audit trail before it is answered.</summary>
public sealed class AclChanges(AuditedChanges changes)
{
    private const string Any = "<any>";

    /// <summary>Proposes a command that creates or deletes rules.</summary>
    /// <param name="changed">The rules that the command changes.</param>
    public async ValueTask<(ErrorCode Error, string? Message)> MakeAsync(
        MetadataCommand command, AclOperation operation, IReadOnlyCollection<AclRule> changed, RequestContext context)
    {
        var events = EventsOf(changed, operation, context.Origin, before: operation == AclOperation.Delete, after: operation == AclOperation.Create);
        var outcome = await changes.ProposeAsync(command, events, context.Aborted).ConfigureAwait(false);
        return (outcome.Error, outcome.Message);
    }

    /// <summary>Records rules that a client creates although they exist.</summary>
    public ValueTask<CommandResult> RecordExistingAsync(IEnumerable<AclRule> rules, RequestContext context) =>
        changes.RecordUnchangedAsync(EventsOf(rules, AclOperation.Create, context.Origin, before: true, after: true), context.Aborted);

    /// <summary>Records filters of a deletion that select no rule.</summary>
    public ValueTask<CommandResult> RecordUnmatchedAsync(IEnumerable<AclFilter> filters, RequestContext context) => changes.RecordUnchangedAsync(
        [
            .. filters.Select(f => new AuditEvent(AuditType.AclChange, context.Origin, new Resource(f.ResourceType, f.ResourceName ?? Any).ToString(), nameof(AclOperation.Delete))
            {
                Changes = [new AuditChange($"{f.Principal ?? Any}: {TextOf(f.Permission, f.Operation, f.Host ?? Any, f.Pattern)}", null, null)],
            }),
        ],
        context.Aborted);

    /// <summary>One event for each resource.</summary>
    /// <param name="before">Whether the rules exist before the request.</param>
    /// <param name="after">Whether they exist after it.</param>
    public static List<AuditEvent> EventsOf(IEnumerable<AclRule> rules, AclOperation operation, AuditOrigin by, bool before, bool after) =>
    [
        .. rules.GroupBy(r => (r.ResourceType, r.Pattern, r.ResourceName)).Select(resource =>
            new AuditEvent(AuditType.AclChange, by, new Resource(resource.Key.ResourceType, resource.Key.ResourceName).ToString(), operation.ToString())
            {
                Changes = [.. resource.Select(r => ChangeOf(r, before, after))],
            }),
    ];

    private static AuditChange ChangeOf(AclRule rule, bool before, bool after)
    {
        var text = TextOf(rule.Permission, rule.Operation, rule.Host, rule.Pattern);
        return new AuditChange(rule.Principal, before ? text : null, after ? text : null);
    }

    private static string TextOf(AclPermission permission, AclOperation operation, string host, AclPatternType pattern) => $"{permission} {operation} from {host}, {pattern}";
}
