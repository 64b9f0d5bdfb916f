using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Apis.Security;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class AclRoutes
{
    private const string About = "The access rules";

    private static readonly QueryParameter[] Filters =
    [
        new("principal", "For example User:anna."),
        new("resource_type", "For example Topic."),
        new("resource_name", "The name as the rule has it."),
        new("pattern_type", "Literal, Prefixed, or Match for all rules that apply to resource_name."),
        new("operation", "For example Read."),
        new("permission", "Allow or Deny."),
        new("host", "The host as the rule has it."),
    ];

    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapGet("/acls", ListAsync)
            .Declare(
                "Lists access rules",
                RouteRight.Cluster(AclOperation.Describe),
                [.. Paging.Parameters, .. Filters]
            );
        api.MapPost("/acls", CreateAsync).Declare("Creates access rules", alter);
        api.MapDelete("/acls", DeleteAsync).Declare("Deletes the access rules that match", alter, Filters);
    }

    internal static async Task<Page<AclInfo>> ListAsync(AdminCall call) =>
        call.PageOf(
            await DescribeAsync(call),
            a => $"{a.Principal} {a.ResourceName}",
            a =>
                string.Join(
                    '\0',
                    a.Principal,
                    a.ResourceType,
                    a.ResourceName,
                    a.PatternType,
                    a.Operation,
                    a.Permission,
                    a.Host
                )
        );

    internal static async Task<AclChange> CreateAsync(AdminCall call, CreateAcls body)
    {
        ApiException.ThrowIf(call.Node.Authorizer is null ? ErrorCode.SecurityDisabled : ErrorCode.None, About);
        if (body.Acls.Count == 0 || body.Acls.Any(a => a is null))
        {
            throw ApiException.Bad("acls needs one or more rules, and none may be null.");
        }

        List<CreateAclsRequest.AclCreation> creations = [.. body.Acls.Select(CreationOf)];
        // The handler would create the other rules.
        var problems = creations
            .Select(AclMapping.RuleOf)
            .Select(rule => AclMapping.Problem(rule) ?? NameMistakes.InRule(rule, call.Image, call.Node.Authorizer));
        foreach (var problem in problems.OfType<string>())
        {
            throw ApiException.Of(ErrorCode.InvalidRequest, About, problem);
        }

        await call.CatchUpAsync();
        var existing = creations
            .Select(AclMapping.RuleOf)
            .Count(rule => call.Image.Acls.Contains(rule) && !AclOwners.IsCopied(call.Image, rule));
        foreach (
            var result in call.DryRun
                ? []
                : (await call.Kafka.AskAsync(new CreateAclsRequest { Creations = creations })).Results
        )
        {
            ApiException.ThrowIf(result.ErrorCode, About, result.ErrorMessage);
        }

        return new AclChange(
            call.DryRun,
            creations.ConvertAll(c =>
                InfoOf(
                    c.Principal,
                    c.ResourceType,
                    c.ResourceName,
                    c.Operation,
                    c.ResourcePatternType,
                    c.PermissionType,
                    c.Host
                )
            )
        )
        {
            Existing = existing,
            Unchanged = existing == creations.Count,
        };
    }

    internal static async Task<AclChange> DeleteAsync(AdminCall call)
    {
        // A script whose variable is empty must not delete more than it names.
        var given = Filters.Where(f => call.Http.Request.Query.ContainsKey(f.Name)).ToList();
        if (given.Count == 0 || given.Exists(f => call.Text(f.Name) is null))
        {
            throw ApiException.Bad(
                $"Name the rules with one or more of these, and leave none empty: {string.Join(", ", Filters.Select(f => f.Name))}"
            );
        }

        if (call.DryRun)
        {
            var matching = await DescribeAsync(call);
            return new AclChange(DryRun: true, matching) { Unchanged = matching.Count == 0 };
        }

        var asked = FilterOf(call);
        var filter = new DeleteAclsRequest.DeleteAclsFilter
        {
            PrincipalFilter = asked.PrincipalFilter,
            ResourceTypeFilter = asked.ResourceTypeFilter,
            ResourceNameFilter = asked.ResourceNameFilter,
            PatternTypeFilter = asked.PatternTypeFilter,
            Operation = asked.Operation,
            PermissionType = asked.PermissionType,
            HostFilter = asked.HostFilter,
        };
        var result = (await call.Kafka.AskAsync(new DeleteAclsRequest { Filters = [filter] })).FilterResults[0];
        ApiException.ThrowIf(result.ErrorCode, About, result.ErrorMessage);
        return new AclChange(
            DryRun: false,
            result.MatchingAcls.ConvertAll(a =>
                InfoOf(
                    a.Principal,
                    a.ResourceType,
                    a.ResourceName,
                    a.Operation,
                    a.PatternType,
                    a.PermissionType,
                    a.Host
                )
            )
        )
        {
            Unchanged = result.MatchingAcls.Count == 0,
        };
    }

    private static async Task<List<AclInfo>> DescribeAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var response = await call.Kafka.AskAsync(FilterOf(call));
        ApiException.ThrowIf(response.ErrorCode, About, response.ErrorMessage);
        return
        [
            .. from r in response.Resources
            from a in r.Acls
            select InfoOf(
                a.Principal,
                r.ResourceType,
                r.ResourceName,
                a.Operation,
                r.PatternType,
                a.PermissionType,
                a.Host
            ),
        ];
    }

    private static DescribeAclsRequest FilterOf(AdminCall call) =>
        new()
        {
            PrincipalFilter = call.Text("principal"),
            ResourceTypeFilter = (sbyte)Parse<AclResourceType>("resource_type", call.Text("resource_type")),
            ResourceNameFilter = call.Text("resource_name"),
            PatternTypeFilter = (sbyte)Parse<AclPatternType>("pattern_type", call.Text("pattern_type")),
            Operation = (sbyte)Parse<AclOperation>("operation", call.Text("operation")),
            PermissionType = (sbyte)Parse<AclPermission>("permission", call.Text("permission")),
            HostFilter = call.Text("host"),
        };

    private static CreateAclsRequest.AclCreation CreationOf(AclInfo acl) =>
        new()
        {
            Principal = acl.Principal,
            ResourceType = (sbyte)Parse<AclResourceType>("resource_type", acl.ResourceType),
            ResourceName = acl.ResourceName,
            ResourcePatternType = (sbyte)Parse<AclPatternType>("pattern_type", acl.PatternType),
            Operation = (sbyte)Parse<AclOperation>("operation", acl.Operation),
            PermissionType = (sbyte)Parse<AclPermission>("permission", acl.Permission),
            Host = acl.Host,
        };

    private static AclInfo InfoOf(
        string principal,
        sbyte type,
        string name,
        sbyte operation,
        sbyte pattern,
        sbyte permission,
        string host
    ) =>
        new(
            principal,
            $"{(AclResourceType)type}",
            name,
            $"{(AclOperation)operation}",
            $"{(AclPatternType)pattern}",
            $"{(AclPermission)permission}",
            host
        );

    /// <param name="text">Null stands for any.</param>
    private static T Parse<T>(string field, string? text)
        where T : struct, Enum
    {
        var plain = string.Concat((text ?? "any").Where(c => c is not ('_' or '-')));
        return
            Array.Find(Enum.GetNames<T>(), name => name.Equals(plain, StringComparison.OrdinalIgnoreCase)) is { } found
            ? Enum.Parse<T>(found)
            : throw ApiException.Bad(
                $"{field} cannot be {text}. Accepted: {string.Join(", ", Enum.GetNames<T>().Skip(1))}"
            );
    }
}
