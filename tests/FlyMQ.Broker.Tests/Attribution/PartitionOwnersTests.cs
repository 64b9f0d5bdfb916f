using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Attribution;

public sealed class PartitionOwnersTests
{
    private readonly PartitionOwners _owners = new();
    private readonly FetchingClient _client = new();

    [Fact]
    public void Member_that_names_a_partition_a_million_times_owns_it_once()
    {
        _owners.Set("g", "g", Enumerable.Repeat(Of("orders", 0, "client", "/h"), 1_000_000));
        Assert.Equal("g", _owners.Of("orders", 0, "client", "/h", _client).Group);
    }

    [Fact]
    public void A_fetch_belongs_to_the_one_group_whose_member_has_its_client_id_and_host_and_the_partition()
    {
        _owners.Set("g", "g", [Of("orders", 0, "client", "/10.0.0.1"), Of("orders", 1, "client", "/10.0.0.2")]);
        Assert.Equal("g", _owners.Of("orders", 0, "client", "/10.0.0.1", _client).Group);
        Assert.Equal("g", _owners.Of("orders", 1, "client", "/10.0.0.2", _client).Group);
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.OtherClient), _owners.Of("orders", 1, "client", "/10.0.0.1", _client));
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.OtherClient), _owners.Of("orders", 0, "another", "/10.0.0.1", _client));
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.NoGroup), _owners.Of("payments", 0, "client", "/10.0.0.1", _client));
    }

    [Fact]
    public void Each_of_hundreds_of_groups_on_one_partition_is_found_by_its_client_while_others_come_and_go()
    {
        var groups = Enumerable.Range(0, 900).Select(i => $"{i}").ToList();
        foreach (var group in groups)
        {
            _owners.Set(group, group, [Of("orders", 0, $"first of {group}", "/h"), .. group[^1] == '0' ? (AssignedPartition[])[Of("orders", 0, $"second of {group}", "/h")] : []]);
        }

        groups.Where(group => group[^1] == '7').ToList().ForEach(_owners.Remove);
        Assert.All(groups, group => Assert.Equal(group[^1] == '7' ? null : group, _owners.Of("orders", 0, $"first of {group}", "/h", _client).Group));
        Assert.All(groups, group => Assert.Equal(group[^1] == '0' ? group : null, _owners.Of("orders", 0, $"second of {group}", "/h", _client).Group));
    }

    /// <summary>A fetch compared its client with all of them, for each of its partitions.</summary>
    [Fact]
    public void A_crowd_of_groups_with_one_client_id_is_not_looked_through_and_each_knows_where_it_began()
    {
        var id = new TopicIdPartition(Guid.NewGuid(), 0);
        for (var i = 0; i < 100; i++)
        {
            _owners.Set($"{i}", "label", [Of("orders", 0, "client", "/h")]);
            _owners.Fetches("orders", id, "client", "/h", new FetchingClient(), new Offset(i));
        }

        Assert.Equal(FetchOwner.Nobody(UnattributedReason.SeveralGroups), _owners.Of("orders", 0, "client", "/h", _client));
        Assert.All(Enumerable.Range(0, 100), i => Assert.Equal(new Offset(i), _owners.Starts.Of($"{i}", id)));
    }

    [Fact]
    public void Fetch_that_could_be_of_two_groups_is_counted_for_none()
    {
        _owners.Set("g", "g", [Of("orders", 0, "client", "/h")]);
        _owners.Set("h", "h", [Of("orders", 0, "client", "/h")]);
        _owners.Set("i", "i", [Of("orders", 0, "another", "/h")]);
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.SeveralGroups), _owners.Of("orders", 0, "client", "/h", _client));
        Assert.Equal("i", _owners.Of("orders", 0, "another", "/h", _client).Group);
        _owners.Remove("h");
        Assert.Equal("g", _owners.Of("orders", 0, "client", "/h", _client).Group);
    }

    [Fact]
    public void The_first_fetch_of_a_member_says_where_its_group_begins()
    {
        var id = new TopicIdPartition(Guid.NewGuid(), 0);
        void Fetch(string client, long offset) => _owners.Fetches("orders", id, client, "/h", _client, new Offset(offset));
        _owners.Set("g", "g", [Of("orders", 0, "client", "/h")]);
        Fetch("another", 3);
        Assert.Null(_owners.Starts.Of("g", id));
        Fetch("client", 5);
        // It reads on, and has committed nothing.
        Fetch("client", 9);
        Assert.Equal(new Offset(5), _owners.Starts.Of("g", id));
        // The members have left. The next ones begin anew.
        _owners.Set("g", "g", []);
        Fetch("client", 11);
        Assert.Equal(new Offset(5), _owners.Starts.Of("g", id));
        _owners.Set("g", "g", [Of("orders", 0, "client", "/h")]);
        Fetch("client", 20);
        Assert.Equal(new Offset(20), _owners.Starts.Of("g", id));
        _owners.Remove("g");
        Assert.Null(_owners.Starts.Of("g", id));
    }

    [Fact]
    public void Partition_that_was_taken_from_a_group_is_no_longer_its_own()
    {
        _owners.Set("g", "g", [Of("orders", 0, "client", "/h"), Of("orders", 1, "client", "/h")]);
        _owners.Set("g", "g", [Of("orders", 1, "client", "/h")]);
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.NoGroup), _owners.Of("orders", 0, "client", "/h", _client));
        Assert.Equal("g", _owners.Of("orders", 1, "client", "/h", _client).Group);
    }

    [Fact]
    public void A_client_without_an_id_matches_a_member_with_an_empty_one()
    {
        _owners.Set("g", "g", [Of("orders", 0, "", "/h")]);
        Assert.Equal("g", _owners.Of("orders", 0, null, "/h", _client).Group);
    }

    [Fact]
    public void Client_with_a_long_id_matches_the_member_that_has_its_beginning()
    {
        var beginning = new string('c', AssignedPartition.MaxClientIdLength);
        _owners.Set("g", "g", [Of("orders", 0, beginning, "/h")]);
        Assert.Equal("g", _owners.Of("orders", 0, beginning + "1", "/h", _client).Group);
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.OtherClient), _owners.Of("orders", 0, beginning[1..], "/h", _client));
    }

    /// <summary>A group may have ten thousand partitions, and all shards share the lock.</summary>
    [Fact]
    public void Other_groups_can_change_while_the_partitions_of_one_are_looked_through()
    {
        var hasChanged = false;
        _owners.Set("g", "g", LookThrough());
        Assert.True(hasChanged);
        Assert.Equal(["g", "h"], new[] { "g", "h" }.Select(client => _owners.Of("orders", 0, client, "/h", _client).Group));

        IEnumerable<AssignedPartition> LookThrough()
        {
            yield return Of("orders", 0, "g", "/h");
            hasChanged = Task.Run(() => _owners.Set("h", "h", [Of("orders", 0, "h", "/h")])).Wait(TimeSpan.FromSeconds(10));
        }
    }

    [Fact]
    public void Groups_that_are_counted_together_need_not_be_told_apart()
    {
        _owners.Set("g", "<other>", [Of("orders", 0, "client", "/h")]);
        _owners.Set("h", "<other>", [Of("orders", 0, "client", "/h")]);
        Assert.Equal("<other>", _owners.Of("orders", 0, "client", "/h", _client).Group);
        _owners.Remove("g");
        Assert.Equal("<other>", _owners.Of("orders", 0, "client", "/h", _client).Group);
    }

    [Fact]
    public void Group_joins_any_number_of_others_on_a_partition_at_the_same_cost()
    {
        const int groups = 5000;
        for (var i = 0; i < groups; i++)
        {
            _owners.Set($"{i}", $"{i}", [Of("orders", 0, $"client {i}", "/h")]);
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        _owners.Set("late", "late", [Of("orders", 0, "late", "/h")]);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.SeveralGroups), _owners.Of("orders", 0, "late", "/h", _client));

        // They are told apart again when most have left.
        for (var i = 1; i < groups; i++)
        {
            _owners.Remove($"{i}");
        }

        _owners.Set("late", "late", [Of("orders", 0, "late", "/h")]);
        Assert.Equal(("0", "late"), (_owners.Of("orders", 0, "client 0", "/h", _client).Group, _owners.Of("orders", 0, "late", "/h", _client).Group));
        _owners.Remove("0");
        _owners.Remove("late");
        Assert.Equal(FetchOwner.Nobody(UnattributedReason.NoGroup), _owners.Of("orders", 0, "late", "/h", _client));
    }

    [Fact]
    public void Looking_up_allocates_nothing()
    {
        _owners.Set("g", "g", [Of("orders", 0, "client", "/h")]);
        _owners.Of("orders", 0, "client", "/h", _client);
        Assert.Equal(0, Allocations.Of(() =>
        {
            _owners.Of("orders", 0, "client", "/h", _client);
            _owners.Of("orders", 1, "client", "/h", _client);
        }));
    }

    private static AssignedPartition Of(string topic, int partition, string clientId, string host) => new(topic, partition, clientId, host);
}
