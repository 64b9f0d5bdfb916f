using System.Collections.Immutable;
using System.Text;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Mirroring.Source;

/// <summary>Reads the access rules, quotas and users of a source, with requests that Kafka 2.8 knows.</summary>
public static class SourceAccess
{
    /// <summary>A FlyMQ also tells its <see cref="WaitingAcls"/>.</summary>
    /// <param name="asker">The id of this cluster.</param>
    public static async Task<List<AclRule>> AclsAsync(
        this SourceCluster source,
        string asker,
        CancellationToken cancellation
    )
    {
        var request = new DescribeAclsRequest
        {
            ResourceTypeFilter = (sbyte)AclResourceType.Any,
            PatternTypeFilter = (sbyte)AclPatternType.Any,
            Operation = (sbyte)AclOperation.Any,
            PermissionType = (sbyte)AclPermission.Any,
            ResourceNameFilter = null,
            PrincipalFilter = null,
            HostFilter = null,
            Asker = asker,
        };
        var answer = await source.AskAnyAsync(request, cancellation);
        if (answer.ErrorCode == ErrorCode.SecurityDisabled)
        {
            throw new RefusedException(Refusal.Unsupported, "The source has no authorizer, so it has no access rules.");
        }

        RefusedException.ThrowIfError(answer.ErrorCode, "read the access rules, which needs Describe on the cluster");
        return
        [
            .. from resource in answer.Resources
            from acl in resource.Acls
            select new AclRule(
                (AclResourceType)resource.ResourceType,
                resource.ResourceName,
                (AclPatternType)resource.PatternType,
                acl.Principal,
                acl.Host,
                (AclOperation)acl.Operation,
                (AclPermission)acl.PermissionType
            ),
        ];
    }

    public static async Task<List<DescribeClientQuotasResponse.EntryData>> QuotasAsync(
        this SourceCluster source,
        CancellationToken cancellation
    )
    {
        var answer = await source.AskAnyAsync(new DescribeClientQuotasRequest(), cancellation);
        RefusedException.ThrowIfError(answer.ErrorCode, "read the quotas, which needs DescribeConfigs on the cluster");
        return answer.Entries ?? [];
    }

    /// <summary>The users with their verifiers, which only a FlyMQ tells. See <see cref="ToldUsers"/>.</summary>
    /// <param name="asker">The id of this cluster.</param>
    public static async Task<ImmutableArray<UserImage>> VerifiersAsync(
        this SourceCluster source,
        string asker,
        CancellationToken cancellation
    )
    {
        var request = new DescribeUserScramCredentialsRequest { Users = [], Asker = Encoding.UTF8.GetBytes(asker) };
        var answer = await source.AskAnyAsync(request, cancellation);
        RefusedException.ThrowIfError(answer.ErrorCode, "copy the users, which needs Alter on the cluster");
        try
        {
            return answer.Verifiers.Length > 0
                ? ToldUsers.Read(answer.Verifiers)
                : throw new RefusedException(
                    Refusal.Unsupported,
                    "Only a FlyMQ after 0.2.0 lets its users be copied. Mirror without --users, and create them here."
                );
        }
        catch (MetadataFormatException error)
        {
            throw new IOException($"The source's users cannot be read: {error.Message}", error);
        }
    }

    /// <summary>What the source has taken over from a cluster. Empty unless it is a FlyMQ that was promoted in its place.</summary>
    public static async Task<ImmutableArray<long>> HandoverAsync(
        this SourceCluster source,
        string clusterId,
        CancellationToken cancellation
    )
    {
        var request = new DescribeUserScramCredentialsRequest { Users = [], HandoverOf = clusterId };
        try
        {
            var answer = await source.AskAnyAsync(request, cancellation);
            return answer.ErrorCode.IsRetriable()
                ? throw new IOException($"The source cannot answer now: {answer.ErrorCode.KafkaName()}.")
                : [.. answer.Handover];
        }
        catch (RefusedException refused) when (refused.Refusal == Refusal.Unsupported)
        {
            // Every FlyMQ knows the request.
            return [];
        }
    }

    /// <summary>The users that have a password for SCRAM.</summary>
    public static async Task<List<string>> UsersAsync(this SourceCluster source, CancellationToken cancellation)
    {
        // Null means all users too, but Kafka 4.4 fails to build its refusal then, and never answers.
        var answer = await source.AskAnyAsync(new DescribeUserScramCredentialsRequest { Users = [] }, cancellation);
        RefusedException.ThrowIfError(answer.ErrorCode, "list the users, which needs Describe on the cluster");
        return answer.Results.ConvertAll(result => result.User);
    }
}
