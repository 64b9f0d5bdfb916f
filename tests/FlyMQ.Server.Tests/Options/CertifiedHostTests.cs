using System.Net;
using FlyMQ.Hosting.Options;
using FlyMQ.TestKit.Certificates;

namespace FlyMQ.Server.Tests.Options;

/// <summary>An observer on the machine d, at 192.0.2.4, that is started with nothing but its id.</summary>
public sealed class CertifiedHostTests : IDisposable
{
    private readonly TestCertificates _files = new();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("SASL_SSL", "localhost all.test a.test fourth.test", "fourth.test")]
    [InlineData("SASL_SSL", "a.test d.debian.test", "d.debian.test")]
    [InlineData("SASL_SSL", "*.shop.test", "d.shop.test")]
    [InlineData("SASL_SSL", "fourth.test 192.0.2.4", "192.0.2.4")]
    [InlineData("SASL_SSL", "localhost all.test a.test d.unknown.test", "192.0.2.4")]
    [InlineData("SASL_PLAINTEXT", "fourth.test", "192.0.2.4")]
    public void A_listener_with_TLS_advertises_a_name_of_the_certificate_that_leads_to_its_node_alone(
        string protocol,
        string names,
        string advertised
    )
    {
        var file = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(1), hosts: names.Split(' '));
        var machine = Surroundings.OfMachine with
        {
            Resolve = host => [.. AddressesOf(host).Select(IPAddress.Parse)],
            SourceTowards = _ => IPAddress.Parse("192.0.2.4"),
            MachineName = "d",
        };
        KeyValuePair<string, string>[] flags =
        [
            new("node.id", "4"),
            new("cluster.nodes", "1=a.test:9093,2=b.test:9093,3=c.test:9093"),
            new("cluster.secret", "0123456789abcdef0123456789abcdef"),
            new("security.protocols", $"clients={protocol}"),
            new("security.tls.certificate_file", file),
            new("security.tls.key_file", TestCertificates.KeyOf(file)),
        ];

        var options = OptionsLoader.Load(flags, [], null, surroundings: machine).Options!;

        Assert.Equal((advertised, "192.0.2.4"), (options.Listeners[0].Advertised.Host, options.Cluster.Self!.Host));
    }

    private static string[] AddressesOf(string host) =>
        host switch
        {
            "a.test" => ["192.0.2.1"],
            "all.test" => ["192.0.2.4", "192.0.2.1"],
            "fourth.test" or "d.shop.test" => ["192.0.2.4", "2001:db8::4"],
            "d.debian.test" or "localhost" => ["127.0.1.1"],
            _ => [],
        };
}
