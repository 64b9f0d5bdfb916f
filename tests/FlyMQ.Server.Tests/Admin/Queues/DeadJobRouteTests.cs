using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Composition;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Queues;

/// <summary>Dead jobs of groups that have no key.</summary>
[Collection(nameof(SharedBroker))]
public sealed class DeadJobRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;

    [Fact]
    public async Task Dead_jobs_are_listed_counted_redriven_and_discarded()
    {
        await using var queue = await NewAsync("d.all");
        await queue.ProduceAsync(0, ("a", 0), ("b", 0), ("c", 0), ("d", 0));
        await RejectAsync(queue, 3);
        for (var delivery = 0; delivery < 5; delivery++)
        {
            Assert.True(await (await queue.TakeAsync()).ReleaseAsync());
        }

        Assert.Equal(
            ["0@0 rejected#1", "0@1 rejected#1", "0@2 rejected#1", "0@3 delivery_limit#5"],
            await ListAsync(_api, "d.all")
        );
        Assert.Equal(["0@3 delivery_limit#5"], await ListAsync(_api, "d.all", "reason=delivery_limit"));
        Assert.Equal(4, (await _api.GetAsync<QueueInfo>("groups/d.all/queue")).Records.Dead);
        Assert.Equal("The group has 4 dead jobs.", (await queue.FindingAsync("dead_jobs")).Summary);
        Assert.Equal(4, (await RiskAsync("d.all")).Dead);

        Assert.Equal(new(true, 4, 0, 0), await ChangeAsync("d.all", "discard?dry_run=true", new()));
        Assert.Equal(
            new(false, 0, 0, 0),
            await ChangeAsync("d.all", "redrive", new(DateTimeOffset.UtcNow.AddMinutes(1)))
        );
        Assert.Equal(
            new(false, 1, 0, 2),
            await ChangeAsync(
                "d.all",
                "redrive",
                new(Jobs: [new("d.all", 0, 1), new("d.all", 0, 9), new("none", 0, 1)])
            )
        );
        await AcceptAsync(queue, "b");
        Assert.Equal(new(false, 1, 0, 0), await ChangeAsync("d.all", "discard", new(Reason: "delivery_limit")));
        Assert.Equal(
            2,
            (await _api.AskAsync<RedriveResult>("POST groups/d.all/redrive", new RedriveLetters())).Redriven
        );
        await AcceptAsync(queue, "a", "c");
        Assert.Empty(await ListAsync(_api, "d.all"));
        await _api.RefusesAsync(
            "POST groups/d.all/dead/redrive",
            new ChooseDeadJobs(Topic: "d.al"),
            400,
            "reads no such topic"
        );
        Assert.StartsWith(
            "group.discard admin Group:d.all",
            Assert.Single(await _api.EventsAsync("type=group.discard&resource=Group:d.all")),
            StringComparison.Ordinal
        );
        await _api.RefusesAsync(
            "POST groups/d.all/dead/redrive",
            new ChooseDeadJobs(Reason: "boredom"),
            400,
            "reason is one of rejected"
        );
    }

    [Fact]
    public async Task Jobs_that_retention_takes_are_dead_also_without_a_worker_and_the_metrics_see_it_coming()
    {
        await using var queue = await NewAsync("d.purged");
        await queue.ProduceAsync(0, ("bad", 0), ("later", 1800), ("good", 0));
        await RejectAsync(queue, 1);
        await AcceptAsync(queue, "good");
        await queue.LeaveAsync();
        var risk = await RiskAsync("d.purged");
        Assert.InRange(risk.HeadroomSeconds!.Value / 86_400, 6, 15);
        await queue.ProduceAsync(0, ("unread", 0), ("unread", 0), ("kept", 0));

        await _api.AskAsync<PurgeResult>("POST topics/d.purged/purge", new PurgeTopic(BeforeOffset: 5));

        Assert.Equal(
            ["0@0 rejected gone", "0@1 deleted gone", "0@3+1 deleted gone"],
            await ListAsync(_api, "d.purged")
        );
        Assert.Equal(new(false, 0, 4, 0), await ChangeAsync("d.purged", "redrive", new()));
        Assert.Equal(4, (await RiskAsync("d.purged")).Dead);
        Assert.Equal(new(false, 2, 0, 0), await ChangeAsync("d.purged", "discard", new(Jobs: [new("d.purged", 0, 3)])));
        await AcceptAsync(queue, "kept");
    }

    [Fact]
    public async Task Whoever_changes_dead_jobs_needs_to_read_their_topic()
    {
        await using var queue = await NewAsync("d.rights");
        await queue.ProduceAsync(0, ("a", 0));
        await RejectAsync(queue, 1);
        await _api.ChangeAsync("PUT users/dagmar", new SetPassword(Api.Password));
        using var dagmar = new Api(shared.Broker.AdminPort, "dagmar");
        Task AllowAsync(string type, string operation) =>
            _api.AskAsync<AclChange>("POST acls", new CreateAcls([new("User:dagmar", type, "d.rights", operation)]));

        await AllowAsync("Group", "Read");
        await dagmar.RefusesAsync("GET groups/d.rights/dead", null, 403, "may not describe");
        await AllowAsync("Topic", "Describe");
        await dagmar.RefusesAsync("POST groups/d.rights/dead/discard", new ChooseDeadJobs(), 403, "Read");

        Assert.Equal(["0@0 rejected#1"], await ListAsync(dagmar, "d.rights"));
    }

    /// <summary>Pages through the list, and writes <c>0@2 rejected#1</c> for a job, or <c>0@2+1 deleted gone</c> for two without records.</summary>
    internal static async Task<List<string>> ListAsync(Api api, string group, string query = "")
    {
        List<string> jobs = [];
        for (var cursor = ""; cursor is not null; )
        {
            var page = await api.GetAsync<Page<DeadJob>>($"groups/{group}/dead?limit=2&{query}&cursor={cursor}");
            jobs.AddRange(
                from job in page.Items
                let more = job.Count > 1 ? $"+{job.Count - 1}" : ""
                select $"{job.Partition}@{job.Offset}{more} {job.Reason}{(job.HasRecord ? $"#{job.Deliveries}" : " gone")}"
            );
            cursor = page.Next;
        }

        return jobs;
    }

    internal static async Task RejectAsync(QueueScene queue, int jobs)
    {
        for (var i = 0; i < jobs; i++)
        {
            Assert.True(await (await queue.TakeAsync()).RejectAsync());
        }
    }

    /// <summary>The next jobs have these keys, in any order.</summary>
    internal static async Task AcceptAsync(QueueScene queue, params string[] keys)
    {
        List<string> got = [];
        while (got.Count < keys.Length)
        {
            var job = await queue.TakeAsync();
            got.Add(job.KeyText!);
            Assert.True(await job.AcceptAsync());
        }

        Assert.Equal(keys, got.Order(StringComparer.Ordinal));
    }

    private async Task<QueueRisk> RiskAsync(string group)
    {
        var broker = ((BrokerHost)shared.Broker).Kafka;
        QueueRisk? risk = null;

        // A look-up in a file may take longer than one look waits. This broker counts its groups together.
        await Until.TrueAsync(
            async () =>
            {
                var own = (await broker.GroupsAsync(default)).Single(one => one.GroupId == group) with
                {
                    Counters = new(),
                };
                risk = Assert.Single(
                    await broker
                        .FeatureMetrics.OfType<ShareGroupsSection>()
                        .Single()
                        .Risks.TakeAsync(
                            [own],
                            ((BrokerHost)shared.Broker).Features.Sharing.Parts.Metadata.Image,
                            default
                        )
                );
                return risk.HeadroomSeconds is not null;
            },
            "the time until retention"
        );
        return risk!;
    }

    private Task<DeadJobsResult> ChangeAsync(string group, string verb, ChooseDeadJobs body) =>
        _api.AskAsync<DeadJobsResult>($"POST groups/{group}/dead/{verb}", body);

    private async Task<QueueScene> NewAsync(string name)
    {
        await shared.CreateAsync(name, 1);
        return new QueueScene(_api, shared.Broker.Listeners[0].Advertised.Port, name);
    }
}
