using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>ListGroups, by states (KIP-518) and types (KIP-848); every group here is a classic one.</summary>
internal sealed class ListGroupsHandler(GroupCoordinator groups) : IApiHandler<ListGroupsRequest, ListGroupsResponse>
{
    // A node may have a million groups, whose list takes 100 MB until it is encoded. So requests are answered one after the other, in the order of their arrival.
    private readonly SemaphoreSlim _turn = new(1);

    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Describe, AclResourceType.Cluster), (AclOperation.Describe, AclResourceType.Group));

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
        var seesAll = context.MayList(AclOperation.Describe, Resource.Cluster);
        return new ListGroupsResponse
        {
            ErrorCode = error,
            Groups = [.. all.Where(g => (seesAll || context.MayList(AclOperation.Describe, Resource.Group(g.GroupId))) && states?.Contains(g.GroupState) != false && types?.Contains(g.GroupType) != false).OrderBy(g => g.GroupId, StringComparer.Ordinal)],
        };
    }

    /// <summary>Null for all.</summary>
    private static HashSet<string>? Wanted(List<string> filter) => filter.Count == 0 ? null : filter.ToHashSet(StringComparer.OrdinalIgnoreCase);
}
