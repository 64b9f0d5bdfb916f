using System.Net;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Tests.Network;

public sealed class ConnectionSharesTests
{
    private readonly ConnectionShares _shares = new();

    [Fact]
    public void A_newcomer_displaces_the_newest_connections_of_the_largest_address_until_it_has_a_sixteenth()
    {
        var hog = Admit("10.0.0.1", 40);
        Admit("10.0.0.2", 24);

        for (var i = 1; i <= 4; i++)
        {
            Assert.Same(hog[^i].Connection, _shares.TryDisplace(From("10.0.0.3"))?.Displaced);
            hog[^i].Dispose();
        }

        Assert.Null(_shares.TryDisplace(From("10.0.0.3")));
        Assert.Null(_shares.TryDisplace(From("10.0.0.2")));
        Assert.Null(_shares.TryDisplace(From("10.0.0.1")));
        Assert.True(_shares.CanAdmitNewAddress);
    }

    [Fact]
    public void Addresses_with_an_eighth_keep_their_connections()
    {
        var all = Enumerable.Range(1, 8).SelectMany(i => Admit($"10.0.0.{i}", 8)).ToList();
        Assert.False(_shares.CanAdmitNewAddress);
        Assert.Null(_shares.TryDisplace(From("10.0.1.1")));

        all[0].Dispose();
        Assert.Same(Admit("10.0.0.8", 1)[0].Connection, _shares.TryDisplace(From("10.0.1.1"))?.Displaced);
    }

    [Fact]
    public void A_machine_with_IPv6_is_one_address()
    {
        var hog = Enumerable.Range(1, 32).SelectMany(i => Admit($"2001:db8::{i}", 1)).ToList();
        Assert.Null(_shares.TryDisplace(From("2001:db8::ffff")));
        Assert.Same(hog[^1].Connection, _shares.TryDisplace(From("2001:db8:1::1"))?.Displaced);
    }

    [Fact]
    public void Displaced_connections_that_have_not_ended_are_bounded()
    {
        var hog = Admit("10.0.0.1", 32);
        Assert.NotNull(_shares.TryDisplace(From("10.0.1.1")));
        Assert.NotNull(_shares.TryDisplace(From("10.0.1.2")));
        Assert.Null(_shares.TryDisplace(From("10.0.1.3")));

        hog[^1].Dispose();
        Assert.Same(hog[^3].Connection, _shares.TryDisplace(From("10.0.1.3"))?.Displaced);
    }

    private static DefaultConnectionContext From(string address) => new() { RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 4242) };

    private List<ConnectionShares.Admission> Admit(string address, int connections) => [.. Enumerable.Range(0, connections).Select(_ => _shares.Admit(From(address)))];
}
