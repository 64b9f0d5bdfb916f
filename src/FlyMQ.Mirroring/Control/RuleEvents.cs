using FlyMQ.Broker.Apis.Security;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Audit;

namespace FlyMQ.Mirroring.Control;

/// <summary>What the audit trail is told of the access rules that a mirror changes.</summary>
public static class RuleEvents
{
    /// <summary>The events of a change of rules. A rule that was deleted here is only forgotten.</summary>
    public static List<AuditEvent> Of(
        ClusterImage image,
        IEnumerable<AclRule> added,
        IEnumerable<AclRule> removed,
        AuditOrigin by
    ) =>
        [
            .. AclChanges.EventsOf(
                removed.Where(image.Acls.Contains),
                AclOperation.Delete,
                by,
                before: true,
                after: false
            ),
            .. AclChanges.EventsOf(added, AclOperation.Create, by, before: false, after: true),
        ];
}
