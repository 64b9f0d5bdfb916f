using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>The routes of mirrors name only what their caller may describe.</summary>
[Trait("long", "mirrors")]
public sealed class MirrorVisibilityTests
{
    [Fact]
    public async Task No_answer_names_a_topic_group_or_quota_that_its_caller_may_not_describe()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        foreach (var topic in new[] { "open", "secret.copied", "secret.deleted", "secret.gone" })
        {
            await source.CreateAsync(topic, 1);
        }

        await source.ProduceAsync("open", 0, "a", "b");
        await source.Kafka.CommitAsync("open.group", "open", 1);
        await source.Kafka.CommitAsync("secret.group", "open", 1);
        await source.SetQuotaAsync("secret.user", 1);
        await copy.CreateAsync("secret.own", 1);
        await copy.MirrorAsync(source);
        await both.CommittedAsync("open.group", 1);
        await both.CommittedAsync("secret.group", 1);
        await copy.Kafka.CommitAsync("open.group", "open", 2);
        await copy.Kafka.CommitAsync("secret.group", "open", 2);
        await copy.SetQuotaAsync("secret.user", 2);
        await copy.Api.ChangeAsync("DELETE topics/secret.deleted");
        await source.Api.ChangeAsync("DELETE topics/secret.gone");
        await copy.Api.ChangeAsync("PUT users/low", new SetPassword(Api.Password));
        await copy.AllowAsync(
            new("User:low", "Cluster", "kafka-cluster", "Alter"),
            new("User:low", "Topic", "*", "Describe"),
            new("User:low", "Topic", "secret.", "Describe", "Prefixed") { Permission = "Deny" },
            new("User:low", "Group", "open.group", "Describe")
        );
        string[] reasons = ["source_topic_missing", "group_ahead", "group_ahead", "quota_differs", "acls_narrowed"];
        await both.UntilAsync(s =>
            s.Problems.Concat(s.Notes).Count(f => reasons.Contains(f.Reason) && f.Summary.Contains("secret")) == 4
        );
        using var low = new Api(copy.Broker.AdminPort, "low");

        var status = await low.GetAsync<MirrorStatus>("mirrors/old");
        var plan = await low.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", new CreateMirror("new", both.Login));
        var forced = await low.AskAsync<MirrorPromotion>(
            "POST mirrors/old/promotion?dry_run=true",
            new PromoteMirror(Force: true)
        );
        ApiProblem[] refusals =
        [
            await low.AskAsync<ApiProblem>("POST mirrors/old/promotion", new PromoteMirror(QuietSeconds: 0)),
            await low.AskAsync<ApiProblem>("POST mirrors", new CreateMirror("new", both.Login, ".*copied")),
            await low.AskAsync<ApiProblem>("DELETE mirrors/old"),
        ];

        Assert.Equal(["open"], status.Topics.Select(topic => topic.Name));
        Assert.Equal(["open.group"], status.Groups);
        Assert.Equal(("failing", 3), (status.Mirror.State, status.Mirror.MirroredTopics));
        Assert.Contains(status.Problems, problem => problem.Reason == "source_topic_missing");
        Assert.Contains(status.Notes, note => note.Summary.Contains("open.group", StringComparison.Ordinal));
        Assert.Equal(["open"], forced.Topics);
        Assert.All<object>([status, plan, forced, .. refusals], answer =>
            Assert.DoesNotContain(
                "secret.",
                System.Text.Json.JsonSerializer.Serialize(answer, AdminBodies.Of(answer.GetType())!)
            )
        );
    }
}
