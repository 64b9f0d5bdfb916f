using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Limits;

/// <summary>The operator has allowed connections more memory than the heap has. That stands for any fault that fills the heap.</summary>
[Trait("long", "limits")]
public sealed class FullHeap
{
    private const string LastWords = "The heap is full, so the broker ends.";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>A broker went on after its heap had been full. One address could never produce again, and the probes saw nothing.</summary>
    [Fact]
    public async Task A_broker_whose_heap_is_full_says_so_and_ends()
    {
        SuiteEnvironment.OnlyFlyMQ();
        // The runtime itself may abort the process before the log has met the full heap.
        for (var attempt = 0; attempt < 10; attempt++)
        {
            await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
            {
                Wrapper = ["env", $"DOTNET_GCHeapHardLimit={32 << 20:X}"],
                FlyMQ = new Dictionary<string, string> { ["network.connection_memory_bytes"] = "8000000000", ["network.request_memory_bytes"] = "8000000000" },
            });

            Assert.NotEqual(0, await FillAsync(broker));

            if ((await File.ReadAllTextAsync(broker.LogFile, Cancel)).Contains(LastWords, StringComparison.Ordinal))
            {
                return;
            }
        }

        Assert.Fail($"No broker wrote '{LastWords}'");
    }

    /// <summary>Opens connections with unfinished requests until the broker has ended.</summary>
    /// <returns>The exit code.</returns>
    private static async Task<int> FillAsync(BrokerProcess broker)
    {
        byte[] unfinished = [0, 0, 0xEA, 0x60, .. new byte[59_000]];
        List<RawConnection> clients = [];
        // A broker that accepts no more leaves its clients waiting.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        limit.CancelAfter(TimeSpan.FromSeconds(30));
        try
        {
            for (var i = 0; i < 10_000 && broker.IsRunning && !limit.IsCancellationRequested; i++)
            {
                try
                {
                    clients.Add(await RawConnection.OpenAsync(broker.Port, IPAddress.Parse($"127.0.1.{(i % 200) + 1}"), limit.Token));
                    await clients[^1].SendAsync(unfinished, limit.Token);
                }
                catch (Exception error) when (error is IOException or SocketException or OperationCanceledException)
                {
                    // The broker closes connections for which it finds no memory, and then all of them.
                }
            }

            return await broker.ExitedAsync();
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }
}
