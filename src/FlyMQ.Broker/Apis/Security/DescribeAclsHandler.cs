using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles DescribeAcls (KIP-140): lists the rules that match a filter, grouped by resource.</summary>
/// <param name="isEnabled">Whether there is an authorizer that applies the rules.</param>
/// <param name="waitingFor">Gives the rules that wait for a promotion, for the mirror of the cluster with this id.</param>
internal sealed class DescribeAclsHandler(IMetadataQuorum metadata, bool isEnabled, Func<string, CancellationToken, Task<List<AclRule>>> waitingFor) : IApiHandler<DescribeAclsRequest, DescribeAclsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public async ValueTask<DescribeAclsResponse> HandleAsync(DescribeAclsRequest request, RequestContext context)
    {
        var filter = AclMapping.FilterOf(request);
        if (!context.IsAllowed(AclOperation.Describe, Resource.Cluster))
        {
            return new DescribeAclsResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        }

        if (!isEnabled)
        {
            return new DescribeAclsResponse { ErrorCode = ErrorCode.SecurityDisabled, ErrorMessage = "No authorizer is configured on this broker." };
        }

        var waiting = request.Asker.Length == 0 ? [] : await waitingFor(request.Asker, context.Aborted).ConfigureAwait(false);
        return new DescribeAclsResponse
        {
            Resources =
            [
                .. from rule in metadata.Image.Acls.Union(waiting)
                   where filter.Selects(rule)
                   group rule by (rule.ResourceType, rule.ResourceName, rule.Pattern) into resource
                   select new DescribeAclsResponse.DescribeAclsResource
                   {
                       ResourceType = (sbyte)resource.Key.ResourceType,
                       ResourceName = resource.Key.ResourceName,
                       PatternType = (sbyte)resource.Key.Pattern,
                       Acls =
                       [
                           .. resource.Select(r => new DescribeAclsResponse.AclDescription
                           {
                               Principal = r.Principal, Host = r.Host, Operation = (sbyte)r.Operation, PermissionType = (sbyte)r.Permission,
                           }),
                       ],
                   },
            ],
        };
    }
}
