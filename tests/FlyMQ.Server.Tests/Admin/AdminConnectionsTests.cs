using System.Collections;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using FlyMQ.Broker.Requests;
using FlyMQ.Http;

namespace FlyMQ.Server.Tests.Admin;

/// <summary>Which clients of the admin API have to go.</summary>
public sealed class AdminConnectionsTests
{
    // Only a running broker makes clients and logs them in, so these tests use reflection.
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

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

    [Fact]
    public void Strangers_displace_only_eight_clients_that_have_logged_in()
    {
        Connect(AdminConnections.Max, isAsking: false, login: Succeed);

        Connect(100, isAsking: false);

        Assert.Equal([.. Enumerable.Range(0, 8), .. Enumerable.Range(AdminConnections.Max, 92)], NotingConnection.AbortedAmong(_clients));
    }

    [Fact]
    public void A_single_client_whose_login_has_failed_goes_first()
    {
        Connect(AdminConnections.Max - 1, isAsking: false, login: Succeed);
        Connect(1, isAsking: true, login: Fail);

        Connect(1, isAsking: false);

        Assert.Equal([AdminConnections.Max - 1], NotingConnection.AbortedAmong(_clients));
    }

    private static void Succeed(AdminClient client)
    {
        var logins = typeof(AdminClient).GetField("_logins", Hidden)!;
        ((IDictionary)logins.GetValue(client)!).Add(("admin", IPAddress.Loopback), RuntimeHelpers.GetUninitializedObject(logins.FieldType.GenericTypeArguments[1]));
    }

    private static void Fail(AdminClient client) => typeof(AdminClient).GetField("_hasFailed", Hidden)!.SetValue(client, true);

    private void Connect(int clients, bool isAsking, string address = "10.0.0.1", Action<AdminClient>? login = null)
    {
        var remote = new IPEndPoint(IPAddress.Parse(address), 1);
        for (var i = 0; i < clients; i++)
        {
            var client = (AdminClient)Activator.CreateInstance(typeof(AdminClient), Hidden, null, [null, null, "ADMIN", remote], null)!;
            login?.Invoke(client);
            _clients.Add(new NotingConnection { RemoteEndPoint = remote });
            _connections.Add(client, _clients[^1]).Set(isAsking);
        }
    }
}
