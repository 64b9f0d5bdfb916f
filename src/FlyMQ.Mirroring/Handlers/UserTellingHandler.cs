using System.Text;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;
using FlyMQ.Security.Users;
using Request = FlyMQ.Protocol.Messages.Security.DescribeUserScramCredentialsRequest;
using Response = FlyMQ.Protocol.Messages.Security.DescribeUserScramCredentialsResponse;

namespace FlyMQ.Mirroring.Handlers;

/// <summary>
/// Tells a mirror the verifiers of all users but admin. Passwords can be guessed from them, so it takes the right that
/// could replace those passwords. A new mirror also asks for the <see cref="Handover"/> of its cluster.
/// </summary>
internal sealed class UserTellingHandler(
    IApiHandler<Request, Response> inner,
    IMetadataQuorum metadata,
    TimeProvider time
) : IApiHandler<Request, Response>
{
    private readonly SharedBarrier _barrier = new(metadata.ReadBarrierAsync, time);

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Describe, AclResourceType.Cluster),
            (AclOperation.Alter, AclResourceType.Cluster)
        );

    public ValueTask<Response> HandleAsync(Request request, RequestContext context) =>
        request is { Asker: [], HandoverOf: "" } ? inner.HandleAsync(request, context) : TellAsync(request, context);

    private async ValueTask<Response> TellAsync(Request request, RequestContext context)
    {
        if (!context.IsAllowed(request.Asker is [] ? AclOperation.Describe : AclOperation.Alter, Resource.Cluster))
        {
            return new Response { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        }

        // A node that is behind would bring back an old password.
        if (!await _barrier.PassAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding))
        {
            return new Response { ErrorCode = ErrorCode.RequestTimedOut };
        }

        var image = metadata.Image;
        if (request.Asker is [])
        {
            var handover = image.Handovers.Find(each => each.SourceClusterId == request.HandoverOf);
            return new Response { Handover = [.. handover?.Digests ?? []] };
        }

        var users = image.Users.Values.Where(user => !UserNames.IsBuiltIn(user.Name));
        return new Response { Verifiers = ToldUsers.Of(image, users, Encoding.UTF8.GetString(request.Asker)) };
    }
}
