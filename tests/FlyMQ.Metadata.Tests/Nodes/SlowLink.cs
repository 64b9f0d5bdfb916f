using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Metadata.Tests.Nodes;

/// <summary>A proxy on loopback that limits the speed of each connection. Its own buffers hide what it holds.</summary>
internal sealed class SlowLink : IAsyncDisposable
{
    public const int Unlimited = int.MaxValue;

    private const int StepsPerSecond = 50;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _running;

    public SlowLink(IPEndPoint target)
    {
        _listener.Start();
        _running = AcceptAsync(target);
    }

    public IPEndPoint Address => (IPEndPoint)_listener.LocalEndpoint;

    /// <summary>Bytes a second towards the target. With 0 nothing passes.</summary>
    public int RequestRate { get; set; } = Unlimited;

    /// <summary>Bytes a second from the target.</summary>
    public int AnswerRate { get; set; } = Unlimited;

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
    }

    private static async Task CopyAsync(Socket from, Socket to, Func<int> rate, CancellationToken ended)
    {
        var buffer = new byte[64 << 10];
        while (await from.ReceiveAsync(buffer, ended) is > 0 and var read)
        {
            for (var sent = 0; sent < read; )
            {
                var step = Math.Min(read - sent, rate() / StepsPerSecond);
                sent += await to.SendAsync(buffer.AsMemory(sent, step), ended);
                await Task.Delay(rate() == Unlimited ? 0 : 1000 / StepsPerSecond, ended);
            }
        }
    }

    private async Task AcceptAsync(IPEndPoint target)
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(CarryAsync(await _listener.AcceptSocketAsync(_ended.Token), target));
            }
        }
        finally
        {
            await Task.WhenAll(connections);
        }
    }

    // The end of either direction ends both, and what the proxy still holds is lost.
    private async Task CarryAsync(Socket caller, IPEndPoint target)
    {
        using var accepted = caller;
        using var callee = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
        caller.NoDelay = true;
        await callee.ConnectAsync(target, closed.Token);
        await Task.WhenAny(
            CopyAsync(caller, callee, () => RequestRate, closed.Token),
            CopyAsync(callee, caller, () => AnswerRate, closed.Token)
        );
        await closed.CancelAsync();
    }
}
