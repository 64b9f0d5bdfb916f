using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Health;

/// <summary>A broker that takes no further connection, for each of its limits.</summary>
public sealed class FullHouse
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("network.max_connections", "20")]
    [InlineData("network.connection_memory_bytes", "1048576")]
    public Task A_broker_that_refuses_every_connection_is_not_ready_and_names_the_key(string key, string value) =>
        ExpectAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { [key] = value } }, $"({key})");

    [Fact]
    public Task A_broker_without_file_handles_for_connections_is_not_ready_and_names_their_limit() =>
        ExpectAsync(new BrokerSettings { Wrapper = ["sh", "-c", "ulimit -n 600 && exec \"$@\"", "sh"] }, "ulimit -n");

    private static async Task ExpectAsync(BrokerSettings settings, string limit)
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(settings);
        // The connection by which the test saw the start must not leave a place later on.
        await HealthAnswer.UntilAsync(broker, "/health", a => a.Status == 200 && (int)a.Json()["checks"]!["connections"]!["open"]! == 0);
        List<RawConnection> crowd = [];
        try
        {
            // One client more whenever there is a place, until the broker says that there is none.
            HealthAnswer? ready;
            for (var end = DateTime.UtcNow.AddSeconds(20); (ready = await HealthAnswer.OfAsync(broker, "/ready"))?.Status != 503; await Task.Delay(20, Cancel))
            {
                Assert.True(DateTime.UtcNow < end, $"/ready says {ready} with {crowd.Count} connections");
                while (await TryConnectAsync(broker) is { } connection)
                {
                    crowd.Add(connection);
                }
            }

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

    private static async Task<RawConnection?> TryConnectAsync(BrokerProcess broker)
    {
        RawConnection? connection = null;
        try
        {
            connection = await RawConnection.OpenAsync(broker.Port, Cancel);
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
