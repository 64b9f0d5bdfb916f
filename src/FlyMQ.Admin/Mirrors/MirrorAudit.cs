using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Auditing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Changes a mirror for a user, and answers only when the audit trail has that on disk.</summary>
internal static class MirrorAudit
{
    /// <summary>Does nothing in a dry run.</summary>
    /// <param name="command">Null if all is as the request asks.</param>
    /// <exception cref="ApiException">The change is refused.</exception>
    public static async Task ChangeAsync(
        AdminCall call,
        string mirror,
        string action,
        MetadataCommand? command,
        IReadOnlyList<AuditChange> changes,
        IEnumerable<AclRule>? addedRules = null,
        IEnumerable<AclRule>? removedRules = null
    )
    {
        if (call.DryRun)
        {
            return;
        }

        var origin = call.Caller.Origin(call.Caller.ClientId) with { Api = call.Route };
        var happened = new AuditEvent(AuditType.MirrorChange, origin, $"Mirror:{mirror}", action) { Changes = changes };
        List<AuditEvent> events =
        [
            happened,
            .. RuleEvents.Of(call.Image, addedRules ?? [], removedRules ?? [], origin),
        ];
        if (call.Node.Audit.ProblemOfSize(events) is not null && events.Count > 1)
        {
            events =
            [
                happened with
                {
                    Changes = [.. changes, new("resources_with_changed_rules", null, $"{events.Count - 1}")],
                },
            ];
        }

        var audited = new AuditedChanges(call.Node.Metadata, call.Node.Audit);
        var result = await (
            command is null
                ? audited.RecordUnchangedAsync(events, call.Aborted)
                : audited.ProposeAsync(command, events, call.Aborted)
        );
        var isConflict = result.Error is ErrorCode.DuplicateResource or ErrorCode.InvalidUpdateVersion;
        ApiException.ThrowIf(
            isConflict ? ErrorCode.PolicyViolation : result.Error,
            $"The mirror {mirror}",
            result.Message
        );
    }

    /// <summary>The settings that differ, without the sealed ones.</summary>
    /// <param name="before">Null for a new mirror.</param>
    /// <param name="after">Null for a deleted one.</param>
    public static List<AuditChange> Differences(MirrorSettings? before, MirrorSettings? after)
    {
        List<AuditChange> changes =
        [
            Of("bootstrap", settings => settings.Bootstrap),
            Of("topics", settings => settings.TopicPattern),
            Of("groups", settings => settings.GroupPattern ?? ""),
            Of("acls", settings => settings.CopiesAcls ? "true" : "false"),
            Of("quotas", settings => settings.CopiesQuotas ? "true" : "false"),
            Of("users", settings => settings.CopiesUsers ? "true" : "false"),
            Of("schemas", settings => settings.RegistryUrl ?? (settings.CopiesSchemas ? "true" : "false")),
            Of("paused", settings => settings.IsPaused ? "true" : "false"),
            Of("throttle_bytes_per_second", settings => $"{settings.ThrottleBytesPerSecond}"),
        ];
        return changes.FindAll(change => change.Old != change.New);

        AuditChange Of(string key, Func<MirrorSettings, string> text) =>
            new(key, before is null ? null : text(before), after is null ? null : text(after));
    }
}
