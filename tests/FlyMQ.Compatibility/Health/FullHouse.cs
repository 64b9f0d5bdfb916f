using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Health;

/// <summary>A broker that takes no further connection, for each of its limits.</summary>
[Trait("long", "limits")]
public sealed class FullHouse
{
    private const string OpenFiles = "ulimit -n";

    public static TheoryData<string> Limits => ["network.max_connections", "network.connection_memory_bytes", OpenFiles];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory, MemberData(nameof(Limits))]
    public async Task A_broker_that_refuses_every_connection_is_not_ready_and_names_the_limit(string limit)
    {
        await using var broker = await StartAsync(limit);
        List<RawConnection> crowd = [];
        try
        {
            // Each client has an address of its own, so none can displace another.
            var ready = await FillAsync(broker, crowd, () => new IPAddress([127, 1, (byte)(crowd.Count >> 8), (byte)crowd.Count]), "/ready", a => a.Status == 503);
            Assert.StartsWith("connections_at_limit: ", ready.Body, StringComparison.Ordinal);
            Assert.Contains(limit, ready.Body, StringComparison.Ordinal);
            Assert.Equal(new HealthAnswer(200, "OK"), await HealthAnswer.OfAsync(broker, "/live"));
            await AskAsync(crowd[0]);
        }
        finally
        {
            crowd.ForEach(c => c.Dispose());
        }

        await HealthAnswer.UntilOkAsync(broker, "/ready");
    }

    [Theory, MemberData(nameof(Limits))]
    public async Task One_address_that_takes_all_connections_locks_nobody_else_out(string limit)
    {
        await using var broker = await StartAsync(limit);
        List<RawConnection> crowd = [];
        try
        {
            var health = await FillAsync(broker, crowd, () => IPAddress.Loopback, "/health", a => a.Body.Contains("connections_at_limit", StringComparison.Ordinal));

            using var other = await TryConnectAsync(broker, IPAddress.Parse("127.0.0.2"));
            Assert.NotNull(other);
            Assert.Equal("degraded", (string?)health.Json()["status"]);
            await HealthAnswer.UntilOkAsync(broker, "/ready");
            // The crowd has lost its newest connection, and cannot take it back.
            await Assert.ThrowsAnyAsync<IOException>(() => AskAsync(crowd[^1]));
            Assert.Null(await TryConnectAsync(broker, IPAddress.Loopback));
            foreach (var connection in crowd[..^1].Append(other))
            {
                await AskAsync(connection);
            }
        }
        finally
        {
            crowd.ForEach(c => c.Dispose());
        }
    }

    private static async Task<BrokerProcess> StartAsync(string limit)
    {
        SuiteEnvironment.OnlyFlyMQ();
        return await BrokerProcess.StartAsync(limit == OpenFiles
            ? new BrokerSettings { Wrapper = ["sh", "-c", "ulimit -n 600 && exec \"$@\"", "sh"] }
            : new BrokerSettings { FlyMQ = new Dictionary<string, string> { [limit] = limit == "network.max_connections" ? "20" : "1048576" } });
    }

    // Adds a client whenever there is room, until the broker says that there is none.
    private static async Task<HealthAnswer> FillAsync(BrokerProcess broker, List<RawConnection> crowd, Func<IPAddress> address, string path, Predicate<HealthAnswer> isFull)
    {
        // The connection by which the test saw the start must not leave room later on.
        await HealthAnswer.UntilAsync(broker, "/health", a => a.Status == 200 && (int)a.Json()["checks"]!["connections"]!["open"]! == 0);
        for (var end = DateTime.UtcNow.AddSeconds(20); ; await Task.Delay(20, Cancel))
        {
            while (await TryConnectAsync(broker, address()) is { } connection)
            {
                crowd.Add(connection);
            }

            var answer = await HealthAnswer.OfAsync(broker, path);
            if (answer is not null && isFull(answer))
            {
                return answer;
            }

            Assert.True(DateTime.UtcNow < end, $"{path} says {answer} with {crowd.Count} connections");
        }
    }

    private static async Task<RawConnection?> TryConnectAsync(BrokerProcess broker, IPAddress from)
    {
        RawConnection? connection = null;
        try
        {
            connection = await RawConnection.OpenAsync(broker.Port, from, Cancel);
            await AskAsync(connection);
            return connection;
        }
        catch (Exception refused) when (refused is IOException or SocketException)
        {
            connection?.Dispose();
            return null;
        }
    }

    private static async Task AskAsync(RawConnection connection)
    {
        await connection.SendAsync(Frames.ApiVersions(1), Cancel);
        await connection.ReceiveAsync(Cancel);
    }
}
