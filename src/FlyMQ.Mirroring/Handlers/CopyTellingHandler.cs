using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Mirroring.Handlers;

/// <summary>Tells a promoted mirror beside Metadata which topics are mirrored back from its cluster, or have been.</summary>
internal sealed class CopyTellingHandler(IApiHandler<MetadataRequest, MetadataResponse> inner, IMetadataQuorum metadata)
    : IApiHandler<MetadataRequest, MetadataResponse>
{
    public RequiredAccess RequiredAccess => inner.RequiredAccess;

    public ValueTask<MetadataResponse> HandleAsync(MetadataRequest request, RequestContext context) =>
        request.CopiesOf.Length == 0 ? inner.HandleAsync(request, context) : TellAsync(request, context);

    private static HashSet<string> CopiesOf(ClusterImage image, string cluster) =>
        [
            .. image
                .Mirrors.Values.Where(mirror => mirror.SourceClusterId == cluster)
                .SelectMany(m => m.TopicIds.Select(id => image.TopicsById[id].Name).Concat(m.Promoted.Keys)),
        ];

    private async ValueTask<MetadataResponse> TellAsync(MetadataRequest request, RequestContext context)
    {
        var response = await inner.HandleAsync(request, context).ConfigureAwait(false);
        // A topic that the asker may not describe has no partitions, if he has named it.
        var listed = response.Topics.Where(topic => topic.Partitions.Count > 0).Select(topic => topic.Name!);
        response.Copies = [.. listed.Where(CopiesOf(metadata.Image, request.CopiesOf).Contains)];
        return response;
    }
}
