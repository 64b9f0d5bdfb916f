using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Broker.Apis.Cluster;

/// <summary>
/// Handles ApiVersions: lists the APIs that this broker serves, and the cluster's features (KIP-584). The broker notes the client's software name and version (KIP-511).
/// A client that expected another broker is told to go back to its bootstrap servers (KIP-1242).
/// </summary>
internal sealed class ApiVersionsHandler(ApiRegistry apis, IMetadataQuorum metadata, int nodeId) : IApiHandler<ApiVersionsRequest, ApiVersionsResponse>
{
    private const short SaysWhoSince = 3;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "Clients send this request before they log in.");

    public ValueTask<ApiVersionsResponse> HandleAsync(ApiVersionsRequest request, RequestContext context)
    {
        if (context.Version >= SaysWhoSince)
        {
            if (!IsName(request.ClientSoftwareName) || !IsName(request.ClientSoftwareVersion))
            {
                return ValueTask.FromResult(new ApiVersionsResponse { ErrorCode = ErrorCode.InvalidRequest });
            }

            context.Client.SoftwareName = request.ClientSoftwareName;
            context.Client.SoftwareVersion = request.ClientSoftwareVersion;
        }

        var image = metadata.Image;
        if (Misrouted(request, image) is var error and not ErrorCode.None)
        {
            return ValueTask.FromResult(new ApiVersionsResponse { ErrorCode = error });
        }

        var offered = ApiVersionsList.Of(apis);
        if (context.Version >= SaysWhoSince && !OffersTelemetry(request.ClientSoftwareName, image))
        {
            offered.RemoveAll(api => api.ApiKey is ApiKey.GetTelemetrySubscriptions or ApiKey.PushTelemetry);
        }

        return ValueTask.FromResult(new ApiVersionsResponse
        {
            ApiKeys = offered,
            FinalizedFeaturesEpoch = image.Version,
            FinalizedFeatures = [.. ClusterFeatures.Of(image).Select(f => new ApiVersionsResponse.FinalizedFeatureKey { Name = f.Key, MinVersionLevel = f.Value, MaxVersionLevel = f.Value })],
            SupportedFeatures = [.. ClusterFeatures.Highest.Select(f => new ApiVersionsResponse.SupportedFeatureKey { Name = f.Key, MinVersion = ClusterFeatures.LowestOf(f.Key), MaxVersion = f.Value })],
        });
    }

    // Telemetry can cost a librdkafka producer with acks=0 its last records (docs/decisions/0040). So only Java clients are offered it before anybody wants their metrics.
    private static bool OffersTelemetry(string software, ClusterImage image) => image.Subscriptions.Prefixes > 0 || software == "apache-kafka-java";

    // Since version 5 a client may say which cluster and node it expects. It has to name both or neither.
    private ErrorCode Misrouted(ApiVersionsRequest request, ClusterImage image) => (request.ClusterId, request.NodeId) switch
    {
        (null, -1) => ErrorCode.None,
        (null, _) or (_, -1) => ErrorCode.InvalidRequest,
        var (cluster, node) => cluster == image.ClusterIdText && node == nodeId ? ErrorCode.None : ErrorCode.RebootstrapRequired,
    };

    // KIP-511: [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
    private static bool IsName(string name) =>
        name.Length > 0 && char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1]) && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.');
}
