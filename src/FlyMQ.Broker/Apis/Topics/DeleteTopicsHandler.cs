using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Replication.Local;
using FlyMQ.Security.Audit;
using DeletableTopicResult = FlyMQ.Protocol.Messages.Topics.DeleteTopicsResponse.DeletableTopicResult;

namespace FlyMQ.Broker.Apis.Topics;

/// <summary>Handles DeleteTopics, and answers once the partitions are gone from this node. Since version 6 a client may name topics by id (KIP-516).</summary>
internal sealed class DeleteTopicsHandler(IMetadataQuorum metadata, AuditedChanges changes, ILocalPartitions local, TopicDefaults defaults, Func<Guid> newId)
    : IApiHandler<DeleteTopicsRequest, DeleteTopicsResponse>
{
    private const short TopicIdsSince = 6, QuotaErrorSince = 5, DisabledSince = 3;

    /// <summary>Gives the time of day in ms. Null if this node has the trash of tiered topics switched off.</summary>
    public Func<long>? TrashClock { get; init; }

    /// <summary>Null in a broker that tiers nothing.</summary>
    public BackupsBeforeDeletion? Backups { get; init; }

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Delete, AclResourceType.Cluster), (AclOperation.Delete, AclResourceType.Topic), (AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<DeleteTopicsResponse> HandleAsync(DeleteTopicsRequest request, RequestContext context)
    {
        var image = metadata.Image;
        List<(string? Name, Guid Id)> asked = context.Version >= TopicIdsSince
            ? [.. request.Topics.Select(t => (t.Name, t.TopicId))]
            : [.. request.TopicNames.Select(n => ((string?)n, Guid.Empty))];
        var response = new DeleteTopicsResponse();
        var wanted = new List<DeletableTopicResult>();
        var found = asked.Distinct(AskedTopicComparer.Instance).Select(a => (a.Name, a.Id, Topic: a.Name is not null ? image.TopicOrNull(a.Name) : image.TopicOrNull(a.Id))).ToList();
        // A topic that is named twice is not deleted. The request is probably a mistake, and a deletion cannot be undone.
        var twice = asked.CountBy(a => a, AskedTopicComparer.Instance).Where(a => a.Value > 1).Select(a => a.Key).ToHashSet(AskedTopicComparer.Instance);
        var bothWays = found.Where(f => f.Topic is not null).CountBy(f => f.Topic!.Id).Where(t => t.Value > 1).Select(t => t.Key).ToHashSet();
        var mayDeleteAll = context.IsAllowedWithoutAudit(AclOperation.Delete, Resource.Cluster);
        foreach (var (name, id, topic) in found)
        {
            if (!mayDeleteAll && defaults.AllowDelete && Denied(context, name, topic) is { } denied)
            {
                response.Responses.Add(denied);
                continue;
            }

            var repeated = twice.Contains((name, id)) || (topic is not null && bothWays.Contains(topic.Id));
            var result = new DeletableTopicResult { Name = name ?? topic?.Name, TopicId = topic?.Id ?? id, ErrorCode = Problem(name, id, topic, repeated, context.Version) };
            response.Responses.Add(result);
            if (result.ErrorCode == ErrorCode.None && !context.Quotas.TryChargePartitions(context, topic!.Partitions.Length, context.Version >= QuotaErrorSince))
            {
                (result.ErrorCode, result.ErrorMessage) = (ErrorCode.ThrottlingQuotaExceeded, ClientQuotas.Exceeded);
            }

            if (result.ErrorCode == ErrorCode.None)
            {
                wanted.Add(result);
            }
        }

        await BackUpAsync(wanted, request.TimeoutMs, context.Aborted).ConfigureAwait(false);
        if (wanted.Count == 0)
        {
            return response;
        }

        using var deadline = new RequestDeadline(context, request.TimeoutMs);
        try
        {
            await DeleteAsync(wanted, context.Origin, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsOver)
        {
            foreach (var result in wanted.Where(w => w.ErrorCode == ErrorCode.None))
            {
                (result.ErrorCode, result.ErrorMessage) = (ErrorCode.RequestTimedOut, "The topic's files are not removed yet; its deletion goes on.");
            }
        }

        return response;
    }

    // A refusal must not reveal a topic's name or id to a client that may not describe the topic. Such a client gets back only what it has sent.
    private static DeletableTopicResult? Denied(RequestContext context, string? name, TopicImage? topic)
    {
        if ((name ?? topic?.Name) is not { } asked)
        {
            return null;
        }

        // As in Kafka, a deletion by name needs the right to describe, too. A rule may deny it beside one that allows to delete.
        var isKnown = context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(asked));
        if (context.IsAllowed(AclOperation.Delete, Resource.Topic(asked)) && (name is null || isKnown || context.IsAllowed(AclOperation.Describe, Resource.Topic(asked))))
        {
            return null;
        }

        return isKnown && topic is null ? null : new DeletableTopicResult
        {
            Name = name ?? (isKnown ? asked : null), TopicId = name is null ? topic!.Id : Guid.Empty, ErrorCode = ErrorCode.TopicAuthorizationFailed,
        };
    }

    /// <summary>Refuses the tiered topics whose records cannot be uploaded first, and takes them out of the list.</summary>
    private async ValueTask BackUpAsync(List<DeletableTopicResult> wanted, int timeoutMs, CancellationToken cancellation)
    {
        var refusals = Backups is null ? [] : await Backups.OfTopicsAsync(wanted.ConvertAll(w => w.TopicId), closes: true, timeoutMs, cancellation).ConfigureAwait(false);
        foreach (var result in wanted.Where(w => refusals.ContainsKey(w.TopicId)))
        {
            (result.ErrorCode, result.ErrorMessage) = (ErrorCode.KafkaStorageError, refusals[result.TopicId]);
        }

        wanted.RemoveAll(w => w.ErrorCode != ErrorCode.None);
    }

    private async ValueTask DeleteAsync(List<DeletableTopicResult> wanted, AuditOrigin by, CancellationToken cancellation)
    {
        var outcome = await changes.ProposeAsync(
            new DeleteTopics(newId(), [.. wanted.Select(w => w.TopicId)]) { TrashAtMs = TrashClock?.Invoke(), NeedsBackup = wanted.Exists(w => Backups?.IsDue(w.TopicId) == true) },
            [.. wanted.Select(w => TopicAuditEvents.Deleted(w.Name!, by))], cancellation).ConfigureAwait(false);
        for (var i = 0; i < wanted.Count; i++)
        {
            (wanted[i].ErrorCode, wanted[i].ErrorMessage) = outcome.OutcomeOf(i);
        }

        await (Backups?.ReopenAsync(wanted.Where(w => w.ErrorCode != ErrorCode.None).Select(w => w.TopicId)) ?? Task.CompletedTask).ConfigureAwait(false);
        var version = metadata.Image.Version;
        foreach (var deleted in wanted.Where(w => w.ErrorCode == ErrorCode.None))
        {
            await local.WaitForAsync(version, deleted.TopicId, cancellation).ConfigureAwait(false);
        }
    }

    private ErrorCode Problem(string? name, Guid id, TopicImage? topic, bool repeated, short version) => topic switch
    {
        _ when !defaults.AllowDelete => version >= DisabledSince ? ErrorCode.TopicDeletionDisabled : ErrorCode.InvalidRequest,
        // The client must give either a name or an id, not both.
        _ when name is null == (id == Guid.Empty) || repeated => ErrorCode.InvalidRequest,
        null => name is null ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition,
        _ => ErrorCode.None,
    };
}
