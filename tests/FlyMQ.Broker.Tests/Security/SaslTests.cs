using System.Buffers.Binary;
using System.Net;
using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class SaslTests(SaslTests.Broker broker) : IClassFixture<SaslTests.Broker>
{
    private const int MaxBytes = 100_000;

    [Fact]
    public async Task A_client_with_the_right_password_is_served_and_the_login_is_told()
    {
        await using (var client = await Client.ConnectAsync(broker.Guarded))
        {
            Assert.Equal(ErrorCode.None, (await client.AskAsync(new ApiVersionsRequest(), 0)).ErrorCode);
            var last = await client.LogInAsync("carl", "secret");
            Assert.Equal((ErrorCode.None, 0L), (last.ErrorCode, last.SessionLifetimeMs));
            Assert.StartsWith("v=", Encoding.UTF8.GetString(last.AuthBytes), StringComparison.Ordinal);
            Assert.Single((await client.AskAsync(new MetadataRequest())).Brokers);
            // Nothing ends this session, so there is nothing to renew.
            Assert.Equal(ErrorCode.IllegalSaslState, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" })).ErrorCode);
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Logins.Contains("carl out SCRAM-SHA-256 guarded")), "the logout");
        Assert.Equal(["carl in SCRAM-SHA-256 guarded", "carl out SCRAM-SHA-256 guarded"], broker.Logins.Where(l => l.StartsWith("carl", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("anna", "wrong")]
    [InlineData("nobody", "secret")]
    public async Task Wrong_password_and_unknown_user_get_the_same_answer_and_no_further_request(string user, string password)
    {
        foreach (var isPlain in new[] { false, true })
        {
            await using var client = await Client.ConnectAsync(broker.Guarded);
            var answer = isPlain ? await client.LogInPlainAsync(user, password) : await client.LogInAsync(user, password);
            Assert.Equal(ErrorCode.SaslAuthenticationFailed, answer.ErrorCode);
            Assert.Equal(
                isPlain ? "Authentication failed: Invalid username or password" : "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256",
                answer.ErrorMessage);
            await client.IsClosedAsync();
        }
    }

    [Fact]
    public async Task PLAIN_takes_the_same_password_as_SCRAM()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(ErrorCode.None, (await client.LogInPlainAsync("anna", "secret")).ErrorCode);
        Assert.Single((await client.AskAsync(new MetadataRequest())).Brokers);
    }

    [Fact]
    public async Task Any_other_request_before_authentication_ends_the_connection()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        Assert.NotEmpty((await client.AskAsync(new ApiVersionsRequest(), 0)).ApiKeys);
        await client.SendAsync(new MetadataRequest(), 9);
        await client.IsClosedAsync();
        await Until.TrueAsync(() => Task.FromResult(broker.Log.Lines.Any(line => line.Contains("(Metadata) version 9 needs a login.", StringComparison.Ordinal))), "the reason in the log");
    }

    [Fact]
    public async Task ApiVersions_of_an_unknown_version_lists_all_apis_before_authentication_too()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        await client.SendBytesAsync(new byte[] { 0, 0, 0, 11, 0, 18, 0, 99, 0, 0, 0, 1, 255, 255, 0 });
        var answer = await client.ReceiveAsync<ApiVersionsResponse>(1, 0);
        Assert.Equal(ErrorCode.UnsupportedVersion, answer.ErrorCode);
        Assert.Contains(answer.ApiKeys, a => a.ApiKey == ApiKey.Produce);
    }

    [Fact]
    public async Task A_mechanism_that_is_not_enabled_is_refused_with_those_that_are()
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        var answer = await client.AskAsync(new SaslHandshakeRequest { Mechanism = "GSSAPI" });
        Assert.Equal(ErrorCode.UnsupportedSaslMechanism, answer.ErrorCode);
        Assert.Equal(["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"], answer.Mechanisms);
        await client.IsClosedAsync();
    }

    [Theory]
    [InlineData(MaxBytes, false)]
    [InlineData(MaxBytes + 1, true)]
    public async Task Requests_before_authentication_have_a_bound_of_their_own(int size, bool isRefused)
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(ErrorCode.None, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 0)).ErrorCode);
        var frame = new byte[4 + (isRefused ? 0 : size)];
        BinaryPrimitives.WriteInt32BigEndian(frame, size);
        await client.SendBytesAsync(frame);
        // The smaller one is read to its end, and then it is a wrong password.
        await client.IsClosedAsync();
        Assert.Equal(!isRefused, broker.Logins.Contains(" failed PLAIN guarded"));
        broker.Logins.Clear();
    }

    [Theory]
    [InlineData("secret", true)]
    [InlineData("wrong", false)]
    public async Task Old_clients_send_their_tokens_without_requests_around_them(string password, bool isRight)
    {
        await using var client = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(ErrorCode.None, (await client.AskAsync(new SaslHandshakeRequest { Mechanism = "SCRAM-SHA-256" }, 0)).ErrorCode);
        await SendTokenAsync(client, Encoding.UTF8.GetBytes(ScramClient.First("anna")));
        var answer = Encoding.UTF8.GetString(await client.ReceiveFrameAsync());
        await SendTokenAsync(client, ScramClient.Final("anna", password, answer));
        if (!isRight)
        {
            await client.IsClosedAsync();
            return;
        }

        Assert.StartsWith("v=", Encoding.UTF8.GetString(await client.ReceiveFrameAsync()), StringComparison.Ordinal);
        Assert.Single((await client.AskAsync(new MetadataRequest())).Brokers);
    }

    [Fact]
    public async Task Guessing_is_slowed_down_and_another_address_gets_in()
    {
        var guesser = IPAddress.Parse("127.0.0.9");
        async Task<string?> GuessAsync(int guess)
        {
            await using var client = await Client.ConnectAsync(broker.Guarded, guesser);
            return (await client.LogInPlainAsync("anna", $"guess{guess}")).ErrorMessage;
        }

        Assert.Equal("Authentication failed: Invalid username or password", await GuessAsync(0));
        // Twenty are free, and one more for each second that they take.
        var answers = await Task.WhenAll(Enumerable.Range(1, 200).Select(GuessAsync));
        Assert.Contains("Authentication refused: too many failed attempts. Try again in 1 s.", answers);
        await using var other = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(ErrorCode.None, (await other.LogInPlainAsync("anna", "secret")).ErrorCode);
    }

    // Clients take an error for final. Programs with an old password must not end those with the new one.
    [Fact]
    public async Task A_right_password_that_has_to_wait_loses_its_connection_and_gets_no_error()
    {
        var shared = IPAddress.Parse("127.0.0.11");
        async Task<ErrorCode?> LogInAsync(string password)
        {
            await using var client = await Client.ConnectAsync(broker.Guarded, shared);
            try
            {
                return (await client.LogInAsync("ben", password)).ErrorCode;
            }
            catch (IOException)
            {
                return null;
            }
        }

        Assert.Equal(ErrorCode.None, await LogInAsync("secret"));
        var old = await Task.WhenAll(Enumerable.Range(0, 150).Select(_ => LogInAsync("old")));
        Assert.Contains(null, old);
        var answers = new List<ErrorCode?>();
        while (answers is not [.., ErrorCode.None])
        {
            answers.Add(await LogInAsync("secret"));
        }

        Assert.DoesNotContain(ErrorCode.SaslAuthenticationFailed, answers);
    }

    private static async Task SendTokenAsync(Client client, byte[] token)
    {
        var frame = new byte[4 + token.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, token.Length);
        token.CopyTo(frame, 4);
        await client.SendBytesAsync(frame);
    }

    public sealed class Broker : SaslBroker
    {
        protected override SaslOptions Options => new() { MaxReceiveBytes = MaxBytes };
    }
}
