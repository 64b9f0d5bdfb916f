using System.Text;
using FlyMQ.Security.Bearer;

namespace FlyMQ.Security.Tests.Bearer;

public sealed class BearerExchangeTests
{
    private static BearerExchange New() => new(new BearerTokens(new BearerOptions(), _ => Task.FromResult("""{ "keys": [] }"""), _ => { }, TimeProvider.System), System.Net.IPAddress.Loopback);

    [Fact]
    public async Task A_refusal_is_told_first_and_fails_when_the_client_has_confirmed_it()
    {
        var exchange = New();
        var told = await exchange.NextAsync(Encoding.UTF8.GetBytes("n,,\u0001auth=Bearer a.b.c\u0001\u0001"), CancellationToken.None);
        Assert.Equal(("""{"status":"invalid_token"}""", null), (Encoding.UTF8.GetString(told.Token), told.Failure));
        Assert.NotNull((await exchange.NextAsync("\u0001"u8.ToArray(), CancellationToken.None)).Failure);
    }

    [Fact]
    public async Task A_huge_token_is_refused_unread()
    {
        var step = await New().NextAsync(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {new string('a', 64 << 10)}\u0001\u0001"), CancellationToken.None);
        Assert.Contains("accepted: at most 65536", step.Failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("n,,")]
    [InlineData("n,,\u0001\u0001")]
    [InlineData("n,,\u0001auth=Basic abc\u0001\u0001")]
    [InlineData("auth=Bearer a.b.c")]
    public async Task Other_text_is_refused(string message) => Assert.NotNull((await New().NextAsync(Encoding.UTF8.GetBytes(message), CancellationToken.None)).Failure);
}
