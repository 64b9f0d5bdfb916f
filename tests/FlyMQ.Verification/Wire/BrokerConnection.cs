using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol.Messages;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Wire;

/// <summary>
/// One connection to the broker under test. Several requests may wait for their answers, which come in order. A response that holds records is valid until the
/// next one is received. Not thread-safe.
/// </summary>
internal sealed class BrokerConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly ArrayBufferWriter<byte> _frame = new(1 << 16);
    private readonly string _clientId;
    private byte[] _received = new byte[1 << 16];
    private CancellationTokenSource _patience = new();
    private int _lastSent;
    private int _lastAnswered;

    private BrokerConnection(Socket socket, string clientId, int life)
    {
        _socket = socket;
        _clientId = clientId;
        Life = life;
    }

    /// <summary>The life of the broker that it leads to.</summary>
    public int Life { get; }

    /// <summary>The node of a cluster that it leads to.</summary>
    public int Node { get; private init; } = Route.NoNode;

    /// <summary>After this time without an answer the connection counts as broken. Null for a client that waits.</summary>
    public TimeSpan? GivesUpAfter { get; set; }

    /// <summary>Connects to a node of a cluster; null if it takes no connection now.</summary>
    public static async Task<BrokerConnection?> TryOpenAsync(IPEndPoint address, int node, int life, string clientId)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(3));
        try
        {
            await socket.ConnectAsync(address, timeout.Token);
            return new BrokerConnection(socket, clientId, life) { Node = node };
        }
        catch (Exception away) when (away is SocketException or OperationCanceledException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>Waits until the broker is up, then connects.</summary>
    public static async Task<BrokerConnection> OpenAsync(BrokerUnderTest broker, string clientId, CancellationToken cancel)
    {
        while (true)
        {
            var life = await broker.UpAsync(cancel);
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, broker.Port), cancel);
                if (broker.Life == life)
                {
                    return new BrokerConnection(socket, clientId, life);
                }
            }
            catch (SocketException)
            {
                // The broker has just gone.
                await Task.Delay(20, cancel);
            }

            socket.Dispose();
        }
    }

    public async Task<TResponse> AskAsync<TRequest, TResponse>(IRequestMessage<TRequest, TResponse> request, short version)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        await SendAsync(request, version);
        return await ReceiveAsync<TResponse>(version);
    }

    /// <param name="request">What is asked.</param>
    /// <param name="version">In which version.</param>
    /// <param name="isAnswered">False for a produce with acks=0.</param>
    public async Task SendAsync<TRequest, TResponse>(IRequestMessage<TRequest, TResponse> request, short version, bool isAnswered = true)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        _frame.ResetWrittenCount();
        Frame.WriteRequest(_frame, version, isAnswered ? ++_lastSent : 0, _clientId, request);
        var cancel = BeginWaiting();
        try
        {
            for (var rest = _frame.WrittenMemory; !rest.IsEmpty;)
            {
                rest = rest[await _socket.SendAsync(rest, cancel)..];
            }
        }
        catch (OperationCanceledException)
        {
            throw Silence($"{TRequest.Api.Name}: the broker did not take the request");
        }
    }

    public async Task<TResponse> ReceiveAsync<TResponse>(short version)
        where TResponse : class, IResponseMessage<TResponse>
    {
        var cancel = BeginWaiting();
        try
        {
            await FillAsync(Frame.SizePrefix, cancel);
            var size = BinaryPrimitives.ReadInt32BigEndian(_received);
            if (_received.Length < size)
            {
                _received = new byte[size];
            }

            await FillAsync(size, cancel);
            var response = Frame.ReadResponse<TResponse>(new ReadOnlySequence<byte>(_received, 0, size), version, out var correlationId);
            return correlationId == ++_lastAnswered ? response : throw new InvalidDataException($"answer {correlationId} instead of {_lastAnswered}");
        }
        catch (OperationCanceledException)
        {
            throw Silence($"{TResponse.Api.Name}: no answer");
        }
    }

    public void Dispose()
    {
        _patience.Dispose();
        _socket.Dispose();
    }

    // Long, for the machine may be busy with other work: only a broker that has stopped answering takes so much.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private Exception Silence(string what) => GivesUpAfter is null
        ? new UnansweredException($"{what} within {Patience.TotalSeconds} s{(Node == Route.NoNode ? "" : $" (node {Node})")}")
        : new IOException(what);

    private CancellationToken BeginWaiting()
    {
        if (!_patience.TryReset())
        {
            _patience.Dispose();
            _patience = new CancellationTokenSource();
        }

        _patience.CancelAfter(GivesUpAfter ?? Patience);
        return _patience.Token;
    }

    private async ValueTask FillAsync(int count, CancellationToken cancel)
    {
        for (var filled = 0; filled < count;)
        {
            var read = await _socket.ReceiveAsync(_received.AsMemory(filled, count - filled), cancel);
            filled += read > 0 ? read : throw new IOException("the broker closed the connection");
        }
    }
}
