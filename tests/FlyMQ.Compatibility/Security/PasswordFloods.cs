using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Hostile;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Security;

/// <summary>
/// Eight addresses guess the admin's password, up to 1,600 times a second. Meanwhile a client writes and reads records, and the admin logs in again and again. A busy machine guesses more
/// slowly, so the rate is printed and not checked: <c>-showLiveOutput</c> shows it.
/// </summary>
[Trait("long", "hostile")]
public sealed class PasswordFloods
{
    private const int Guessers = 160, Addresses = 8, Guesses = 6000, Logins = 30;
    private const short SaslHandshake = 17, SaslAuthenticate = 36;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    /// <returns>Whether the broker has let the admin in.</returns>
    private delegate Task<bool> LogIn(BrokerProcess broker, string from, string password);

    [Fact]
    public Task The_right_password_gets_into_the_admin_API_and_messages_flow_on() => FloodAsync(OverHttpAsync);

    [Fact]
    public Task The_right_password_gets_into_a_listener_and_messages_flow_on() => FloodAsync(WithPlainAsync);

    private static async Task FloodAsync(LogIn logIn)
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Flags = port => new Dictionary<string, string>
            {
                ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}", ["security.protocols"] = "guarded=SASL_PLAINTEXT", ["security.admin_password"] = Secrets.Right,
            },
        });
        using var healthy = await HealthyClient.ConnectAsync(broker.Port);
        using var end = new CancellationTokenSource();
        var guessers = Enumerable.Range(0, Guessers).Select(guesser => Task.Run(async () =>
        {
            await Task.Delay(Pace * guesser / Guessers);
            for (var i = 0; !end.IsCancellationRequested; i++)
            {
                var paced = Task.Delay(Pace);
                Assert.False(await logIn(broker, $"127.0.1.{(guesser % Addresses) + 1}", $"{Secrets.Wrong}-{guesser}-{i}"));
                await paced;
            }
        })).ToList();
        var admin = Task.Run(async () =>
        {
            try
            {
                return await LogInAgainAndAgainAsync(broker, logIn, guessers, healthy);
            }
            finally
            {
                await end.CancelAsync();
                await Task.WhenAll(guessers);
            }
        });
        var latencies = await healthy.WorkWhileAsync(admin);
        var (logins, perSecond) = await admin;
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"The broker refused {perSecond:N0} passwords a second and let the admin in {logins} times. {latencies.Count} records were written and read, p99 {latencies.P99.TotalMilliseconds:N0} ms.");

        var counted = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal(logins, counted["flymq_authentications_total", ("result", "success")]);
        Assert.Equal(0, await broker.StopAsync());
        // The trail has every failure, in a few lines.
        var failures = TrailEvents.Of(broker.DataFolder).Where(e => e.Text("type") == "auth.failure").ToList();
        Assert.InRange(failures.Sum(e => e.GetProperty("details").TryGetProperty("count", out var count) ? count.GetInt32() : 1), counted["flymq_authentications_total", ("result", "failure")], int.MaxValue);
        Assert.InRange(failures.Count, Addresses, Guesses / 10);
    }

    /// <returns>The admin's logins, and the failures that the broker has counted in a second.</returns>
    private static async Task<(int Logins, double FailuresPerSecond)> LogInAgainAndAgainAsync(BrokerProcess broker, LogIn logIn, List<Task> guessers, HealthyClient healthy)
    {
        var clock = Stopwatch.StartNew();
        var (logins, failures) = (0, 0.0);
        while (logins < Logins || failures < Guesses)
        {
            Assert.DoesNotContain(guessers, guesser => guesser.IsFaulted);
            Assert.True(clock.Elapsed < AdminRequests.Patience * 2, $"the broker has counted only {failures} failures");
            Assert.True(await logIn(broker, "127.0.0.1", Secrets.Right), $"the admin was refused after {logins} logins and {failures} guesses");
            logins++;
            await Task.Delay(Pace);
            failures = (await Scrape.OfAsync(broker.MetricsPort))["flymq_authentications_total", ("result", "failure")];
        }

        var perSecond = failures / clock.Elapsed.TotalSeconds;
        await healthy.WorksOnAsync();
        return (logins, perSecond);
    }

    private static async Task<bool> OverHttpAsync(BrokerProcess broker, string from, string password)
    {
        try
        {
            return await AskAsync(broker, from, password);
        }
        catch (SocketException error) when (error.SocketErrorCode == SocketError.ConnectionReset)
        {
            // The broker has closed the connection before the client knew that it was made.
            return false;
        }
    }

    private static async Task<bool> AskAsync(BrokerProcess broker, string from, string password)
    {
        using var client = await AdminRequests.ConnectAsync(broker, from);
        if (password == Secrets.Right)
        {
            // The admin is far away or speaks TLS: the request comes a little after the connection.
            await Task.Delay(Pace / 5);
        }

        var credentials = Convert.ToBase64String(Encoding.ASCII.GetBytes($"admin:{password}"));
        var status = await AdminRequests.StatusAsync(client, $"GET {AdminRequests.Events}?limit=1 HTTP/1.1\r\nHost: x\r\nAuthorization: Basic {credentials}\r\n\r\n");
        // 0: the broker has given the connection's place to another client.
        Assert.Contains(status, (int[])[200, 401, 429, 0]);
        return status == 200;
    }

    private static async Task<bool> WithPlainAsync(BrokerProcess broker, string from, string password)
    {
        using var limit = new CancellationTokenSource(AdminRequests.Patience);
        using var client = await RawConnection.OpenAsync(broker.Port + 4, IPAddress.Parse(from), limit.Token);
        await client.SendAsync(Frames.Header(SaslHandshake, 1, 1).String("PLAIN").ToFrame(), limit.Token);
        await client.ReceiveAsync(limit.Token);
        var token = Encoding.ASCII.GetBytes($"\0admin\0{password}");
        await client.SendAsync(Frames.Header(SaslAuthenticate, 0, 2).Int32(token.Length).Raw(token).ToFrame(), limit.Token);
        // The error follows the correlation id.
        return new FrameReader(await client.ReceiveAsync(limit.Token)).Skip(4).Int16() == 0;
    }
}
