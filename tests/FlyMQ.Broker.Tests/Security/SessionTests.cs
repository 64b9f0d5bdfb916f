using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>Sessions that end (KIP-368).</summary>
public sealed class SessionTests(SessionTests.Broker broker) : IClassFixture<SessionTests.Broker>
{
    private const int SessionMs = 3000;

    [Fact]
    public async Task A_client_that_authenticates_again_stays_connected_and_one_that_does_not_has_to_go()
    {
        await using var stays = await Client.ConnectAsync(broker.Guarded);
        await using var goes = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(SessionMs, (await stays.LogInAsync("anna", "secret")).SessionLifetimeMs);
        Assert.Equal(SessionMs, (await goes.LogInPlainAsync("anna", "secret")).SessionLifetimeMs);

        await Task.Delay(SessionMs + 1500, TestContext.Current.CancellationToken);
        Assert.Equal(ErrorCode.None, (await stays.LogInAsync("anna", "secret")).ErrorCode);
        Assert.Single((await stays.AskAsync(new MetadataRequest())).Brokers);
        await goes.SendAsync(new MetadataRequest(), 9);
        await goes.IsClosedAsync();
    }

    [Theory]
    [InlineData("SCRAM-SHA-256", "wrong")]
    [InlineData("PLAIN", "secret")]
    public async Task A_renewal_with_another_mechanism_or_a_wrong_password_ends_the_connection_after_its_answer(string mechanism, string password)
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        await client.LogInAsync("anna", "secret");
        await Task.Delay(1100, TestContext.Current.CancellationToken);
        var answer = mechanism == "PLAIN" ? await client.LogInPlainAsync("anna", password) : await client.LogInAsync("anna", password);
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, answer.ErrorCode);
        await client.IsClosedAsync();
    }

    [Fact]
    public async Task A_renewal_has_the_same_limit_of_size_as_the_first_login()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        await client.LogInPlainAsync("anna", "secret");
        await Task.Delay(1100, TestContext.Current.CancellationToken);
        var answer = await client.LogInPlainAsync("anna", new string('p', 1 << 20));
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, answer.ErrorCode);
        Assert.EndsWith("accepted: at most 524288 (security.sasl_max_receive_bytes).", answer.ErrorMessage, StringComparison.Ordinal);
        await client.IsClosedAsync();
    }

    public sealed class Broker : SaslBroker
    {
        protected override SaslOptions Options => new() { SessionMs = SessionMs };
    }
}
