using System.Net;
using System.Reflection;
using FlyMQ.Broker.Administration;
using FlyMQ.Server.Admin;

namespace FlyMQ.Server.Tests.Admin;

/// <summary>Which clients of the admin API have to go, among those that have not logged in yet.</summary>
public sealed class AdminConnectionsTests
{
    private readonly AdminConnections _connections = new(new AdminCounts());
    private readonly List<NotingConnection> _clients = [];

    [Fact]
    public void A_newcomer_among_waiting_clients_stays_while_its_request_is_on_its_way()
    {
        Connect(AdminConnections.Max - 1, isAsking: true);
        Connect(1, isAsking: false);

        Connect(3, isAsking: true);

        Assert.Equal([0, 1, 2], NotingConnection.AbortedAmong(_clients));
    }

    [Fact]
    public void Idle_clients_of_the_largest_crowd_go_first()
    {
        Connect(1, isAsking: false, "10.0.0.2");
        Connect(1, isAsking: true);

        Connect(AdminConnections.Max, isAsking: false);

        Assert.Equal([2, 3], NotingConnection.AbortedAmong(_clients));
    }

    private void Connect(int clients, bool isAsking, string address = "10.0.0.1")
    {
        var remote = new IPEndPoint(IPAddress.Parse(address), 1);
        for (var i = 0; i < clients; i++)
        {
            // Only a broker makes clients. One that never logs in needs nothing of it.
            var client = (AdminClient)Activator.CreateInstance(typeof(AdminClient), BindingFlags.Instance | BindingFlags.NonPublic, null, [null, null, "ADMIN", remote], null)!;
            _clients.Add(new NotingConnection { RemoteEndPoint = remote });
            _connections.Add(client, _clients[^1]).Set(isAsking);
        }
    }
}
