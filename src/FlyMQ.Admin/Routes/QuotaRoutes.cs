using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class QuotaRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/quotas", ListAsync)
            .Declare("Lists quotas", RouteRight.Cluster(AclOperation.DescribeConfigs), Paging.Parameters);
        api.MapPatch("/quotas", ChangeAsync)
            .Declare("Sets or removes quotas of one entity", RouteRight.Cluster(AclOperation.AlterConfigs));
    }

    internal static async Task<Page<QuotaInfo>> ListAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var response = await call.Kafka.AskAsync(new DescribeClientQuotasRequest());
        ApiException.ThrowIf(response.ErrorCode, "The list of quotas", response.ErrorMessage);
        var quotas = response.Entries!.Select(e => new QuotaInfo(
            e.Entity.ToDictionary(p => p.EntityType, p => p.EntityName),
            e.Values.ToDictionary(v => v.Key, v => (double?)v.Value)
        ));
        return call.PageOf(quotas, NameOf);
    }

    internal static async Task<ChangeResult> ChangeAsync(AdminCall call, QuotaInfo body)
    {
        if (body.Values.Count == 0)
        {
            throw ApiException.Bad("values names no quota.");
        }

        var entry = new AlterClientQuotasRequest.EntryData
        {
            Entity =
            [
                .. body.Entity.Select(p => new AlterClientQuotasRequest.EntityData
                {
                    EntityType = p.Key,
                    EntityName = p.Value,
                }),
            ],
            Ops =
            [
                .. body.Values.Select(v => new AlterClientQuotasRequest.OpData
                {
                    Key = v.Key,
                    Value = v.Value ?? 0,
                    Remove = v.Value is null,
                }),
            ],
        };
        var before = await ValuesOfAsync(call, body);
        var result = (
            await call.Kafka.AskAsync(new AlterClientQuotasRequest { Entries = [entry], ValidateOnly = call.DryRun })
        ).Entries[0];
        ApiException.ThrowIf(result.ErrorCode, "The quota", result.ErrorMessage);
        var changes = body.Values.Select(v => v.Value is null ? $"no {v.Key}" : $"{v.Key}={v.Value}");
        return before is not null && body.Values.All(v => before.GetValueOrDefault(v.Key) == v.Value)
            ? call.Unchanged($"The {NameOf(body)} has {string.Join(", ", changes)} already")
            : call.Changed($"The {NameOf(body)}", $"given {string.Join(", ", changes)}");
    }

    /// <returns>Null for an entity that cannot exist. The change then says why.</returns>
    private static async Task<Dictionary<string, double?>?> ValuesOfAsync(AdminCall call, QuotaInfo quota)
    {
        const sbyte Named = 0,
            Default = 1;
        await call.CatchUpAsync();
        var components = quota.Entity.Select(p => new DescribeClientQuotasRequest.ComponentData
        {
            EntityType = p.Key,
            MatchType = p.Value is null ? Default : Named,
            Match = p.Value,
        });
        var found = await call.Kafka.AskAsync(
            new DescribeClientQuotasRequest { Components = [.. components], Strict = true }
        );
        return found.ErrorCode == ErrorCode.None
            ? found.Entries!.Take(1).SelectMany(e => e.Values).ToDictionary(v => v.Key, v => (double?)v.Value)
            : null;
    }

    private static string NameOf(QuotaInfo quota) =>
        string.Join(
            " with ",
            quota
                .Entity.OrderByDescending(p => p.Key, StringComparer.Ordinal)
                .Select(p => p.Value is null ? $"default {p.Key}" : $"{p.Key} {p.Value}")
        );
}
