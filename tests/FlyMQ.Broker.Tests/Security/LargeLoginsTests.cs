using System.Net;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class LargeLoginsTests(LargeLoginsTests.Broker broker) : IClassFixture<LargeLoginsTests.Broker>
{
    private const int ReadAtOnce = 16;

    [Fact]
    public async Task A_large_login_does_not_wait_for_all_stalled_ones_of_another_address()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded, IPAddress.Parse("127.0.0.2"));
        List<Client> stalled = [];
        try
        {
            while (stalled.Count < 4 * ReadAtOnce)
            {
                stalled.Add(await Client.ConnectAsync(broker.Guarded));
                await stalled[^1].AskAsync(new ApiVersionsRequest(), 0);
                // Announces 128 KiB.
                await stalled[^1].SendBytesAsync(new byte[] { 0, 2, 0, 0 });
            }

            Assert.Equal(ErrorCode.None, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" })).ErrorCode);
            var answer = client.AskAsync(new SaslAuthenticateRequest { AuthBytes = new byte[200_000] });
            // Half of the stalled clients stay, so a single queue would never reach the login.
            foreach (var leaving in stalled.Take(2 * ReadAtOnce))
            {
                await Task.WhenAny(answer, Task.Delay(50, TestContext.Current.CancellationToken));
                await leaving.DisposeAsync();
            }

            Assert.Equal(ErrorCode.SaslAuthenticationFailed, (await answer).ErrorCode);
        }
        finally
        {
            foreach (var left in stalled)
            {
                await left.DisposeAsync();
            }
        }
    }

    public sealed class Broker : SaslBroker
    {
        protected override SaslOptions Options => new() { TimeoutMs = 600_000 };
    }
}
