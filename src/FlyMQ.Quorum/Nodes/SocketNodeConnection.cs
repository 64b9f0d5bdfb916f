#pragma warning disable RS0030 // The connections between nodes are the one use of sockets below the broker.
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using FlyMQ.Base.Buffers;

namespace FlyMQ.Quorum.Nodes;

/// <inheritdoc/>
internal sealed class SocketNodeConnection(SocketNodeNetwork network, int nodeId) : INodeConnection
{
    /// <summary>For each address of a host. Linux repeats its first packet after one second.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1.5);

    private readonly CancellationTokenSource _disposed = new();
    private volatile NodeLink? _link;
    private volatile string _address = "";

    // A handshake may take longer than a request is allowed to. It goes on then, and serves the next request.
    private volatile Task<NodeLink>? _connecting;
    private volatile NodeLink? _greeting;
    private SilenceTimer? _silence;

    /// <summary>The socket of the last request, which was answered, and where it leads.</summary>
    public (NodeLink Link, string Address) Link => (_link!, _address);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadOnlyMemory<byte>> AskAsync(
        NodeApi api,
        ReadOnlyMemory<byte> request,
        CancellationToken cancellation
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Length, FrameBuffer.MaxBytes, nameof(request));
        cancellation.ThrowIfCancellationRequested();
        var link = OpenLink() ?? await ConnectedAsync(cancellation).ConfigureAwait(false);
        (NodeApi Api, ReadOnlyMemory<byte> Body) answer;
        try
        {
            await link.WriteAsync(api, request, cancellation).ConfigureAwait(false);
            answer = await link.ReadAsync(FrameBuffer.MaxBytes, cancellation).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Drop(link);
            cancellation.ThrowIfCancellationRequested();
            if (NodeLink.IsFailure(error))
            {
                throw Failure(error);
            }

            throw;
        }

        return answer.Api == api ? answer.Body : throw new IOException($"{_address} does not serve {api} yet");
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadOnlyMemory<byte>> AskAsync(
        NodeApi api,
        ReadOnlyMemory<byte> request,
        TimeSpan silence,
        CancellationToken cancellation
    )
    {
        var timer = _silence ??= new SilenceTimer(network.Time, Sample);
        var wait = timer.Start(silence, request.Length);
        var isAnswered = false;
        try
        {
            using var linked = cancellation.UnsafeRegister(static w => ((CancellationTokenSource)w!).Cancel(), wait);
            var answer = await AskAsync(api, request, wait.Token).ConfigureAwait(false);
            isAnswered = true;
            return answer;
        }
        catch (OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new IOException($"no answer within {silence.TotalMilliseconds:0} ms");
        }
        finally
        {
            timer.Stop(isAnswered);
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        if (_link is { } link)
        {
            // A request that waits fails now.
            network.Close(link);
        }
    }

    private (long Bytes, bool IsConnected) Sample() =>
        _link is { } link ? (link.BytesMoved, true) : (_greeting?.BytesMoved ?? 0, false);

    private NodeLink? OpenLink()
    {
        if (_link is not { } link)
        {
            return null;
        }

        try
        {
            if (!link.IsClosedByPeer && _address == network.AddressOf(nodeId))
            {
                return link;
            }
        }
        catch (Exception error) when (NodeLink.IsFailure(error))
        {
            // A new connection tells what is wrong.
        }

        Drop(link);
        return null;
    }

    private void Drop(NodeLink link)
    {
        _link = null;
        network.Close(link);
        link.Dispose();
    }

    private async ValueTask<NodeLink> ConnectedAsync(CancellationToken cancellation)
    {
        // The failure of an attempt that nobody has waited for may be long past.
        var connecting = _connecting is { IsCompleted: false } running ? running : _connecting = ConnectAsync();
        return await connecting.WaitAsync(cancellation).ConfigureAwait(false);
    }

    private async Task<NodeLink> ConnectAsync()
    {
        _address = network.AddressOf(nodeId) ?? throw new IOException($"the address of node {nodeId} is not known");
        using var late = new CancellationTokenSource(SocketNodeNetwork.HandshakeTimeout, network.Time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _disposed.Token, network.Stopped);
        NodeLink? link = null;
        try
        {
            _greeting = link = new NodeLink(await OpenSocketAsync(wait.Token).ConfigureAwait(false));
            network.Watch(link);
            if (network.Tls is { } tls)
            {
                await link.Encrypt().AuthenticateAsClientAsync(tls.Client, wait.Token).ConfigureAwait(false);
            }

            await network.Hello.WriteAsync(link, wait.Token).ConfigureAwait(false);
            var answer = await NodeHello.ReadAsync(link, wait.Token).ConfigureAwait(false);
            network.Hello.RequireAnswerOf(nodeId, _address, answer);
            if (network.ObjectionTo(answer) is { } objection)
            {
                throw new NodeMismatchException(objection) { IsPeerTooOld = answer.IsTooOld };
            }

            _link = link;
            // A call of Dispose may have missed the link.
            Interlocked.MemoryBarrier();
            wait.Token.ThrowIfCancellationRequested();
            return link;
        }
        catch (Exception error)
        {
            if (link is not null)
            {
                Drop(link);
            }

            throw error switch
            {
                NodeMismatchException mismatch => mismatch,
                AuthenticationException => new NodeMismatchException(
                    $"{_address} does not know this node's cluster secret (the TLS handshake failed)",
                    inner: error
                ),
                OperationCanceledException => new IOException($"{_address} does not answer"),
                _ => Failure(error),
            };
        }
        finally
        {
            _greeting = null;
        }
    }

    private async Task<Socket> OpenSocketAsync(CancellationToken cancellation)
    {
        var address = NodeHello.EndPointOf(_address);
        IPEndPoint[] targets = address is DnsEndPoint named
            ?
            [
                .. (await Dns.GetHostAddressesAsync(named.Host, cancellation).ConfigureAwait(false)).Select(
                    ip => new IPEndPoint(ip, named.Port)
                ),
            ]
            : [(IPEndPoint)address];
        Exception failure = new SocketException((int)SocketError.HostNotFound);
        foreach (var target in targets)
        {
            using var late = new CancellationTokenSource(ConnectTimeout, network.Time);
            using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellation);
            Socket? socket = null;
            try
            {
                socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(target, wait.Token).ConfigureAwait(false);
                // If nobody listens on a port of this machine, Linux may pick that very port and connect it to itself.
                return target.Equals(socket.LocalEndPoint)
                    ? throw new SocketException((int)SocketError.ConnectionRefused)
                    : socket;
            }
            catch (Exception error) when (error is SocketException or OperationCanceledException)
            {
                socket?.Dispose();
                failure = error;
            }
        }

        throw failure;
    }

    private IOException Failure(Exception error) => new($"{_address}: {error.GetBaseException().Message}", error);
}
