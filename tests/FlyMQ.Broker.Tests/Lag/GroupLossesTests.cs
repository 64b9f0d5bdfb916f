using FlyMQ.Broker.Consumption;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Lag;

public sealed class GroupLossesTests
{
    [Fact]
    public void Losses_beyond_the_bound_are_counted_together_and_no_count_falls()
    {
        var losses = new GroupLosses(max: 2);
        var orders = Guid.NewGuid();
        for (var partition = 0; partition < 4; partition++)
        {
            losses.Count("g", new TopicIdPartition(orders, partition), 10);
        }

        losses.Count("g", new TopicIdPartition(orders, 1), 5);
        Assert.Equal([(new TopicIdPartition(orders, 0), 10), (new TopicIdPartition(orders, 1), 15), (default, 20)], losses.Of("g"));
        losses.ForgetTopic(orders);
        Assert.Equal([(default, 20)], losses.Of("g"));
        losses.ForgetGroup("g");
        Assert.Empty(losses.Of("g"));
        losses.Count("h", new TopicIdPartition(orders, 0), 1);
        losses.Count("h", new TopicIdPartition(orders, 1), 1);
        Assert.DoesNotContain(losses.Of("h"), l => l.Partition == default);
    }
}
