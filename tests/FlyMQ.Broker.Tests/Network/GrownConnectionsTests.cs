using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

public sealed class GrownConnectionsTests(GrownConnectionsTests.SmallBroker broker) : IClassFixture<GrownConnectionsTests.SmallBroker>
{
    private const int MemoryBytes = 4 << 20, Partitions = 50;

    // A sixteenth of the memory, in connections with TLS.
    private const int SharedConnections = 2;

    // None of its connections is provisional, so none can be displaced.
    [Fact]
    public async Task An_address_whose_connections_fill_the_memory_after_their_admission_leaves_the_shared_room_to_others()
    {
        List<Client> open = [];
        try
        {
            while (broker.Load.ConnectionMemoryBytes < MemoryBytes * 0.85)
            {
                await ConnectAsync(IPAddress.Loopback);
            }

            await open[0].CreateAsync("empty", Partitions);
            var fetch = Fetch("empty", 0);
            (fetch.MinBytes, fetch.MaxWaitMs) = (1, 600_000);
            fetch.Topics[0].Partitions = [.. Enumerable.Range(0, Partitions).Select(p => new FetchRequest.FetchPartition { Partition = p, PartitionMaxBytes = 1000 })];
            foreach (var client in open)
            {
                await client.SendAsync(fetch, 12);
            }

            var fetches = broker.Broker.Requests.Single(a => a.Api.Key == ApiKey.Fetch);
            await Until.TrueAsync(() => Task.FromResult(fetches.Requests().Sum(r => r.Count) == open.Count), "all fetches");
            await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes > MemoryBytes), "full memory");
            await Client.IsRefusedAsync(broker.Address);
            Assert.True(broker.Broker.CanAdmitNewAddress);
            for (var i = 0; i < SharedConnections; i++)
            {
                await ConnectAsync(IPAddress.Parse($"127.0.1.{i + 1}"));
            }

            await Client.IsRefusedAsync(broker.Address, IPAddress.Parse("127.0.2.1"));
            Assert.False(broker.Broker.CanAdmitNewAddress);
        }
        finally
        {
            foreach (var client in open)
            {
                await client.DisposeAsync();
            }
        }

        async Task ConnectAsync(IPAddress from)
        {
            open.Add(await Client.ConnectAsync(broker.Address, from));
            Assert.NotEmpty((await open[^1].AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
        }
    }

    public sealed class SmallBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => settings with { Network = new NetworkLimits { ConnectionMemoryBytes = MemoryBytes } };
    }
}
