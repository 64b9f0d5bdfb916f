using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Broker.Tests.Sharing;

public sealed class ShareDemandTests
{
    [Theory]
    [InlineData(1, 0, 1)]
    [InlineData(10, 0, 15)]
    [InlineData(500, 1, 40)]
    [InlineData(500, 2, 8)]
    [InlineData(500, 3, 1)]
    [InlineData(500, 4, 1)]
    public void Of_a_batch_of_forty_a_fetch_gets_about_what_it_asks_for_and_less_after_failures(
        int asked,
        int deliveries,
        int got
    )
    {
        var demand = new ShareDemand(holder: 1, asked, completesBatches: true);

        Assert.Equal(got, Enumerable.Range(0, 40).TakeWhile(i => demand.TryTake(deliveries, new(), i > 0)).Count());
    }
}
