using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using Result = FlyMQ.Protocol.Messages.Security.DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles DescribeUserScramCredentials (KIP-554): lists the mechanisms and iteration counts of the named users, or of all users. It never returns a salt or a key.</summary>
internal sealed class DescribeUserScramCredentialsHandler(IMetadataQuorum metadata) : IApiHandler<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Cluster));

    public ValueTask<DescribeUserScramCredentialsResponse> HandleAsync(DescribeUserScramCredentialsRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Describe, Resource.Cluster))
        {
            // As in Kafka, the error is repeated for every user.
            return ValueTask.FromResult(new DescribeUserScramCredentialsResponse
            {
                ErrorCode = ErrorCode.ClusterAuthorizationFailed,
                Results = (request.Users ?? []).ConvertAll(u => new Result { User = u.Name, ErrorCode = ErrorCode.ClusterAuthorizationFailed }),
            });
        }

        var image = metadata.Image;
        return ValueTask.FromResult(new DescribeUserScramCredentialsResponse
        {
            Results = request.Users is { Count: > 0 } named
                ? [.. named.CountBy(u => u.Name).Select(u => u.Value > 1 ? Twice(u.Key) : Describe(image, u.Key))]
                : [.. image.Users.Values.Select(Describe)],
        });
    }

    private static Result Describe(ClusterImage image, string name) => image.UserOrNull(name) is { } user
        ? Describe(user)
        : new Result { User = name, ErrorCode = ErrorCode.ResourceNotFound, ErrorMessage = $"Attempt to describe a user credential that does not exist: {name}" };

    private static Result Describe(UserImage user) => new()
    {
        User = user.Name,
        CredentialInfos = [.. user.Credentials.Select(c => new DescribeUserScramCredentialsResponse.CredentialInfo { Mechanism = (sbyte)c.Mechanism, Iterations = c.Iterations })],
    };

    private static Result Twice(string name) =>
        new() { User = name, ErrorCode = ErrorCode.DuplicateResource, ErrorMessage = $"Cannot describe SCRAM credentials for the same user twice in a single request: {name}" };
}
