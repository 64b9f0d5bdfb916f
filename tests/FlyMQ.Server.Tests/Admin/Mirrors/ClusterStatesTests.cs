using System.Reflection;
using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class ClusterStatesTests
{
    /// <summary>A cluster keeps its state in its image, in configurations, and in the records of its coordinators.</summary>
    [Fact]
    public void Every_place_of_state_has_one_row_that_says_whether_it_follows()
    {
        var records = typeof(OffsetCommitValue)
            .Assembly.GetTypes()
            .Where(type => type.Namespace == typeof(OffsetCommitValue).Namespace && !type.IsNested)
            .Where(type => type.Name.EndsWith("Value", StringComparison.Ordinal));
        string[] places =
        [
            .. StoredIn(typeof(ClusterImage)).Select(name => $"Image.{name}"),
            .. StoredIn(typeof(TopicImage)).Select(name => $"Topic.{name}"),
            .. Enum.GetNames<ConfigResourceType>().Except(["Unknown"]).Select(name => $"Configs.{name}"),
            .. records.Select(type => $"Record.{type.Name}"),
        ];
        var rows = ClusterStates.All.SelectMany(state => state.Places).ToList();

        Assert.Equal("", string.Join(' ', places.Except(rows)));
        Assert.Equal(places.Order(), rows.Order());

        static IEnumerable<string> StoredIn(Type type) =>
            type.GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(property => property.CanWrite)
                .Select(property => property.Name);
    }

    [Fact]
    public async Task The_plan_the_status_and_the_promotion_name_what_stays_behind_also_without_the_source()
    {
        await using var both = await TwoBrokers.StartAsync();
        await both.Source.CreateAsync("orders", 1);
        var plan = await both.Copy.Api.AskAsync<MirrorPlan>(
            "POST mirrors",
            new CreateMirror("old", both.Login, Quotas: true, Schemas: false)
        );
        await both.Source.StopAsync();

        var status = await both.Copy.Api.GetAsync<MirrorStatus>("mirrors/old");
        var promotion = await both.Copy.Api.AskAsync<MirrorPromotion>(
            "POST mirrors/old/promotion",
            new PromoteMirror(Force: true)
        );

        var kinds = plan.StaysBehind!.ToDictionary(state => state.Reason, state => state.Summary);
        Assert.Contains("cannot be decoded", kinds["schemas"]);
        Assert.Superset(new HashSet<string> { "users", "access_rules", "producers" }, kinds.Keys.ToHashSet());
        Assert.Empty(kinds.Keys.Intersect(["quotas", "group_offsets", "topics"]));
        Assert.Equal(plan.StaysBehind, status.StaysBehind);
        Assert.Equal(plan.StaysBehind, promotion.StaysBehind);
    }
}
