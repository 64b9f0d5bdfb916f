using System.Net;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Tests.Network;

public sealed class ConnectionSharesTests
{
    private const long MemoryLimit = 1 << 30, FarAbove = (MemoryLimit / 4 * 5) + 1;

    private readonly ConnectionShares _shares = new(MemoryLimit);

    [Fact]
    public void A_newcomer_displaces_the_newest_provisional_connections_until_it_has_about_half_as_many()
    {
        Admit("10.0.0.1", 150, isProvisional: false);
        var second = Admit("10.0.0.2", 10, isProvisional: true);
        Assert.Null(DisplacedBy("10.0.0.1"));

        for (var i = 1; i <= 3; i++)
        {
            Assert.Same(second[^i], DisplacedBy("10.0.0.3"));
            second[^i].Dispose();
        }

        Assert.Null(DisplacedBy("10.0.0.3"));
        Assert.Null(DisplacedBy("10.0.0.2"));
        Assert.True(_shares.CanAdmitNewAddress(lacksOnlyMemory: false));
    }

    /// <summary>Thousands of plain connections were displaced one for one by TLS connections of ten times their size. That ended the broker.</summary>
    [Theory]
    [InlineData(false, 27)]
    [InlineData(true, 6)]
    public void Far_above_the_limit_a_newcomer_with_TLS_displaces_as_much_memory_as_it_may_take(bool othersHaveTls, int displaced)
    {
        var newestFirst = Enumerable.Reverse(Admit("10.0.0.1", 100, isProvisional: true, othersHaveTls)).ToList();

        Assert.Equal([newestFirst[0]], _shares.TryDisplace(From("10.0.0.2"), isEncrypted: true, FarAbove - 1)?.Displaced);
        Assert.Equal([newestFirst[1]], _shares.TryDisplace(From("10.0.0.2"), isEncrypted: false, FarAbove)?.Displaced);
        Assert.Equal(newestFirst.Slice(2, displaced), _shares.TryDisplace(From("10.0.0.2"), isEncrypted: true, FarAbove)?.Displaced);
    }

    [Fact]
    public void A_newcomer_never_displaces_itself()
    {
        Admit("10.0.0.1", 100, isProvisional: false);
        var only = Admit("10.0.0.1", 1, isProvisional: true);
        Admit("10.0.0.2", 5, isProvisional: false);

        Assert.Equal(only, _shares.TryDisplace(From("10.0.0.2"), isEncrypted: true, FarAbove)?.Displaced);
    }

    [Fact]
    public void The_address_with_the_most_connections_of_any_kind_loses_one()
    {
        Admit("10.0.0.1", 20, isProvisional: false);
        var only = Admit("10.0.0.1", 1, isProvisional: true)[0];
        Admit("10.0.0.2", 10, isProvisional: true);

        Assert.Same(only, DisplacedBy("10.0.0.3"));
    }

    [Fact]
    public void Addresses_with_two_connections_keep_them()
    {
        Admit("10.0.0.1", 30, isProvisional: false);
        Admit("10.0.0.2", 2, isProvisional: true);

        Assert.False(_shares.CanAdmitNewAddress(lacksOnlyMemory: false));
        Assert.Null(DisplacedBy("10.0.0.3"));
    }

    [Fact]
    public void A_machine_with_IPv6_is_one_address()
    {
        var hog = Enumerable.Range(1, 32).SelectMany(i => Admit($"2001:db8::{i}", 1, isProvisional: true)).ToList();
        Assert.Null(DisplacedBy("2001:db8::ffff"));
        Assert.Same(hog[^1], DisplacedBy("2001:db8:1::1"));
    }

    [Fact]
    public void Displaced_connections_that_have_not_ended_are_bounded()
    {
        var hog = Admit("10.0.0.1", 16, isProvisional: true);
        Assert.NotNull(DisplacedBy("10.0.1.1"));
        Assert.NotNull(DisplacedBy("10.0.1.2"));
        Assert.Null(DisplacedBy("10.0.1.3"));

        hog[^1].Dispose();
        Assert.Same(hog[^3], DisplacedBy("10.0.1.3"));
    }

    private static DefaultConnectionContext From(string address) => new() { RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 4242) };

    private ConnectionShares.Admission? DisplacedBy(string address) => _shares.TryDisplace(From(address), isEncrypted: false, MemoryLimit)?.Displaced.Single();

    private List<ConnectionShares.Admission> Admit(string address, int connections, bool isProvisional, bool isEncrypted = false) =>
        [.. Enumerable.Range(0, connections).Select(_ => _shares.Admit(From(address), isEncrypted, isProvisional))];
}
