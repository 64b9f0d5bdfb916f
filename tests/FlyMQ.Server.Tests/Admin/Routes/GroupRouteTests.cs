using FlyMQ.Admin.Contracts;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class GroupRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task Groups_are_listed_by_lag_and_their_history_and_the_traffic_are_kept()
    {
        await FillAsync("lagged");
        await _kafka.CommitAsync("lag-few", "lagged", 0, 5);
        await _kafka.CommitAsync("lag-many", "lagged", 1, 1);
        await _kafka.CommitAsync("lag-none", "lagged", 5, 5);

        var groups = await _api.ListAsync<GroupInfo>("groups?topic=lagged&sort=lag");
        Assert.Equal([("lag-many", 8), ("lag-few", 5), ("lag-none", 0)], groups.Select(g => (g.Id, g.Lag.Records)));
        Assert.Equal(new LagInfo(0, 0, 0, 0), groups[2].Lag);
        Assert.InRange(groups[1].Lag.Seconds!.Value, 3600, 7200);
        var oldest = await _api.GetAsync<Page<GroupInfo>>("groups?q=lag-&sort=lag_seconds&limit=1");
        var others = await _api.ListAsync<GroupInfo>($"groups?q=lag-&sort=lag_seconds&cursor={oldest.Next}");
        Assert.Equal(["lag-few", "lag-many", "lag-none"], oldest.Items.Concat(others).Select(g => g.Id));
        Assert.Equal(
            [(0, 5, 5), (5, 5, 0)],
            (await _api.ListAsync<GroupOffset>("groups/lag-few/offsets")).Select(o =>
                (o.Committed, o.EndOffset, o.Lag!.Records)
            )
        );

        await _api.UntilAsync<LagHistory>("groups/lag-many/history", h =>
            h.History is [.., { Records: 8, Seconds: >= 3590 }]
        );
        var overview = await _api.UntilAsync<Overview>("overview", o =>
            o.History.Any(p => p is { RecordsIn: > 0, BytesIn: > 0, Produce.P50Ms: > 0 })
        );
        var later = await _api.GetAsync<Overview>(
            $"overview?since={TimeAt(overview.History[^1].Time.ToUnixTimeMilliseconds())}"
        );
        Assert.DoesNotContain(later.History, p => p.Time <= overview.History[^1].Time);
    }

    [Fact]
    public async Task A_reset_does_what_its_dry_run_has_shown_and_is_in_the_audit_trail()
    {
        await FillAsync("rewound");
        await _kafka.CommitAsync("rewinder", "rewound", 4, 1);
        (ResetOffsets Reset, long[] Offsets)[] resets =
        [
            (new("shift", Shift: -2), [2, 0]),
            (new("latest", [new("rewound", [1])]), [2, 5]),
            (new("time", Time: DateTimeOffset.FromUnixTimeMilliseconds(Epoch + 5000)), [3, 2]),
            (new("offset", Offset: 99), [5, 5]),
            (new("earliest"), [0, 0]),
        ];
        foreach (var (reset, offsets) in resets)
        {
            var before = await _kafka.CommittedAsync("rewinder");
            var plan = await _api.AskAsync<ResetResult>("POST groups/rewinder/reset?dry_run=true", reset);
            Assert.Equal(before, await _kafka.CommittedAsync("rewinder"));
            Assert.All(plan.Partitions, p =>
                Assert.Equal((before[p.Partition], offsets[p.Partition]), (p.OldOffset, p.NewOffset))
            );
            Assert.Equal(
                plan.Partitions,
                (await _api.AskAsync<ResetResult>("POST groups/rewinder/reset", reset)).Partitions
            );
            Assert.Equal(offsets, await _kafka.CommittedAsync("rewinder"));
        }

        Assert.Equal(
            resets.Select(_ => "group.reset admin Group:rewinder admin"),
            await _api.EventsAsync("type=group&resource=rewinder")
        );
        await _api.RefusesAsync(
            "POST groups/rewinder/reset",
            new ResetOffsets("offset"),
            400,
            "need the field of their name"
        );
        await _api.RefusesAsync("POST groups/nobody/reset", new ResetOffsets("latest"), 404, "GROUP_ID_NOT_FOUND");
    }

    [Fact]
    public async Task A_group_with_members_shows_them_and_is_neither_reset_nor_deleted()
    {
        await FillAsync("shared");
        using var consumer = _kafka.Consumer("busy");
        consumer.Subscribe("shared");
        consumer.Commit(consumer.Consume(Kafka.Patience));

        var detail = await _api.GetAsync<GroupDetail>("groups/busy");
        var member = Assert.Single(detail.Members);
        Assert.Equal(
            ("Stable", consumer.MemberId, "reader-of-busy", "shared"),
            (detail.Group.State, member.Id, member.ClientId, member.Assignment[0].Topic)
        );
        Assert.Equal(
            [member.Id, member.Id],
            (await _api.ListAsync<GroupOffset>("groups/busy/offsets")).Select(o => o.Member)
        );
        Assert.Equal(1, Assert.Single(await _api.ListAsync<GroupInfo>("groups?state=stable&q=busy")).Members);
        Assert.Contains(await _api.ListAsync<ClientConnectionInfo>("clients?q=reader-of-busy"), c =>
            c is { User: "ANONYMOUS", Listener: "clients" }
        );
        await _api.RefusesAsync(
            "POST groups/busy/reset?dry_run=true",
            new ResetOffsets("latest"),
            409,
            "Stop its consumers first."
        );
        await _api.RefusesAsync("DELETE groups/busy", null, 409, "NON_EMPTY_GROUP");
        consumer.Close();
    }

    [Fact]
    public async Task Any_name_can_be_addressed()
    {
        await FillAsync("named");
        string[] names = ["a/b", "a%2Fb", "..", ".", "~x", "ä ?#+<b>"];
        foreach (var name in names)
        {
            await _kafka.CommitAsync(name, "named", 1);
        }

        foreach (var name in names.Where(n => n[0] is not ('.' or '~')))
        {
            Assert.Equal(name, (await _api.GetAsync<GroupDetail>($"groups/{Uri.EscapeDataString(name)}")).Group.Id);
        }

        foreach (var name in names)
        {
            await _api.ChangeAsync($"DELETE groups/{AdminPaths.Segment(name)}?dry_run=true");
            Assert.Equal([1], await _kafka.CommittedAsync(name));
            await _api.ChangeAsync($"DELETE groups/{AdminPaths.Segment(name)}");
            Assert.Empty(await _kafka.CommittedAsync(name));
        }
    }

    /// <summary>Ten records, a second apart, by turns in two partitions.</summary>
    private async Task FillAsync(string topic)
    {
        await shared.CreateAsync(topic, 2);
        await _kafka.ProduceAsync(
            topic,
            Enumerable.Range(0, 10).Select(i => (i % 2, Epoch + (1000 * i), (string?)null, $"{i}")),
            new() { BatchNumMessages = 1, EnableIdempotence = true }
        );
    }
}
