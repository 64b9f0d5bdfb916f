using FlyMQ.Broker.Consumption;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Lag;

public sealed class FetchStartsTests
{
    [Fact]
    public void Only_so_many_offsets_are_remembered_and_those_of_groups_and_topics_that_are_gone_make_room()
    {
        var starts = new FetchStarts(max: 3 + (5 * FetchStarts.OffsetsOfTable));
        Guid orders = Guid.NewGuid(), payments = Guid.NewGuid();
        starts.Note("g", new TopicIdPartition(orders, 0), new Offset(1));
        starts.Note("g", new TopicIdPartition(payments, 0), new Offset(2));
        starts.Note("h", new TopicIdPartition(orders, 0), new Offset(3));
        starts.Note("i", new TopicIdPartition(orders, 0), new Offset(4));
        Assert.Null(starts.Of("i", new TopicIdPartition(orders, 0)));
        // One that is remembered can still change.
        starts.Note("h", new TopicIdPartition(orders, 0), new Offset(5));
        Assert.Equal(new Offset(5), starts.Of("h", new TopicIdPartition(orders, 0)));

        starts.ForgetTopic(orders);
        starts.ForgetGroup("g");
        const int room = 3 + (3 * FetchStarts.OffsetsOfTable);
        for (var partition = 0; partition <= room; partition++)
        {
            starts.Note("i", new TopicIdPartition(payments, partition), new Offset(6));
        }

        Assert.Equal(room, Enumerable.Range(0, 100).Count(p => starts.Of("i", new TopicIdPartition(payments, p)) is not null));
        Assert.Null(starts.Of("h", new TopicIdPartition(orders, 0)));
    }
}
