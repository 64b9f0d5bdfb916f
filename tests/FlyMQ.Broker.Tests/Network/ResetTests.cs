using FlyMQ.Broker.Tests.Running;
using FlyMQ.Storage;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>A client that closes its socket while an answer is unread resets the connection.</summary>
public sealed class ResetTests : IAsyncLifetime
{
    private readonly HeldBroker _broker = new();

    public ValueTask InitializeAsync() => _broker.InitializeAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    /// <summary>The transport's pipe reported the reset instead of the requests that it had received before.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(100)]
    public async Task Requests_that_arrived_before_a_reset_are_carried_out(int later)
    {
        string[] values = [.. Enumerable.Range(0, 2 + later).Select(i => $"record {i}")];
        await using var reader = await _broker.ConnectAsync();
        await reader.CreateAsync("orders");
        await using var gone = await _broker.ConnectAsync();
        var room = _broker.Logs.Room = new TaskCompletionSource();
        try
        {
            // The logs hold up the second produce.
            await gone.AppendAsync("orders", Batches.Of(values[0]));
            await SendAsync(values[1..2]);
            await Until.TrueAsync(() => Task.FromResult(_broker.Logs.RoomWaits == 2), "the produce that waits");
            await SendAsync(values[2..]);
            gone.Reset();
            // The transport has the time to meet the reset, if it reads on.
            await Task.Delay(200);
        }
        finally
        {
            room.SetResult();
        }

        await Until.TrueAsync(() => Task.FromResult(_broker.Broker.ActiveConnections == 1), "the end of the connection");
        Assert.Equal(values.Length, (await reader.ListOffsetAsync("orders", -1)).Offset);
        Assert.Equal(values, (await reader.FetchAsync(Fetch("orders", 0))).Values());

        Task SendAsync(string[] some) => gone.SendBytesAsync(some.SelectMany(value => gone.Encode(Produce("orders", Batches.Of(value), acks: 0), 9).Frame).ToArray());
    }

    private sealed class HeldBroker : TestBroker
    {
        public HeldLogs Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node) => node with { Logs = Logs = new HeldLogs((LogStore)node.Logs) };
    }
}
