using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class AuthenticationTimeoutTests(AuthenticationTimeoutTests.Broker broker) : IClassFixture<AuthenticationTimeoutTests.Broker>
{
    [Theory]
    [InlineData(new byte[0])]
    [InlineData(new byte[] { 0, 0, 0, 50, 0 })]
    public async Task A_client_that_does_not_authenticate_has_to_go(byte[] sent)
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        await client.SendBytesAsync(sent);
        await client.IsClosedAsync();
    }

    public sealed class Broker : SaslBroker
    {
        protected override SaslOptions Options => new() { TimeoutMs = 500 };
    }
}
