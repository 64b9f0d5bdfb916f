using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Attribution;

/// <summary>Groups on one host whose consumers have the same client id, as all of librdkafka's have by default.</summary>
public sealed class SameClientIdTests
{
    private static readonly Guid TopicId = Guid.NewGuid();
    private static readonly FetchOwner Open = FetchOwner.Nobody(UnattributedReason.SeveralGroups), Billing = FetchOwner.To("billing"), Shipping = FetchOwner.To("shipping");
    private readonly PartitionOwners _owners = new();
    private readonly FetchingClient _first = new(), _second = new();

    [Fact]
    public void Groups_that_begin_one_after_the_other_are_told_apart_also_after_a_rebalance_and_a_new_connection()
    {
        Assign("billing", 0);
        Assert.Equal(Billing, Fetch(_first, 0, offset: 3));
        Assign("shipping", 0);
        Assert.Equal([Shipping, Billing], [Fetch(_second, 0, offset: 50), Fetch(_first, 0)]);
        Assert.Equal((new Offset(3), new Offset(50)), (StartOf("billing"), StartOf("shipping")));
        Assign("billing", 0);
        Assert.Equal([Shipping, Billing], [Fetch(_second, 0), Fetch(_first, 0)]);
        _first.Leave();
        Assert.Equal([Billing, Shipping], [Fetch(new FetchingClient(), 0), Fetch(_second, 0)]);
    }

    [Fact]
    public void A_partition_that_only_one_group_reads_tells_them_apart()
    {
        Assign("billing", 0, 1);
        Assign("shipping", 0);
        Assert.Equal([Open, Open], [Fetch(_first, 0), Fetch(_second, 0)]);
        Assert.Equal([Billing, Billing, Shipping], [Fetch(_first, 1), Fetch(_first, 0), Fetch(_second, 0)]);
    }

    [Fact]
    public void A_third_reader_is_counted_for_no_group_and_disturbs_nobody()
    {
        Assign("billing", 0);
        Fetch(_first, 0);
        Assign("shipping", 0);
        Assert.Equal([Shipping, Open, Billing, Shipping], [Fetch(_second, 0), Fetch(new FetchingClient(), 0), Fetch(_first, 0), Fetch(_second, 0)]);
    }

    [Fact]
    public void Two_connections_that_seemed_to_be_of_one_member_are_believed_no_more()
    {
        // After a restart one group is loaded before the other.
        Assign("billing", 0);
        Assert.Equal([Billing, Billing], [Fetch(_first, 0), Fetch(_second, 0)]);
        Assign("shipping", 0);
        Assert.Equal([Open, Open], [Fetch(_first, 0), Fetch(_second, 0)]);
    }

    [Fact]
    public void Groups_are_not_exchanged_because_of_a_connection_that_was_dead_and_still_open()
    {
        Assign("billing", 0);
        Fetch(_first, 0);
        Assign("shipping", 0);
        Fetch(_second, 0);
        Fetch(_first, 0);
        // Both connect again, and the broker notices the end of shipping's old connection late.
        var (billing, shipping) = (new FetchingClient(), new FetchingClient());
        _first.Leave();
        Fetch(shipping, 0);
        Fetch(billing, 0);
        _second.Leave();
        Assert.Equal([Open, Open], [Fetch(billing, 0), Fetch(shipping, 0)]);
    }

    [Fact]
    public void Eight_groups_are_told_apart_and_no_more()
    {
        for (var i = 1; i <= 9; i++)
        {
            Assign($"g{i}", 0);
            Assert.Equal(i <= 8 ? FetchOwner.To($"g{i}") : Open, Fetch(new FetchingClient(), 0));
        }
    }

    [Fact]
    public void A_connection_that_reads_for_two_groups_is_believed_for_neither()
    {
        Assign("billing", 0, 1);
        Assign("shipping", 0, 2);
        Assert.Equal([Billing, Shipping, Open], [Fetch(_first, 1), Fetch(_first, 2), Fetch(_first, 0)]);
    }

    private Offset? StartOf(string group) => _owners.Starts.Of(group, new TopicIdPartition(TopicId, 0));

    private void Assign(string group, params int[] partitions) => _owners.Set(group, group, partitions.Select(partition => new AssignedPartition("orders", partition, "rdkafka", "/h")));

    private FetchOwner Fetch(FetchingClient client, int partition, long offset = 0)
    {
        _owners.Fetches("orders", new TopicIdPartition(TopicId, partition), "rdkafka", "/h", client, new Offset(offset));
        return _owners.Of("orders", partition, "rdkafka", "/h", client);
    }
}
