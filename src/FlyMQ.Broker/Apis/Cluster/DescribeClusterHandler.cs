using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>Handles DescribeCluster (KIP-700): lists the brokers, each with its address on the client's listener. Fenced brokers are included on request (KIP-1073).</summary>
internal sealed class DescribeClusterHandler(IMetadataQuorum metadata) : IApiHandler<DescribeClusterRequest, DescribeClusterResponse>
{
    private const sbyte BrokerEndpoints = 1, ControllerEndpoints = 2;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<DescribeClusterResponse> HandleAsync(DescribeClusterRequest request, RequestContext context)
    {
        if (request.EndpointType != BrokerEndpoints)
        {
            // The client asks for controllers (KIP-919). Only a controller's listener could answer that, and FlyMQ has none.
            return ValueTask.FromResult(new DescribeClusterResponse
            {
                ErrorCode = request.EndpointType == ControllerEndpoints ? ErrorCode.MismatchedEndpointType : ErrorCode.UnsupportedEndpointType,
                ErrorMessage = $"This is a listener of brokers; endpoint type {request.EndpointType} is not served here.",
            });
        }

        var image = metadata.Image;
        return ValueTask.FromResult(new DescribeClusterResponse
        {
            ClusterId = image.ClusterIdText,
            ControllerId = NamedLeaders.ControllerOf(image, metadata.LeaderId),
            ClusterAuthorizedOperations = context.ClusterOperationsIf(request.IncludeClusterAuthorizedOperations),
            Brokers =
            [
                .. from broker in image.Brokers.Values
                   where !broker.Fenced || request.IncludeFencedBrokers
                   let endpoint = broker.EndpointOf(context.Client.Listener)
                   where endpoint is not null
                   select new DescribeClusterResponse.DescribeClusterBroker
                   {
                       BrokerId = broker.Id, Host = endpoint.Host, Port = endpoint.Port, Rack = broker.Rack, IsFenced = broker.Fenced,
                   },
            ],
        });
    }
}
