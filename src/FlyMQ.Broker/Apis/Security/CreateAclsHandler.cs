using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Acls;
using Result = FlyMQ.Protocol.Messages.Security.CreateAclsResponse.AclCreationResult;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles CreateAcls (KIP-140). Each rule succeeds or fails on its own. Creating an existing rule is no error. The rules are in force when the answer is sent.</summary>
/// <param name="authorizer">Applies the rules. Null if there is none.</param>
internal sealed class CreateAclsHandler(IMetadataQuorum metadata, AclChanges changes, Authorizer? authorizer, Func<Guid> newId) : IApiHandler<CreateAclsRequest, CreateAclsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Alter, AclResourceType.Cluster));

    /// <inheritdoc cref="WorkLimits.AclBytes"/>
    public long MaxBytes { get; init; } = AclLimits.Bytes;

    public async ValueTask<CreateAclsResponse> HandleAsync(CreateAclsRequest request, RequestContext context)
    {
        CreateAclsResponse All(ErrorCode error, string? message) => new() { Results = [.. request.Creations.Select(_ => new Result { ErrorCode = error, ErrorMessage = message })] };

        foreach (var asked in request.Creations)
        {
            AclMapping.RequireKnown(asked.ResourceType, asked.ResourcePatternType, asked.Operation, asked.PermissionType);
        }

        if (!context.IsAllowed(AclOperation.Alter, Resource.Cluster))
        {
            return All(ErrorCode.ClusterAuthorizationFailed, null);
        }

        if (authorizer is null)
        {
            return All(ErrorCode.SecurityDisabled, null);
        }

        if (request.Creations.Count > AclLimits.RulesOfRequest)
        {
            return All(ErrorCode.PolicyViolation, $"{request.Creations.Count} rules in one request; accepted: at most {AclLimits.RulesOfRequest}.");
        }

        // An earlier request may still be deleting one of these rules. Without this wait, the handler would skip that rule as already there.
        if (await metadata.WaitForPendingAsync(context.Aborted).ConfigureAwait(false) is { IsOk: false } busy)
        {
            return All(busy.Error, busy.Message);
        }

        List<(AclRule Rule, Result Result)> asks = [.. request.Creations.Select(c => Judge(AclMapping.RuleOf(c)))];
        var valid = asks.Where(a => a.Result.ErrorCode == ErrorCode.None).ToLookup(a => IsOwn(a.Rule));
        var (missing, present) = (valid[false], valid[true]);
        List<AclRule> created = [.. missing.Select(a => a.Rule).Distinct()];
        if (created.Count > 0)
        {
            var (error, message) = await changes.MakeAsync(new CreateAcls(newId(), [.. created], MaxBytes), AclOperation.Create, created, context).ConfigureAwait(false);
            Answer(missing, error, message);
        }

        var recorded = await changes.RecordExistingAsync(present.Select(a => a.Rule).Distinct(), context).ConfigureAwait(false);
        Answer(present, recorded.Error, recorded.Message);
        await authorizer.CatchUpAsync().ConfigureAwait(false);
        return new CreateAclsResponse { Results = [.. asks.Select(a => a.Result)] };
    }

    // A rule that a mirror has copied is created again, so that its source can no longer revoke it.
    private bool IsOwn(AclRule rule) => metadata.Image.Acls.Contains(rule) && !AclOwners.IsCopied(metadata.Image, rule);

    private static void Answer(IEnumerable<(AclRule Rule, Result Result)> asks, ErrorCode error, string? message)
    {
        foreach (var (_, result) in asks)
        {
            (result.ErrorCode, result.ErrorMessage) = (error, message);
        }
    }

    private (AclRule Rule, Result Result) Judge(AclRule rule)
    {
        var problem = AclMapping.Problem(rule) ?? NameMistakes.InRule(rule, metadata.Image, authorizer);
        return (rule, new Result { ErrorCode = problem is null ? ErrorCode.None : ErrorCode.InvalidRequest, ErrorMessage = problem });
    }
}
