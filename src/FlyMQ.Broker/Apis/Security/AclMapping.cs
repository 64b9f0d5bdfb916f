using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Acls;
using AclCreation = FlyMQ.Protocol.Messages.Security.CreateAclsRequest.AclCreation;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Access rules and filters in the form of requests, and what is wrong with them.</summary>
public static class AclMapping
{
    private const sbyte Unknown = 0;

    public static AclRule RuleOf(AclCreation asked) => new(
        (AclResourceType)asked.ResourceType, asked.ResourceName, (AclPatternType)asked.ResourcePatternType, asked.Principal, asked.Host, (AclOperation)asked.Operation,
        (AclPermission)asked.PermissionType);

    public static AclFilter FilterOf(DescribeAclsRequest asked) => FilterOf(
        asked.ResourceTypeFilter, asked.ResourceNameFilter, asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter, asked.Operation, asked.PermissionType);

    public static AclFilter FilterOf(DeleteAclsRequest.DeleteAclsFilter asked) => FilterOf(
        asked.ResourceTypeFilter, asked.ResourceNameFilter, asked.PatternTypeFilter, asked.PrincipalFilter, asked.HostFilter, asked.Operation, asked.PermissionType);

    /// <summary>The reason why a rule cannot be created; null when it can.</summary>
    public static string? Problem(AclRule rule) => rule switch
    {
        { ResourceType: AclResourceType.Cluster, ResourceName: not Resource.ClusterName } => $"The only valid name for the CLUSTER resource is {Resource.ClusterName}",
        { ResourceName: "" } => "Invalid empty resource name",
        { ResourceType: AclResourceType.Any } => "Invalid resourceType ANY",
        { Pattern: not (AclPatternType.Literal or AclPatternType.Prefixed) } => $"Invalid patternType {rule.Pattern.ToString().ToUpperInvariant()}",
        { Operation: AclOperation.Any } => "Invalid operation ANY",
        { Permission: AclPermission.Any } => "Invalid permissionType ANY",
        _ when !rule.Principal.Contains(':', StringComparison.Ordinal) =>
            $"Could not parse principal from `{rule.Principal}` (no colon is present separating the principal type from the principal name)",
        _ when new[] { rule.ResourceName, rule.Principal, rule.Host }.Any(t => System.Text.Encoding.UTF8.GetByteCount(t) > AclLimits.TextBytes) =>
            $"A name in the rule has more than {AclLimits.TextBytes} bytes.",
        { Host: "" } => "Host pattern cannot be null or empty",
        _ when rule.Host.Contains('/', StringComparison.Ordinal) && AclHost.Parse(rule.Host) is null =>
            $"Invalid CIDR notation '{rule.Host}'; accepted: a network such as 10.0.0.0/8 or 2001:db8::/32.",
        _ => null,
    };

    /// <summary>Kafka cannot read such a request, and closes the connection.</summary>
    public static void RequireKnown(sbyte resourceType, sbyte pattern, sbyte operation, sbyte permission)
    {
        if (!IsKnown((AclResourceType)resourceType) || !IsKnown((AclPatternType)pattern) || !IsKnown((AclOperation)operation) || !IsKnown((AclPermission)permission))
        {
            throw new CloseConnectionException(
                $"A request about access rules has an unknown element: resource type {resourceType}, pattern type {pattern}, operation {operation}, permission {permission}.");
        }
    }

    private static bool IsKnown<T>(T value)
        where T : struct, Enum => Convert.ToSByte(value, null) != Unknown && Enum.IsDefined(value);

    private static AclFilter FilterOf(sbyte type, string? name, sbyte pattern, string? principal, string? host, sbyte operation, sbyte permission)
    {
        RequireKnown(type, pattern, operation, permission);
        return new AclFilter((AclResourceType)type, name, (AclPatternType)pattern, principal, host, (AclOperation)operation, (AclPermission)permission);
    }
}
