using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Mirroring.Handlers;

/// <summary>Tells a mirror beside Metadata where the <see cref="ClusterHistory"/> stands, and whether it has the mirror's mark.</summary>
internal sealed class HistoryTellingHandler(
    IApiHandler<MetadataRequest, MetadataResponse> inner,
    IMetadataQuorum metadata,
    TimeProvider time
) : IApiHandler<MetadataRequest, MetadataResponse>
{
    private readonly SharedBarrier _barrier = new(metadata.ReadBarrierAsync, time);

    public RequiredAccess RequiredAccess => inner.RequiredAccess;

    public ValueTask<MetadataResponse> HandleAsync(MetadataRequest request, RequestContext context) =>
        request.SeenVersion < 0 ? inner.HandleAsync(request, context) : TellAsync(request, context);

    private async ValueTask<MetadataResponse> TellAsync(MetadataRequest request, RequestContext context)
    {
        // A node that is behind would look like a restored one.
        var isCurrent = await _barrier.PassAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var response = await inner.HandleAsync(request, context).ConfigureAwait(false);
        response.MayBeBehind = !isCurrent;
        Tell(metadata.Image, new HistoryMark(request.SeenRun, request.SeenVersion), response);
        return response;
    }

    private static void Tell(ClusterImage image, HistoryMark seen, MetadataResponse response)
    {
        if (MetadataVersions.Of(image) >= MetadataVersions.Histories)
        {
            (response.PresentRun, response.PresentVersion) = image.History.Present;
            response.ContinuesSeen = image.History.Continues(seen);
        }
    }
}
