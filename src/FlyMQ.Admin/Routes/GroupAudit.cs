using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Admin.Routes;

/// <summary>Changes a group's position, and answers only when the audit trail has that on disk.</summary>
internal static class GroupAudit
{
    /// <summary>An event names this many partitions. A group may have more than the trail has room for.</summary>
    private const int MaxPartitions = 1000;

    /// <param name="changes">One for each partition.</param>
    public static async Task ChangeAsync(
        AdminCall call,
        AuditType type,
        string group,
        List<AuditChange> changes,
        Func<Task> change
    )
    {
        var origin = call.Caller.Origin(call.Caller.ClientId) with { Api = call.Route };
        var happened = new AuditEvent(type, origin, Resource.Group(group).ToString(), nameof(AclOperation.Alter))
        {
            Changes =
                changes.Count <= MaxPartitions
                    ? changes
                    :
                    [
                        .. changes.Take(MaxPartitions),
                        new AuditChange($"and {changes.Count - MaxPartitions} more", null, null),
                    ],
        };
        var audit = call.Node.Audit;
        ApiException.ThrowIf(
            audit.Refusal is null ? ErrorCode.None : ErrorCode.PolicyViolation,
            "The change",
            audit.Refusal
        );
        using var room = audit.TakeRoom([happened])
            ?? throw ApiException.Of(
                ErrorCode.RequestTimedOut,
                "",
                "The audit trail has no room. Nothing was changed; try again later."
            );
        try
        {
            await change();
        }
        catch (Exception error)
        {
            // Some partitions may have changed.
            await room.RecordOnDiskAsync([happened with { Result = AuditResult.Failure, Error = error.Message }]);
            throw;
        }

        if (await room.RecordOnDiskAsync([happened]) is { } unwritten)
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", unwritten);
        }
    }
}
