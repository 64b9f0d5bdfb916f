using System.Net;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata.Acls;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Server.Tests.Access;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>Asks a site who may log in, and what anna may do.</summary>
internal static class RightsOfSites
{
    /// <param name="questions">Each like <c>Read Topic orders</c>.</param>
    /// <returns>Those that the site's rules allow.</returns>
    public static async Task<string[]> AllowedAsync(this Site site, params string[] questions)
    {
        var rules = (await site.Api.ListAsync<AclInfo>("acls?limit=1000")).Select(rule => new AclRule(
            Enum.Parse<AclResourceType>(rule.ResourceType),
            rule.ResourceName,
            Enum.Parse<AclPatternType>(rule.PatternType),
            rule.Principal,
            rule.Host,
            Enum.Parse<AclOperation>(rule.Operation),
            Enum.Parse<AclPermission>(rule.Permission)
        ));
        var index = AclIndex.Compile([.. rules]);
        return Array.FindAll(questions, question =>
            question.Split(' ') is [var operation, var type, var name]
            && index
                .Allowed(Principal.Parse("User:anna"), IPAddress.Loopback, Enum.Parse<AclResourceType>(type), name)
                .Contains(Enum.Parse<AclOperation>(operation))
        );
    }

    public static async Task<bool> LogsInAsync(this Site site, string user, string password)
    {
        using var connection = await UserConnection.LogInAsync(IPEndPoint.Parse(site.Guarded), user, password);
        return connection is not null;
    }

    /// <summary>Waits until the copy has followed all that the source has now. A round sets the quotas last.</summary>
    public static async Task RoundAsync(this Site copy, Site source)
    {
        var marker = $"round-{Guid.NewGuid():N}";
        await source.SetQuotaAsync(marker, 1);
        await Until.TrueAsync(async () => await copy.QuotaAsync(marker) is not null, "a round");
    }

    public static Task SetQuotaAsync(this Site site, string user, int? rate) =>
        site.Api.ChangeAsync(
            "PATCH quotas",
            $$"""{"entity": {"user": "{{user}}"}, "values": {"producer_byte_rate": {{rate?.ToString() ?? "null"}} } }"""
        );

    public static async Task<double?> QuotaAsync(this Site site, string user) =>
        (await site.Api.ListAsync<QuotaInfo>("quotas"))
            .SingleOrDefault(quota => quota.Entity["user"] == user)
            ?.Values["producer_byte_rate"];

    /// <summary>Creates the mirror <c>old</c> with rules and quotas, as the source's admin.</summary>
    public static async Task<MirrorPlan> MirrorAsync(
        this Site copy,
        Site source,
        string topics = ".*",
        bool users = false
    )
    {
        var plan = await copy.Api.AskAsync<MirrorPlan>(
            "POST mirrors",
            $$"""
            {"name": "old", "topics": "{{topics}}", "acls": true, "quotas": true, {{(users ? "\"users\": true," : "")}}
             "source": {"bootstrap": "{{source.Guarded}}", "sasl": {"mechanism": "SCRAM-SHA-256", "user": "admin", "password": "{{Routes.Api.Password}}"} } }
            """
        );
        await copy.RoundAsync(source);
        return plan;
    }
}
