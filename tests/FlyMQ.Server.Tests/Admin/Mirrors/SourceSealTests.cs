using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class SourceSealTests
{
    private static readonly MirrorSource Source = new(
        "a:1",
        new(PrivateKey: "a-key"),
        new("PLAIN", "anna", "a-password")
    );
    private static readonly ImmutableArray<byte> OfImage = [1, 2, 3];

    [Fact]
    public void Settings_open_only_with_both_secrets_and_unchanged()
    {
        var seal = new SourceSeal("first");
        var bytes = seal.Seal(Source, OfImage);

        Assert.Equal(Source, seal.Open(bytes, OfImage));
        Assert.Throws<RefusedException>(() => seal.Open(bytes, [1, 2, 4]));
        Assert.Throws<RefusedException>(() => seal.Open([], OfImage));
        Assert.Throws<RefusedException>(() => new SourceSeal("second").Open(bytes, OfImage));
        Assert.Throws<RefusedException>(() => new SourceSeal(null).Open(bytes, OfImage));
        Assert.All(Enumerable.Range(0, bytes.Length), i =>
            Assert.Throws<RefusedException>(() => seal.Open(bytes.SetItem(i, (byte)~bytes[i]), OfImage))
        );
    }

    [Fact]
    public void The_settings_of_a_single_node_open_in_the_cluster_that_it_becomes() =>
        Assert.Equal(Source, new SourceSeal("first").Open(new SourceSeal(null).Seal(Source, OfImage), OfImage));

    [Fact]
    public void Settings_print_no_secret() =>
        Assert.Equal("MirrorSource { Bootstrap = a:1, Tls = TLS, Sasl = PLAIN as anna }", Source.ToString());
}
