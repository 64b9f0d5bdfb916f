using System.Net;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A client that invents producer ids uses up only the share of its own address.</summary>
public sealed class ProducerFloodTests(ProducerFloodTests.SmallBroker broker) : IClassFixture<ProducerFloodTests.SmallBroker>
{
    private const short Version = 9;

    [Fact]
    public async Task A_producer_without_room_is_answered_and_its_later_requests_are_dropped()
    {
        await using var honest = await Client.ConnectAsync(broker.Address, IPAddress.Parse("127.0.0.2"));
        await honest.CreateAsync("flooded");
        await honest.CreateAsync("behind");
        Assert.Equal(0, await honest.AppendAsync("flooded", Batches.OfProducer(1, 0, ["first"])));
        await using var hostile = await broker.ConnectAsync();
        var invented = Enumerable.Range(100, 9).ToList();
        foreach (var id in invented)
        {
            await hostile.AppendAsync("flooded", Batches.OfProducer(id, 0, [$"{id}"]));
        }

        var refused = hostile.Encode(Words.Produce("flooded", Batches.OfProducer(3, 0, ["refused"])), Version);
        await hostile.SendBytesAsync((byte[])[.. refused.Frame, .. hostile.Encode(Words.Produce("behind", Batches.Of("dropped")), Version).Frame]);
        var answer = await hostile.ReceiveAsync<ProduceResponse>(refused.CorrelationId, Version);
        Assert.Equal(ErrorCode.RequestTimedOut, answer.Responses[0].PartitionResponses[0].ErrorCode);
        await hostile.IsClosedAsync();

        Assert.Equal(0, await honest.AppendAsync("flooded", Batches.OfProducer(1, 0, ["first"])));
        await honest.AppendAsync("flooded", Batches.OfProducer(4, 0, ["last"]));
        var values = (await honest.FetchAsync(Words.Fetch("flooded", 0))).Values();
        Assert.Equal(["first", .. invented.Select(id => $"{id}"), "last"], values);
        Assert.Equal(0, await honest.AppendAsync("behind", Batches.Of("alone")));
    }

    /// <summary>Nine producers crowd a partition, and an address has room for one more.</summary>
    public sealed class SmallBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Producers = new ProducerOptions { MaxProducersOfNode = 8, SureProducers = 1 } };
    }
}
