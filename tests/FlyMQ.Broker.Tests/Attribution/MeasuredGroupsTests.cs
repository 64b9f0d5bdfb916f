using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Attribution;

/// <summary>The groups that have counters of their own.</summary>
public sealed class MeasuredGroupsTests
{
    [Fact]
    public void Groups_above_the_bound_share_one_place_and_stay_what_they_were()
    {
        var groups = new MeasuredGroups(2);
        var (a, b) = (groups.Of("a"), groups.Of("b"));
        Assert.NotSame(a, b);
        Assert.Same(groups.Other, groups.Of("c"));
        Assert.Same(a, groups.Of("a"));
        Assert.Equal(("a", "<other>", null), (groups.LabelOf("a"), groups.LabelOf("c"), groups.LabelOf("d")));

        Assert.True(groups.Forget("a"));
        Assert.False(groups.Forget("a"));
        Assert.Same(groups.Other, groups.Of("c"));
        Assert.NotSame(groups.Other, groups.Of("d"));
        Assert.False(groups.Forget("c"));
        Assert.Same(groups.Other, groups.Of("c"));
        Assert.NotSame(b, groups.Other);
    }

    [Fact]
    public void With_a_bound_of_zero_all_share_one() => Assert.Equal("<other>", LabelOf(new MeasuredGroups(0), "a"));

    [Fact]
    public void A_group_that_is_called_like_a_place_for_others_is_one_of_them()
    {
        var groups = new MeasuredGroups(10);
        Assert.Equal("<other>", LabelOf(groups, "<other>"));
        Assert.Equal("<other>", LabelOf(groups, "<unattributed>"));
        Assert.False(groups.Forget("<other>"));
    }

    [Fact]
    public void Counts_of_a_group_leave_with_it_and_shared_counts_stay()
    {
        var traffic = new TopicTraffics(new MeasuringLimits { MaxTopics = 10, MaxGroups = 1 });
        var orders = traffic.Of(Guid.NewGuid(), partitions: 1);
        var metrics = new GroupMetrics(traffic);
        foreach (var group in new[] { "own", "first", "second" })
        {
            metrics.Changed(group, []);
            metrics.Committed(group, orders.TopicId);
            orders.ConsumedBy(metrics.Measured.LabelOf(group)).Fetched(1, 10);
        }

        Assert.Equal([(orders.TopicId, 1L)], metrics.Commits.Of("own"));
        Assert.Equal([(orders.TopicId, 2L)], metrics.Commits.Of("<other>"));
        metrics.Gone("own");
        metrics.Gone("first");
        // Both groups are gone. A commit that is still under way does not bring their counters back.
        metrics.Committed("first", orders.TopicId);
        metrics.Committed("own", orders.TopicId);
        Assert.Empty(metrics.Commits.Of("own"));
        Assert.Equal([(orders.TopicId, 2L)], metrics.Commits.Of("<other>"));
        // The page shows both under the group's label, and must not have a series twice.
        Assert.Empty(orders.ByGroup);
        Assert.Equal(2, orders.OtherGroups.Records);
    }

    [Fact]
    public void Commits_and_losses_beyond_the_limit_on_pairs_are_counted_together()
    {
        var traffic = new TopicTraffics(new MeasuringLimits { MaxPairs = 1 });
        var metrics = new GroupMetrics(traffic);
        metrics.Changed("readers", []);
        Guid[] topics = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];

        foreach (var topic in topics)
        {
            traffic.Of(topic, partitions: 1);
            metrics.Committed("readers", topic);
            metrics.Losses.Count("readers", new TopicIdPartition(topic, 0), 10);
        }

        Assert.Equal([(topics[0], 1L), (Guid.Empty, 2L)], metrics.Commits.Of("readers"));
        Assert.Equal([(new TopicIdPartition(topics[0], 0), 10L), (default, 20L)], metrics.Losses.Of("readers"));
    }

    private static string? LabelOf(MeasuredGroups groups, string group)
    {
        groups.Of(group);
        return groups.LabelOf(group);
    }

    [Fact]
    public void The_label_of_a_group_is_one_string_for_all_requests()
    {
        var (groups, name) = (new MeasuredGroups(max: 1), new string('g', 300));
        groups.Of(name);

        Assert.Same(name, groups.LabelOf(new string('g', 300)));
    }
}
