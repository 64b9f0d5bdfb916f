using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Acls;
using FilterResult = FlyMQ.Protocol.Messages.Security.DeleteAclsResponse.DeleteAclsFilterResult;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles DeleteAcls (KIP-140): deletes the rules that match each filter, and lists them in the answer.</summary>
/// <param name="authorizer">Applies the rules. Null if there is none.</param>
internal sealed class DeleteAclsHandler(IMetadataQuorum metadata, AclChanges changes, Authorizer? authorizer, WorkLimits limits, Func<Guid> newId)
    : IApiHandler<DeleteAclsRequest, DeleteAclsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<DeleteAclsResponse> HandleAsync(DeleteAclsRequest request, RequestContext context)
    {
        DeleteAclsResponse All(ErrorCode error, string? message) => new() { FilterResults = [.. request.Filters.Select(_ => new FilterResult { ErrorCode = error, ErrorMessage = message })] };

        var filters = request.Filters.ConvertAll(AclMapping.FilterOf);
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return All(ErrorCode.ClusterAuthorizationFailed, null);
        }

        if (authorizer is null)
        {
            return All(ErrorCode.SecurityDisabled, null);
        }

        // Filters are limited, because each is compared with all rules.
        if (filters.Count > AclLimits.FiltersOfRequest)
        {
            return All(ErrorCode.PolicyViolation, $"{filters.Count} filters in one request; accepted: at most {AclLimits.FiltersOfRequest}.");
        }

        // An earlier request may still be creating rules. The handler waits for it, so that the filters find those rules too.
        if (await metadata.WaitForPendingAsync(context.Aborted).ConfigureAwait(false) is { IsOk: false } busy)
        {
            return All(busy.Error, busy.Message);
        }

        var image = metadata.Image;
        var results = new List<FilterResult>();
        var deleted = new HashSet<AclRule>();
        var (selected, text) = (0, 0L);
        foreach (var filter in filters)
        {
            List<AclRule> rules = [.. image.Acls.Where(filter.Selects).Take(AclLimits.RulesOfRequest + 1 - selected)];
            selected += rules.Count;
            if (selected > AclLimits.RulesOfRequest)
            {
                return All(ErrorCode.InvalidRequest, $"Cannot remove more than {AclLimits.RulesOfRequest} acls in a single delete operation.");
            }

            // The answer lists a rule again for each filter that selects it.
            text += rules.Sum(rule => (long)rule.ResourceName.Length + rule.Principal.Length + rule.Host.Length);
            if (text > limits.AnswerTextLength)
            {
                return All(ErrorCode.InvalidRequest, $"The filters select rules with more than {limits.AnswerTextLength} characters in all. Send fewer filters in one request.");
            }

            deleted.UnionWith(rules);
            results.Add(new FilterResult { MatchingAcls = rules.ConvertAll(Show) });
        }

        var recorded = await changes.RecordUnmatchedAsync(filters.Where((_, i) => results[i].MatchingAcls.Count == 0), context).ConfigureAwait(false);
        if (!recorded.IsOk)
        {
            return All(recorded.Error, recorded.Message);
        }

        var (error, message) = deleted.Count == 0
            ? (ErrorCode.None, null)
            : await changes.MakeAsync(new DeleteAcls(newId(), [.. deleted]), AclOperation.Delete, deleted, context).ConfigureAwait(false);
        // Wait for the authorizer even if this request deleted nothing. Another client may have just deleted the same rules, and they must not apply after our answer.
        await authorizer.CatchUpAsync().ConfigureAwait(false);
        return error == ErrorCode.None ? new DeleteAclsResponse { FilterResults = results } : All(error, message);
    }

    private static DeleteAclsResponse.DeleteAclsMatchingAcl Show(AclRule rule) => new()
    {
        ResourceType = (sbyte)rule.ResourceType,
        ResourceName = rule.ResourceName,
        PatternType = (sbyte)rule.Pattern,
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = (sbyte)rule.Permission,
    };
}
