using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests;

public sealed class PipelinedHttpTests
{
    /// <summary>Kestrel works through all that a closed connection has left. A thousand such connections to the metrics port filled the heap.</summary>
    [Fact]
    public async Task The_requests_that_a_closed_connection_has_left_are_dropped()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (begun, ended, handled) = (new TaskCompletionSource(), new TaskCompletionSource(), 0);
        await using var host = new KestrelHost(NullLoggerFactory.Instance, kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Use(next => async connection =>
        {
            await next(connection);
            ended.SetResult();
        })));
        await host.StartAsync(
            async context =>
            {
                handled++;
                begun.TrySetResult();
                await Task.Delay(Timeout.Infinite, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            },
            cancel);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, new Uri(host.Urls.Single()).Port, cancel);

        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET / HTTP/1.1\r\nHost: x\r\n\r\n", 500))), cancel);
        await begun.Task.WaitAsync(TimeSpan.FromSeconds(30), cancel);
        client.Client.Shutdown(SocketShutdown.Send);

        await ended.Task.WaitAsync(TimeSpan.FromSeconds(30), cancel);
        await host.StopAsync(cancel);
        Assert.Equal(1, handled);
    }
}
