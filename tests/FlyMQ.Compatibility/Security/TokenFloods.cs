using System.Buffers.Text;
using System.Net;
using System.Text;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Logins;

namespace FlyMQ.Compatibility.Security;

/// <summary>Thousands of clients of one address log in at once, on a broker with the heap of a container of 512 MiB.</summary>
[Trait("long", "hostile")]
public sealed class TokenFloods : IAsyncLifetime
{
    private const short SaslHandshake = 17, SaslAuthenticate = 36;

    private readonly TokenIssuer _issuer = new();
    private readonly string _keys = Path.GetTempFileName();
    private readonly List<RawConnection> _crowd = [];
    private BrokerProcess _broker = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await File.WriteAllTextAsync(_keys, _issuer.Keys);
        _broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = ["env", $"DOTNET_GCHeapHardLimit={384 << 20:X}"],
            Flags = port => new Dictionary<string, string>
            {
                ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}",
                ["security.protocols"] = "guarded=SASL_PLAINTEXT",
                ["security.sasl_mechanisms"] = "OAUTHBEARER",
                ["security.oauth.keys"] = _keys,
                ["security.oauth.issuer"] = TokenIssuer.Name,
                ["security.oauth.audience"] = TokenIssuer.Audience,
            },
        });
    }

    public async ValueTask DisposeAsync()
    {
        _crowd.ForEach(client => client.Dispose());
        File.Delete(_keys);
        _issuer.Dispose();
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }
    }

    /// <summary>The tokens waited for their turn, and nobody counted them. The broker ran out of memory.</summary>
    [Fact]
    public async Task Renewals_with_the_largest_tokens_fit_the_memory()
    {
        var good = _issuer.Token(isRight: true);
        for (var i = 0; i < 2400; i++)
        {
            _crowd.Add(await ConnectAsync("127.0.0.2"));
            Assert.True(await LogInAsync(_crowd[i], good));
        }

        foreach (var client in _crowd)
        {
            await BeginAsync(client);
        }

        var slow = Authenticate($"{Encode("""{"alg":"RS256","kid":"one"}""")}.{Encode($$"""{"a":[{{string.Join(',', Enumerable.Repeat("{}", 16_000))}}]}""")}.{Encode("signature")}");
        foreach (var client in _crowd)
        {
            await client.SendAsync(slow, Cancel);
        }

        using (var other = await ConnectAsync("127.0.0.3"))
        {
            Assert.True(await LogInAsync(other, good));
        }

        Assert.Contains("invalid_token", Encoding.ASCII.GetString(await _crowd[300].ReceiveAsync(Cancel)), StringComparison.Ordinal);
        Assert.InRange(ProcessFacts.PeakResidentBytes(_broker.Pid) >> 20, 0, 310);
        Assert.DoesNotContain("OutOfMemory", await File.ReadAllTextAsync(_broker.LogFile, Cancel), StringComparison.Ordinal);

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }

    private static byte[] Authenticate(string token)
    {
        var message = Encoding.ASCII.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001");
        return Frames.Header(SaslAuthenticate, 1, 2).Int32(message.Length).Raw(message).ToFrame();
    }

    private static async Task BeginAsync(RawConnection client)
    {
        await client.SendAsync(Frames.Header(SaslHandshake, 1, 1).String("OAUTHBEARER").ToFrame(), Cancel);
        await client.ReceiveAsync(Cancel);
    }

    private static async Task<bool> LogInAsync(RawConnection client, string token)
    {
        await BeginAsync(client);
        await client.SendAsync(Authenticate(token), Cancel);
        var answer = await client.ReceiveAsync(Cancel);
        // The error follows the correlation id.
        return new FrameReader(answer).Skip(4).Int16() == 0 && !Encoding.ASCII.GetString(answer).Contains("invalid_token", StringComparison.Ordinal);
    }

    private Task<RawConnection> ConnectAsync(string from) => RawConnection.OpenAsync(_broker.Port + 4, IPAddress.Parse(from), Cancel);
}
