using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;

namespace FlyMQ.Broker.Tests.Network;

public sealed class SocketBlocksTests
{
    // A client that does not read its answer before its time to log in is over. The block would count until the broker restarts.
    [Fact]
    public async Task A_flush_that_is_cancelled_gives_its_blocks_back()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1 };
        await client.ConnectAsync(listener.LocalEndpoint);
        using var socket = await listener.AcceptSocketAsync();
        var memory = new ConnectionMemory(1 << 30, new RequestMemory(1 << 20));
        using var blocks = new BlockPool(memory);
        var writer = new SocketWriter(socket, blocks);
        using var over = new CancellationTokenSource();
        Task flushing;
        do
        {
            writer.Advance(writer.GetMemory().Length);
            flushing = writer.FlushAsync(over.Token).AsTask();
        }
        while (flushing.IsCompleted);

        Assert.Equal(BlockPool.BlockBytes, memory.Used);
        await over.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => flushing);
        Assert.Equal(0, memory.Used);
    }

    [Fact]
    public void The_blocks_of_as_many_requests_as_there_is_memory_for_are_used_again()
    {
        const int requestBytes = 64 << 20;
        using var blocks = new BlockPool(new ConnectionMemory(1 << 30, new RequestMemory(requestBytes)));
        var first = RentAll();
        first.ForEach(block => block.Dispose());

        Assert.Empty(RentAll().Except(first));

        List<System.Buffers.IMemoryOwner<byte>> RentAll() => [.. Enumerable.Range(0, requestBytes / BlockPool.BlockBytes).Select(_ => blocks.Rent())];
    }
}
