using System.Buffers.Binary;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class GoneStrangersTests(GoneStrangersTests.PatientBroker broker) : IClassFixture<GoneStrangersTests.PatientBroker>
{
    private const int PlacesForLargeRequests = 16;

    /// <summary>The transport does not read while a request waits. In a storm of logins, clients would queue behind the attempts that they have given up.</summary>
    [Fact]
    public async Task A_client_that_goes_while_its_login_waits_frees_its_place()
    {
        var beginningOfLargeRequest = new byte[100];
        BinaryPrimitives.WriteInt32BigEndian(beginningOfLargeRequest, 100_000);
        List<Client> clients = [];
        while (clients.Count < 2 * PlacesForLargeRequests)
        {
            clients.Add(await Client.ConnectAsync(broker.Guarded));
            await clients[^1].AskAsync(new ApiVersionsRequest(), 0);
            await clients[^1].SendBytesAsync(beginningOfLargeRequest);
        }

        await Task.WhenAll(clients[PlacesForLargeRequests..].Select(waiting => waiting.DisposeAsync().AsTask()));

        await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections == PlacesForLargeRequests), "the places of the clients that have gone");
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
    }

    public sealed class PatientBroker : SaslBroker
    {
        protected override SaslOptions Options => new() { TimeoutMs = 600_000 };
    }
}
