using System.Globalization;
using System.Net;
using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>Sources that are old, silent or split.</summary>
[Trait("long", "mirrors")]
public sealed class OddSourceTests : IAsyncLifetime
{
    private TwoBrokers _both = null!;
    private OldKafkaProxy _proxy = null!;

    private CreateMirror Body => new("old", _both.Login with { Bootstrap = _proxy.Address }, Acls: true, Quotas: true);

    public async ValueTask InitializeAsync()
    {
        _both = await TwoBrokers.StartAsync();
        _proxy = new OldKafkaProxy(_both.Source.GuardedPort);
        await _both.Source.StopAsync();
        await _both.Source.StartAsync(("advertised_listeners", $"guarded={_proxy.Address}"));
        await _both.Source.CreateAsync("orders", 1);
        await _both.Source.ProduceAsync("orders", 0, "a", "b", "c");
    }

    public async ValueTask DisposeAsync()
    {
        await _both.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    [Fact]
    public async Task The_reading_requests_of_Kafka_2_8_are_enough()
    {
        await _both.Source.Kafka.CommitAsync("billing", "orders", 1);
        await _both.Source.Kafka.CommitAsync("shipping", "orders", 2);

        var plan = await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors", Body);
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Empty(plan.Problems);
        Assert.Equal((await _both.Source.Api.GetAsync<TopicInfo>("topics/orders")).Bytes, plan.Bytes);
        Assert.Equal(["0=a", "1=b", "2=c"], _both.Copy.Read("orders", 0, 3));
        Assert.Equal([1], await _both.Copy.Kafka.CommittedAsync("billing"));
        Assert.Equal([2], await _both.Copy.Kafka.CommittedAsync("shipping"));
        Assert.Empty(_proxy.Unexpected);
    }

    [Theory]
    [InlineData("Metadata=7", "whether the mirror's user may read")]
    [InlineData("Fetch=11", "gets a warning")]
    [InlineData("Metadata=7 Fetch=11 ListOffsets=4 ListGroups=2 DescribeLogDirs=1", "created again")]
    [InlineData(
        "ApiVersions=1 Metadata=4 Fetch=5 ListOffsets=1 OffsetFetch=2 ListGroups=0 DescribeConfigs=1 DescribeAcls=1 SaslAuthenticate=0",
        "change of its leader"
    )]
    public async Task Older_versions_are_copied_and_the_plan_says_what_they_cannot_prove(string versions, string note)
    {
        Offer(versions);
        await _both.Source.Kafka.CommitAsync("billing", "orders", 1);

        var plan = await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors", Body);
        Assert.Empty(plan.Problems);
        Assert.Contains(plan.Notes, n =>
            n.Reason == "old_source" && n.Summary.Contains(note, StringComparison.Ordinal)
        );
        await _both.CopiedAsync(3);
        await _both.Source.ProduceAsync("orders", 0, "d");
        await _both.CopiedAsync(4);
        // A new cursor proves the log by its last batch.
        await _both.Copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Paused: true));
        await _both.Source.ProduceAsync("orders", 0, "e");
        await _both.Copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Paused: false));
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Equal(["0=a", "1=b", "2=c", "3=d", "4=e"], _both.Copy.Read("orders", 0, 5));
        Assert.Equal([1], await _both.Copy.Kafka.CommittedAsync("billing"));
        Assert.Empty(_proxy.Unexpected);
    }

    [Theory]
    [InlineData("Fetch=4", "Fetch up to version 4, and version 5 is needed")]
    [InlineData("ListOffsets=0", "ListOffsets up to version 0")]
    [InlineData("OffsetFetch=1", "OffsetFetch up to version 1")]
    [InlineData("DescribeAcls=0", "DescribeAcls up to version 0")]
    [InlineData("DescribeConfigs=0", "DescribeConfigs up to version 0")]
    [InlineData("Metadata=3", "Metadata up to version 3")]
    public async Task The_dry_run_names_a_version_that_is_too_old(string versions, string reason)
    {
        Offer(versions);
        await _both.Source.Kafka.CommitAsync("billing", "orders", 1);

        if (versions is "Metadata=3" or "DescribeConfigs=0")
        {
            await _both.Copy.Api.RefusesAsync("POST mirrors?dry_run=true", Body, 400, reason);
            return;
        }

        var plan = await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", Body);
        Assert.Contains(reason, Assert.Single(plan.Problems).Summary, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_topics_of_a_source_that_is_gone_are_failing_and_their_lag_is_unknown()
    {
        await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors", Body);
        await _both.CopiedAsync(3);

        await _both.Source.StopAsync();

        var status = await _both.UntilAsync(s => s.Problems.Any(problem => problem.Reason == "fetch_failed"));
        Assert.Equal(
            ("failing", null, null),
            (status.Topics[0].State, status.Topics[0].LagRecords, status.Mirror.LagRecords)
        );
    }

    [Fact]
    public async Task A_promotion_believes_neither_a_deposed_leader_nor_a_high_watermark_that_hangs()
    {
        await using var other = new OldKafkaProxy(_both.Source.GuardedPort);
        await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors", Body with { Acls = false, Quotas = false });
        await _both.CopiedAsync(3);

        _proxy.Uncommitted = 2;
        await WaitsAsync("is copied up to offset 3, and the source ends at 5");

        _proxy.Uncommitted = 0;
        var port = IPEndPoint.Parse(other.Address).Port;
        _proxy.OnMetadata = answer =>
            answer.Brokers.Add(
                new()
                {
                    NodeId = 77,
                    Host = "127.0.0.1",
                    Port = port,
                }
            );
        other.OnMetadata = answer =>
        {
            _proxy.OnMetadata(answer);
            answer
                .Topics.Find(topic => topic.Name == "orders")
                ?.Partitions.ForEach(partition => partition.LeaderEpoch++);
        };
        await WaitsAsync("do not agree on who leads");

        other.OnMetadata = _proxy.OnMetadata;
        await _both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Task WaitsAsync(string reason) =>
            Until.TrueAsync(
                async () =>
                {
                    var answer = await _both.Copy.Api.AskAsync<MirrorPromotion>(
                        "POST mirrors/old/promotion",
                        new PromoteMirror(QuietSeconds: 0)
                    );
                    Assert.False(answer.Done);
                    return answer.WaitingFor.Any(finding => finding.Summary.Contains(reason, StringComparison.Ordinal));
                },
                reason
            );
    }

    [Fact]
    public async Task A_silent_source_is_reported_and_holds_nothing_else_up()
    {
        var copy = _both.Copy;
        await copy.Api.AskAsync<MirrorPlan>("POST mirrors", Body with { Acls = false });
        await _both.CopiedAsync(3);

        _proxy.FallSilent();
        var planned = copy.Api.RefusesAsync("POST mirrors", Body with { Name = "second" }, 503, "has not answered");
        await copy.CreateAsync("local", 1);
        await copy.ProduceAsync("local", 0, "x");
        Assert.Equal(["0=x"], copy.Read("local", 0, 1));
        await _both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_unreachable"));
        await planned;

        await _both.PromoteAsync(new PromoteMirror(Force: true));
        await copy.ProduceAsync("orders", 0, "d");
        Assert.Equal(["0=a", "1=b", "2=c", "3=d"], copy.Read("orders", 0, 4));
    }

    /// <param name="versions">For example <c>Fetch=11 Metadata=7</c>.</param>
    private void Offer(string versions)
    {
        foreach (var pair in versions.Split(' ').Select(one => one.Split('=')))
        {
            _proxy.Newest[Enum.Parse<ApiKey>(pair[0])] = short.Parse(pair[1], CultureInfo.InvariantCulture);
        }
    }
}
