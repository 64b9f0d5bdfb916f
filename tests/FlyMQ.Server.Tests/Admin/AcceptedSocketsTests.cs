using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using FlyMQ.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin;

public sealed class AcceptedSocketsTests
{
    /// <summary>A flood of TLS hellos left 19,000 closed connections that had not ended. They filled the memory, and no Kafka client could connect.</summary>
    [Fact]
    public async Task No_connection_begins_while_too_many_have_not_ended()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var sockets = Channel.CreateUnbounded<Socket>();
        for (var i = 0; i <= AcceptedSockets.MaxUnended; i++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
            sockets.Writer.TryWrite(await listener.AcceptSocketAsync());
        }

        await using var accepted = new AcceptedSockets(sockets.Reader, NullLoggerFactory.Instance);
        for (var i = 0; i < AcceptedSockets.MaxUnended; i++)
        {
            await (await accepted.AcceptAsync())!.DisposeAsync();
        }

        var next = accepted.AcceptAsync().AsTask();
        Assert.False(next.IsCompleted);
        accepted.Ended();
        await (await next.WaitAsync(TimeSpan.FromSeconds(15)))!.DisposeAsync();
    }
}
