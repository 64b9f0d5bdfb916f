using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Users;
using Result = FlyMQ.Protocol.Messages.Security.AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>
/// Handles AlterUserScramCredentials (KIP-554): adds, replaces and removes passwords. A request may change each credential once.
/// Kafka allows only one for each user, but then no command could set a password for both mechanisms.
/// The handler derives the verification keys from the salted password. Only those keys are stored.
/// </summary>
internal sealed class AlterUserScramCredentialsHandler(IMetadataQuorum metadata, AuditedChanges audited, Func<Guid> newId) : IApiHandler<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>
{
    /// <summary>The salt is limited because every login sends it to the client. Kafka's clients use about 30 bytes.</summary>
    private const int LongestSalt = 1024;

    private static readonly (ErrorCode Error, string Message)? Twice = (ErrorCode.DuplicateResource, "A user credential cannot be altered twice in the same request");

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    public async ValueTask<AlterUserScramCredentialsResponse> HandleAsync(AlterUserScramCredentialsRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            var users = request.Deletions.Select(d => d.Name).Concat(request.Upsertions.Select(u => u.Name)).Distinct();
            return new AlterUserScramCredentialsResponse { Results = [.. users.Select(u => ResultOf(u, ErrorCode.ClusterAuthorizationFailed, null))] };
        }

        var refused = new List<Result>();
        var changes = new List<ScramChange>();
        foreach (var ofUser in Asked(metadata.Image, request).GroupBy(a => a.User))
        {
            var mechanisms = new HashSet<sbyte>();
            if (ofUser.Select(a => mechanisms.Add(a.Mechanism) ? a.Refusal : Twice).FirstOrDefault(refusal => refusal is not null) is var (error, message))
            {
                refused.Add(ResultOf(ofUser.Key, error, message));
            }
            else
            {
                changes.AddRange(Completed(metadata.Image.UserOrNull(ofUser.Key), [.. ofUser.Select(a => a.Change())]));
            }
        }

        return new AlterUserScramCredentialsResponse { Results = [.. await AlterAsync(changes, context).ConfigureAwait(false), .. refused] };
    }

    /// <summary>Adds the end of the initial password to a user's changes, if they set another one. Removals come last, so that the user exists throughout.</summary>
    private static IEnumerable<ScramChange> Completed(UserImage? user, List<ScramChange> asked)
    {
        var ended = user is null || asked.TrueForAll(change => change.Credential is null)
            ? []
            : user.Credentials.Where(c => c.IsInitial && !asked.Exists(change => change.Mechanism == c.Mechanism)).Select(c => new ScramChange(user.Name, c.Mechanism, null));
        return asked.Concat(ended).OrderBy(change => change.Credential is null);
    }

    private static IEnumerable<(string User, sbyte Mechanism, (ErrorCode Error, string Message)? Refusal, Func<ScramChange> Change)> Asked(ClusterImage image, AlterUserScramCredentialsRequest request)
    {
        foreach (var deletion in request.Deletions)
        {
            yield return (deletion.Name, deletion.Mechanism, Judge(image, deletion), () => new ScramChange(deletion.Name, (ScramMechanism)deletion.Mechanism, null));
        }

        foreach (var upsertion in request.Upsertions)
        {
            var mechanism = (ScramMechanism)upsertion.Mechanism;
            yield return (upsertion.Name, upsertion.Mechanism, Judge(image, upsertion), () => new ScramChange(
                upsertion.Name, mechanism, ScramHash.Credential(mechanism, upsertion.SaltedPassword, upsertion.Salt, upsertion.Iterations)));
        }
    }

    private async ValueTask<IEnumerable<Result>> AlterAsync(List<ScramChange> changes, RequestContext context)
    {
        if (changes.Count == 0)
        {
            return [];
        }

        var result = await audited.ProposeAsync(new AlterScramCredentials(newId(), [.. changes]), UserAuditEvents.Altered(metadata.Image, changes, context.Origin), context.Aborted).ConfigureAwait(false);
        var results = result.IsOk
            ? result.Items.Select(item => ResultOf(item.Name, item.Error, item.Message))
            : changes.Select(change => ResultOf(change.User, result.Error, result.Message));
        return results.GroupBy(r => r.User).Select(ofUser => ofUser.FirstOrDefault(r => r.ErrorCode != ErrorCode.None) ?? ofUser.First());
    }

    private static (ErrorCode Error, string Message)? Judge(ClusterImage image, AlterUserScramCredentialsRequest.ScramCredentialDeletion deletion) =>
        JudgeNames(deletion.Name, deletion.Mechanism)
        ?? (image.UserOrNull(deletion.Name)?.CredentialOrNull((ScramMechanism)deletion.Mechanism) is null
            ? (ErrorCode.ResourceNotFound, "Attempt to delete a user credential that does not exist")
            : null);

    private static (ErrorCode Error, string Message)? Judge(ClusterImage image, AlterUserScramCredentialsRequest.ScramCredentialUpsertion upsertion) =>
        JudgeNames(upsertion.Name, upsertion.Mechanism) ?? upsertion switch
        {
            _ when NameMistakes.InUser(upsertion.Name, image) is { } mistake => (ErrorCode.UnacceptableCredential, mistake),
            { Iterations: < ScramHash.FewestIterations } => (ErrorCode.UnacceptableCredential, "Too few iterations"),
            { Iterations: > ScramHash.MaxIterations } => (ErrorCode.UnacceptableCredential, "Too many iterations"),
            { Salt.Length: 0 or > LongestSalt } => (ErrorCode.UnacceptableCredential, $"The salt has {upsertion.Salt.Length} bytes; accepted: 1 to {LongestSalt}"),
            { SaltedPassword.Length: var length } when length != ScramHash.SizeOf((ScramMechanism)upsertion.Mechanism) =>
                (ErrorCode.UnacceptableCredential, $"The salted password has {length} bytes; accepted: {ScramHash.SizeOf((ScramMechanism)upsertion.Mechanism)}"),
            _ => null,
        };

    private static (ErrorCode Error, string Message)? JudgeNames(string user, sbyte mechanism) =>
        user.Length == 0 ? (ErrorCode.UnacceptableCredential, "Username must not be empty")
        : !Enum.IsDefined((ScramMechanism)mechanism) ? (ErrorCode.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
        : null;

    private static Result ResultOf(string user, ErrorCode error, string? message) => new() { User = user, ErrorCode = error, ErrorMessage = message };
}
