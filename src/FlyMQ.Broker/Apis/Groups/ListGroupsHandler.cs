using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles ListGroups. The client may filter by state (KIP-518) and by type (KIP-848).</summary>
internal sealed class ListGroupsHandler(GroupCoordinator groups) : IApiHandler<ListGroupsRequest, ListGroupsResponse>
{
    // Lists are built one at a time, because a list of a million groups takes 100 MB.
    private readonly SemaphoreSlim _turn = new(1);

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster), (AclOperation.Describe, AclResourceType.Group));

    public async ValueTask<ListGroupsResponse> HandleAsync(ListGroupsRequest request, RequestContext context)
    {
        await _turn.WaitAsync(context.Aborted).ConfigureAwait(false);
        try
        {
            return await ListAsync(request, context).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async ValueTask<ListGroupsResponse> ListAsync(ListGroupsRequest request, RequestContext context)
    {
        var (states, types) = (Wanted(request.StatesFilter), Wanted(request.TypesFilter));
        var (error, all) = await groups.ListAsync(context).ConfigureAwait(false);
        var seesAll = context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Cluster);
        return new ListGroupsResponse
        {
            ErrorCode = error,
            Groups = [.. all.Where(g => (seesAll || context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Group(g.GroupId))) && states?.Contains(g.GroupState) != false && types?.Contains(g.GroupType) != false).OrderBy(g => g.GroupId, StringComparer.Ordinal)],
        };
    }

    /// <summary>Returns null for an empty filter, which matches everything.</summary>
    private static HashSet<string>? Wanted(List<string> filter) => filter.Count == 0 ? null : filter.ToHashSet(StringComparer.OrdinalIgnoreCase);
}
