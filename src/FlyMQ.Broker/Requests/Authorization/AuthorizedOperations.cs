using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>The operations that each type of resource has. Answers about a client's rights name no others (KIP-430).</summary>
internal static class AuthorizedOperations
{
    private static readonly OperationSet Topic = OperationSet.Of(
        AclOperation.Read, AclOperation.Write, AclOperation.Create, AclOperation.Delete, AclOperation.Alter, AclOperation.Describe, AclOperation.DescribeConfigs,
        AclOperation.AlterConfigs);

    private static readonly OperationSet Cluster = OperationSet.Of(
        AclOperation.Create, AclOperation.Alter, AclOperation.Describe, AclOperation.ClusterAction, AclOperation.DescribeConfigs, AclOperation.AlterConfigs,
        AclOperation.IdempotentWrite);

    private static readonly OperationSet Group = OperationSet.Of(
        AclOperation.Read, AclOperation.Delete, AclOperation.Describe, AclOperation.DescribeConfigs, AclOperation.AlterConfigs);

    public static OperationSet Of(AclResourceType type) => type switch
    {
        AclResourceType.Topic => Topic,
        AclResourceType.Cluster => Cluster,
        AclResourceType.Group => Group,
        _ => OperationSet.Every,
    };
}
