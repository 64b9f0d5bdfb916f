using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

public sealed class LastRequestsTests(LastRequestsTests.StalledBroker broker) : IClassFixture<LastRequestsTests.StalledBroker>
{
    [Fact]
    public async Task Requests_behind_a_produce_that_waits_for_the_disk_are_carried_out_when_their_client_goes()
    {
        await using var reader = await broker.ConnectAsync();
        var topic = await reader.CreateAsync("last-words");
        await using (var gone = await broker.ConnectAsync())
        {
            // The requests in the middle wait for the first answer.
            await gone.SendBytesAsync((byte[])
            [
                .. gone.Encode(Produce("last-words", Batches.Of("first")), 9).Frame,
                .. gone.Encode(new ApiVersionsRequest(), 0).Frame,
                .. gone.Encode(new ApiVersionsRequest(), 0).Frame,
                .. gone.Encode(Produce("last-words", Batches.Of("last"), acks: 0), 9).Frame,
            ]);
            await Until.TrueAsync(() => Task.FromResult(broker.EndOffsetOf(topic) == 1), "the first record");
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == 1), "the end of the connection");
        broker.Flush();
        Assert.Equal(["first", "last"], (await reader.FetchAsync(Fetch("last-words", 0))).Values());
    }

    public sealed class StalledBroker : TestBroker
    {
        protected override bool Flushes => false;
    }
}
