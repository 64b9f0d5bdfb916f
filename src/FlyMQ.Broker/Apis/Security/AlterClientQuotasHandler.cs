using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Security.Audit;
using Entry = FlyMQ.Protocol.Messages.Quotas.AlterClientQuotasResponse.EntryData;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>
/// Handles AlterClientQuotas (KIP-546, KIP-612): sets and removes quotas of users, client ids and addresses.
/// If one change of an entity is invalid, none of that entity's changes is made.
/// </summary>
internal sealed class AlterClientQuotasHandler(IMetadataQuorum metadata, AuditedChanges audited, Func<Guid> newId) : IApiHandler<AlterClientQuotasRequest, AlterClientQuotasResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.AlterConfigs, AclResourceType.Cluster));

    public async ValueTask<AlterClientQuotasResponse> HandleAsync(AlterClientQuotasRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.AlterConfigs, Resource.Cluster))
        {
            return new AlterClientQuotasResponse { Entries = request.Entries.ConvertAll(e => EntryOf(e, ErrorCode.ClusterAuthorizationFailed, null)) };
        }

        var (entries, changes, unchanged) = Plan(request, context.Origin);
        if (changes.Count > 0)
        {
            var result = await audited.ProposeAsync(
                new AlterClientQuotas(newId(), [.. changes.Select(c => c.Change)]), [.. changes.Select(c => c.Event)], context.Aborted).ConfigureAwait(false);
            for (var i = 0; i < changes.Count; i++)
            {
                (changes[i].Entry.ErrorCode, changes[i].Entry.ErrorMessage) = result.OutcomeOf(i);
            }
        }

        var recorded = await audited.RecordUnchangedAsync([.. unchanged.Select(c => c.Event)], context.Aborted).ConfigureAwait(false);
        unchanged.ForEach(c => (c.Entry.ErrorCode, c.Entry.ErrorMessage) = (recorded.Error, recorded.Message));
        return new AlterClientQuotasResponse { Entries = entries };
    }

    private (List<Entry> Entries, List<Accepted> Changes, List<Accepted> Unchanged) Plan(AlterClientQuotasRequest request, AuditOrigin by)
    {
        var (mayChange, image) = (metadata.HasPendingCommands, metadata.Image);
        var seen = new HashSet<QuotaEntity>();
        var (entries, changes, unchanged) = (new List<Entry>(request.Entries.Count), new List<Accepted>(), new List<Accepted>());
        foreach (var asked in request.Entries)
        {
            var (change, refusal) = Judge(asked, image);
            refusal ??= seen.Add(change!.Entity) ? null : $"Ignoring duplicate entity {change.Entity}";
            entries.Add(EntryOf(asked, refusal is null ? ErrorCode.None : ErrorCode.InvalidRequest, refusal));
            if (refusal is null && !request.ValidateOnly)
            {
                (mayChange || ChangesAnything(image, change!) ? changes : unchanged).Add(new Accepted(entries[^1], change!, QuotaAuditEvents.Altered(image, change!, by)));
            }
        }

        return (entries, changes, unchanged);
    }

    private static (QuotaChange? Change, string? Refusal) Judge(AlterClientQuotasRequest.EntryData asked, ClusterImage image)
    {
        var (entity, refusal) = QuotaRules.EntityOf(asked.Entity.Select(e => (e.EntityType, e.EntityName)));
        if (entity is null)
        {
            return (null, refusal);
        }

        // As in Kafka, removing an unknown key succeeds. The key is left out of the change, so that a client cannot fill the metadata log and the audit trail with such keys.
        refusal = asked.Ops.DistinctBy(o => o.Key).Count() < asked.Ops.Count
            ? "A quota cannot be altered twice in the same entry"
            : asked.Ops.Select(o => o.Remove ? null : QuotaRules.Refusal(entity, o.Key, o.Value) ?? NameMistakes.InQuota(entity, image)).FirstOrDefault(r => r is not null);
        return (new QuotaChange(entity, [.. asked.Ops.Where(o => QuotaKeys.IsKnown(o.Key)).Select(o => (o.Key, o.Remove ? (double?)null : o.Value))]), refusal);
    }

    // Nothing is written to the metadata log if the quotas stay the same.
    private static bool ChangesAnything(ClusterImage image, QuotaChange change)
    {
        var before = image.QuotasOf(change.Entity);
        return !ReferenceEquals(before, change.ApplyTo(before));
    }

    private static Entry EntryOf(AlterClientQuotasRequest.EntryData asked, ErrorCode error, string? message) => new()
    {
        ErrorCode = error,
        ErrorMessage = message,
        Entity = asked.Entity.ConvertAll(e => new AlterClientQuotasResponse.EntityData { EntityType = e.EntityType, EntityName = e.EntityName }),
    };

    /// <summary>A valid change, with its entry in the answer and its event for the audit trail.</summary>
    private readonly record struct Accepted(Entry Entry, QuotaChange Change, AuditEvent Event);
}
