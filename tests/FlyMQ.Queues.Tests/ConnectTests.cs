using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using FlyMQ.Client.Brokers;
using FlyMQ.Queues.Tests.Brokers;

namespace FlyMQ.Queues.Tests;

public sealed class ConnectTests
{
    private const string Nonce = "rOprNGfwEbeRWgbNEkqO",
        BothNonces = Nonce + "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
        Salt = "W22ZaJ0SNY7soEsUEjb6gQ==";

    [Fact]
    public async Task A_broker_without_share_groups_is_named_even_behind_a_dead_address()
    {
        using var broker = new OldBroker();
        using var dead = DeadPort();
        var options = Options($"{dead.LocalEndPoint},127.0.0.1:{broker.Port}");

        var thrown = await Assert.ThrowsAsync<QueueException>(() => QueueConsumer.ConnectAsync(options));

        Assert.Equal(QueueError.NotSupported, thrown.Error);
        Assert.Contains(
            $"127.0.0.1:{broker.Port} does not offer ShareGroupHeartbeat",
            thrown.Message,
            StringComparison.Ordinal
        );
        Assert.Contains("has no share groups", thrown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connecting_gives_up_after_the_timeout()
    {
        using var dead = DeadPort();
        var options = Options($"{dead.LocalEndPoint}");
        options.Timeout = TimeSpan.FromMilliseconds(200);

        var thrown = await Assert.ThrowsAsync<QueueException>(() => QueueConsumer.ConnectAsync(options));

        Assert.Equal(QueueError.Unreachable, thrown.Error);
        Assert.StartsWith("Could not join the group workers within 0.2 s.", thrown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_option_is_named()
    {
        using var dead = DeadPort();
        (string Name, Action<QueueOptions> Spoil)[] cases =
        [
            ("BootstrapServers", options => options.BootstrapServers = " , "),
            ("Group", options => options.Group = " "),
            ("Topics", options => options.Topics.Clear()),
            ("Topics", options => options.Topics.Add("")),
            ("ClientId", options => options.ClientId = new string('x', 40_000)),
            ("Prefetch", options => options.Prefetch = -1),
            ("MaxProcessingTime", options => options.MaxProcessingTime = TimeSpan.FromSeconds(-1)),
            ("Timeout", options => options.Timeout = TimeSpan.Zero),
        ];
        foreach (var (name, spoil) in cases)
        {
            var options = Options($"{dead.LocalEndPoint}");
            spoil(options);

            var thrown = await Assert.ThrowsAsync<ArgumentException>(() => QueueConsumer.ConnectAsync(options));

            Assert.StartsWith(name, thrown.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Addresses_are_names_or_numbers_with_a_port()
    {
        Assert.Equal(
            [new("one", 1), new("::1", 9092), new("127.0.0.1", 65535)],
            BrokerAddress.ParseList("one:1, [::1]:9092,127.0.0.1:65535,")
        );
        Assert.All(
            ["one", "9092", ":9092", "one:", "one:0", "one:65536", "::1:9092", "[one]:1", "tcp://one:1"],
            wrong => Assert.Throws<FormatException>(() => BrokerAddress.ParseList(wrong))
        );
    }

    [Fact]
    public void Scram_gives_the_example_of_RFC_7677_and_checks_the_brokers_proof()
    {
        var scram = new ScramConversation(HashAlgorithmName.SHA256, "user", "pencil", Nonce);

        Assert.Equal($"n,,n=user,r={Nonce}", scram.First);
        Assert.Equal(
            $"c=biws,r={BothNonces},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            scram.Answer($"r={BothNonces},s={Salt},i=4096")
        );
        scram.Verify("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        Assert.Throws<RefusedException>(() => scram.Verify("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
    }

    [Theory]
    [InlineData("")]
    [InlineData($"r=other,s={Salt},i=4096")]
    [InlineData($"r={BothNonces},s=?,i=4096")]
    [InlineData($"r={BothNonces},s={Salt},i=1")]
    [InlineData($"r={BothNonces},s={Salt},i=2000000000")]
    public void Scram_answers_no_bad_challenge(string challenge)
    {
        var scram = new ScramConversation(HashAlgorithmName.SHA512, "a=b,c", "pencil", Nonce);

        Assert.Equal($"n,,n=a=3Db=2Cc,r={Nonce}", scram.First);
        Assert.Throws<RefusedException>(() => scram.Answer(challenge));
    }

    private static QueueOptions Options(string servers) =>
        new()
        {
            BootstrapServers = servers,
            Group = "workers",
            Topics = { "jobs" },
        };

    /// <summary>A port that is ours, and refuses connections.</summary>
    private static Socket DeadPort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }
}
