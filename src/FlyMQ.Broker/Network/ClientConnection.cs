using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Wire;
using FlyMQ.Records;
using FlyMQ.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace FlyMQ.Broker.Network;

/// <summary>
/// One client's connection, which starts requests in order and answers them in order. It has two loops. The receive loop gives each request to the <see cref="RequestStarter"/>, and writes the answer
/// if there is one at once. Otherwise it passes the request to the loop of the <see cref="AnswerQueue"/>, which waits for the answer. Meanwhile the receive loop may start further produces.
/// Any other request waits until all before it are answered, so a connection holds only one such response.
/// </summary>
internal sealed class ClientConnection
{
    // Requests up to this size fit into the connection's receive buffer.
    private const int UnchargedRequestBytes = BlockPool.BlockBytes;

    /// <summary>How long a client may take to read its last answers before the broker closes the connection.</summary>
    public static readonly TimeSpan LastAnswersTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a connection may keep a thread with requests that are answered at once. Then it is the turn of others.</summary>
    internal static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(2);

    private readonly ConnectionContext _connection;
    private readonly ClientInfo _client;
    private readonly NetworkLimits _limits;
    private readonly ConnectionServices _services;
    private readonly RequestMemory _memory;
    private readonly NetworkEvents _events;
    private readonly TimeProvider _time;
    private readonly ResponseWriter _output;
    private readonly AnswerQueue _answers;
    private readonly LargeRequestReader _large;
    private readonly RequestStarter _starter;
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationTokenSource _receiving = new();
    private readonly CancellationTokenSource _givenUp = new();
    private int _handling;
    private long _handled;
    private long _partReceivedAt;
    private long _lastActive;
    private volatile bool _draining;
    private volatile bool _failed;
    private volatile bool _stalled;
    private string? _closeReason;

    public ClientConnection(ConnectionContext connection, ClientInfo client, NetworkLimits limits, ConnectionServices services)
    {
        client.Threads = services.ConnectionMemory.Threads;
        _connection = connection;
        _client = client;
        _limits = limits;
        _services = services;
        (_memory, _events, _time) = (services.Memory, services.Events, services.Time);
        client.Sasl?.Renewed = OnRenewed;
        (client.GivenUp, client.Socket) = (_givenUp.Token, connection.Features.Get<IConnectionSocketFeature>()?.Socket);
        client.BusySince = _lastActive = _time.GetTimestamp();
        var patience = TimeSpan.FromMilliseconds(limits.RequestStallMs);
        _output = new ResponseWriter(SocketWriter.OutputOf(connection, services.Blocks), client, services, patience, _ending.Token)
        {
            Queue = connection.Features.Get<SendQueue>(),
            SendFailed = ClientHasGone,
        };
        _answers = new AnswerQueue(_output, services.ConnectionMemory, limits.MaxInFlightRequests, _time, EndAsync, _ending.Token);
        var progress = new TransferProgress(_time, patience) { LongestPause = limits.LongestIdle };
        _large = new LargeRequestReader(this, connection.Transport.Input, _answers, _memory, progress, _ending.Token, _receiving.Token);
        _starter = new RequestStarter(this, connection.Transport.Input, _answers, services, _ending.Token);
    }

    public ClientInfo Client => _client;

    /// <summary>Requests that are started and not answered yet.</summary>
    public int InFlight => Volatile.Read(ref _handling) + _answers.Count;

    /// <summary>One side has ended the connection, or it has failed. Its loops are about to end.</summary>
    public bool IsEnding => _ending.IsCancellationRequested;

    /// <summary>A request or the transport has failed, so the connection has to end.</summary>
    public bool HasFailed => _failed;

    /// <summary>No further request is started.</summary>
    public bool IsDraining => _draining;

    /// <summary>The client waits for the broker, or is in the middle of a large request.</summary>
    public bool IsBusy => _large.IsBusy || InFlight > 0;

    /// <summary>The time since the last answer.</summary>
    public TimeSpan Idle => _time.GetElapsedTime(Math.Max(Volatile.Read(ref _lastActive), _answers.LastSentAt));

    /// <summary>Null in tests without one.</summary>
    public Socket? Socket => _client.Socket;

    /// <summary>The bytes of all requests that were handled, the one included that is being handled.</summary>
    public long Handled => Volatile.Read(ref _handled);

    /// <summary>Others wait for memory that the client's next request has taken. It goes on when the client has read the answers before it.</summary>
    public bool HoldsUpByNotReading => _large.HoldsUpOthers;

    /// <summary>Clients of other addresses wait for memory, and this client's newest request holds some.</summary>
    public bool HoldsUpOtherAddresses => _large.HoldsUpOtherAddresses;

    /// <summary>The client is too slow with a large request, or holds memory with a part of a small one while it is short. Read once a second, by the heartbeat only.</summary>
    public bool HasStalledRequest => _large.HasStalled(_services.ConnectionMemory.IsShort)
        || (_services.ConnectionMemory.IsShort && !IsBusy && Volatile.Read(ref _partReceivedAt) is not 0 and var since && _time.GetElapsedTime(since).TotalMilliseconds > _limits.RequestStallMs);

    /// <summary>The heartbeat has found the request too slow that is arriving.</summary>
    public bool IsStalled => _stalled;

    /// <summary>Serves the client until one side ends it. Never throws.</summary>
    public async Task RunAsync()
    {
        using var closed = _connection.ConnectionClosed.UnsafeRegister(static state => ((CancellationTokenSource)state!).Cancel(), _ending);
        _connection.Features.Get<IConnectionHeartbeatFeature>()?.OnHeartbeat(static state => ((ConnectionHeartbeat)state).Beat(), new ConnectionHeartbeat(this, _connection, _output, _limits, _services));
        var answering = _answers.RunAsync();
        try
        {
            await ReceiveAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Report(e, "receiving");
        }

        _answers.Complete();
        await answering.ConfigureAwait(false);
        _client.Traces.End();
        var sending = SendLastAsync();
        var isOver = await EndsInTimeAsync(sending).ConfigureAwait(false);
        await _ending.CancelAsync().ConfigureAwait(false);
        if (!isOver)
        {
            _connection.Abort(new ConnectionAbortedException(_closeReason ?? "The client does not read its last responses."));
            // TLS writes its own last bytes after this method, and must not meet a write of ours.
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Larger requests are charged to the memory of requests as their bytes arrive. While connections are short of memory, these are all that need more than a small block.</summary>
    private int UnchargedNow => _services.ConnectionMemory.IsShort ? BlockPool.SmallBytes : UnchargedRequestBytes;

    /// <summary>
    /// The connection ends, or its client has closed it. While a request waits, further bytes and the close stay unread in the socket or below TLS. Only then is it worth a system call to ask the socket.
    /// </summary>
    private bool HasEnded => Peers.HasGone(_time.GetElapsedTime(_client.BusySince) > Turn ? Socket : null, _ending.Token);

    /// <summary>Starts no further request, answers those under way, and closes the connection.</summary>
    public void Drain()
    {
        _draining = true;
        _receiving.Cancel();
        _connection.Transport.Input.CancelPendingRead();
    }

    /// <summary>Breaks the connection off, as a failing network would. Requests under way get no answer.</summary>
    public void Abort() => _connection.Abort(new ConnectionAbortedException("The connection was dropped."));

    /// <summary>The client has gone, and the transport does not notice while requests wait to be read. Ends the wait for the answer to the one that is being handled.</summary>
    public void ClientHasGone() => _ = _ending.CancelAsync();

    /// <summary>The client has gone long ago, and others need its place or its memory. Drops the requests that it has left.</summary>
    public void GiveUp()
    {
        if (!_givenUp.IsCancellationRequested)
        {
            _events.GivenUp(_client.ConnectionId, _client.Remote);
            DropRequests();
        }
    }

    /// <summary>Starts no further request, and ends the waits of produces with acks=0.</summary>
    public void DropRequests()
    {
        Drain();
        _ = _givenUp.CancelAsync();
    }

    /// <summary>Ends the connection because of the request that is arriving.</summary>
    public void EndStalledRequest()
    {
        _stalled = true;
        _connection.Transport.Input.CancelPendingRead();
    }

    /// <summary>Looks whether the client's session is over. Its next request has to be a handshake then. Requests do not look at the clock for this.</summary>
    public void EndSession()
    {
        if (_client.Sasl is { IsOver: true } sasl)
        {
            _starter.Dispatcher = _services.Gate!.Dispatcher;
            if (!sasl.IsOver)
            {
                // The client has renewed it at the same moment.
                _starter.Dispatcher = _services.Dispatcher;
            }
        }
    }

    /// <summary>Drains the connection because a handler has asked for it.</summary>
    public void Close(string reason)
    {
        NoteClosing(reason);
        Drain();
    }

    /// <summary>Notes that the connection has failed, and logs why unless the client has just gone.</summary>
    public void Report(Exception e, string api)
    {
        _failed = true;
        switch (e)
        {
            case CloseConnectionException or MalformedMessageException or RecordsGoneException:
                NoteClosing(e.Message);
                break;
            // The client has disconnected, which is no error.
            case ConnectionResetException or ConnectionAbortedException or OperationCanceledException:
            // TLS has exceptions of its own for that.
            case IOException or ObjectDisposedException when _client.Protocol.IsEncrypted && (Socket is not { } socket || Peers.HasGone(socket)):
                break;
            // OpenSSL encrypts nothing after the client has sent a corrupt TLS record. The type of its exception is not public.
            case IOException { InnerException: { } cause } when cause.GetType().Name == "SslException":
                NoteClosing($"Its TLS session is broken. {cause.Message}");
                break;
            default:
                _closeReason ??= e.Message;
                _events.RequestFailed(e, _client.ConnectionId, _client.Remote, _client.ClientId, api);
                break;
        }
    }

    private void NoteClosing(string reason)
    {
        _closeReason ??= reason;
        _events.Closing(_client.ConnectionId, _client.Remote, _client.ClientId, reason);
    }

    private async Task ReceiveAsync()
    {
        var input = _connection.Transport.Input;
        // The bytes of the next request that an earlier read has examined. The pipe does not go back.
        var examined = 0L;
        _starter.BeginTurn();
        while (!_draining)
        {
            if (!input.TryRead(out var result))
            {
                var hadEnded = HasEnded;
                // Nothing of the client is left to wait behind its next fetch.
                _client.MayWait = true;
                await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
                result = await input.ReadAsync().ConfigureAwait(false);
                // Bytes that come after the end were sent before it, and have waited in the socket.
                if (!hadEnded)
                {
                    _starter.BeginBurst();
                }

                _starter.BeginTurn();
            }

            var arrivedAt = _time.GetTimestamp();
            var buffer = result.Buffer;
            var large = 0;
            while (!_draining && TryReadSize(buffer, out var size))
            {
                if (buffer.Length < Frame.SizePrefix + size)
                {
                    large = size > UnchargedNow ? size : 0;
                    break;
                }

                await ServeAsync(buffer.Slice(Frame.SizePrefix, size), arrivedAt).ConfigureAwait(false);
                if (_failed)
                {
                    return;
                }

                examined = 0;
                if (_starter.IsFrameGivenBack)
                {
                    break;
                }

                buffer = buffer.Slice(Frame.SizePrefix + size);
            }

            if (_starter.IsFrameGivenBack)
            {
                _starter.IsFrameGivenBack = false;
                continue;
            }

            if (large > 0)
            {
                // Nothing else is marked as examined, so that the next read returns at once with what is here.
                input.AdvanceTo(buffer.Start, buffer.GetPosition(Math.Max(Frame.SizePrefix, examined)));
                examined = 0;
                await ReceiveLargeAsync(large).ConfigureAwait(false);
                if (_failed)
                {
                    return;
                }

                continue;
            }

            var isPart = buffer.Length > 0;
            if (isPart && _stalled)
            {
                throw new CloseConnectionException($"A request arrives too slowly: {buffer.Length} bytes of it are here, and connections are short of memory (network.connection_memory_bytes).");
            }

            _stalled = false;
            if (!isPart || _partReceivedAt == 0)
            {
                // The time of the first byte: a client could send one now and then.
                Volatile.Write(ref _partReceivedAt, isPart ? arrivedAt : 0);
            }

            examined = buffer.Length;
            input.AdvanceTo(buffer.Start, buffer.End);
            if (result.IsCompleted)
            {
                if (buffer.Length > 0 && !_draining)
                {
                    throw new CloseConnectionException($"The connection ended in the middle of a request, {buffer.Length} bytes into it.");
                }

                break;
            }
        }

        await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
    }

    /// <summary>Reads a large request as fast as there is memory for its bytes, and starts it when all have arrived.</summary>
    private async ValueTask ReceiveLargeAsync(int size)
    {
        await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
        using var share = _memory.Begin(_client.Network, size);
        Volatile.Write(ref _partReceivedAt, 0);
        // A request that breaks off leaves its blocks behind. For one that arrives, its line decides.
        (_stalled, _starter.LeavesMuch) = (false, size > RequestTurns.OrdinaryProduceBytes);
        try
        {
            if (await _large.ReadAsync(size, share, _starter.Dispatcher).ConfigureAwait(false) is { } frame)
            {
                await ServeAsync(frame, _time.GetTimestamp(), share).ConfigureAwait(false);
                _starter.IsFrameGivenBack = false;
            }
        }
        finally
        {
            // A request that turns out malformed at its end leaves as much behind.
            if (_starter.LeavesMuch)
            {
                _memory.Leftovers.Look();
            }
        }
    }

    private bool TryReadSize(in ReadOnlySequence<byte> buffer, out int size)
    {
        size = 0;
        if (buffer.Length < Frame.SizePrefix)
        {
            return false;
        }

        Span<byte> bytes = stackalloc byte[Frame.SizePrefix];
        buffer.Slice(0, Frame.SizePrefix).CopyTo(bytes);
        size = BinaryPrimitives.ReadInt32BigEndian(bytes);
        return size >= RequestHeader.FixedSize && size <= _limits.SocketRequestMaxBytes
            ? true
            : throw new CloseConnectionException(OtherProtocols.Explain(size) ?? $"A request of {size} bytes; accepted: {RequestHeader.FixedSize} to {_limits.SocketRequestMaxBytes} (network.socket_request_max_bytes).");
    }

    /// <summary>Starts a request, and answers it or passes it to the answer loop.</summary>
    private async ValueTask ServeAsync(ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share = null)
    {
        _memory.Guard.Look();
        Volatile.Write(ref _handling, 1);
        Volatile.Write(ref _partReceivedAt, 0);
        Volatile.Write(ref _handled, _handled + Frame.SizePrefix + frame.Length);
        try
        {
            if (await _starter.StartAsync(frame, arrivedAt, share).ConfigureAwait(false) is { } started)
            {
                await _answers.AddAsync(started).ConfigureAwait(false);
                var pauseMs = started.Request.Context?.ThrottleMs ?? 0;
                var replicated = _client.Unreplicated?.WaitForRoomAsync() ?? Task.CompletedTask;
                if (pauseMs > 0 || !replicated.IsCompleted)
                {
                    await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
                    if (!_starter.IsFrameGivenBack)
                    {
                        // The request is done, and thousands of clients may pause.
                        _starter.GiveBack(frame, share);
                    }

                    if (pauseMs > 0)
                    {
                        await PauseAsync(pauseMs).ConfigureAwait(false);
                    }

                    // The next request waits in the socket, where it takes no memory from other clients.
                    await replicated.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            Volatile.Write(ref _lastActive, _time.GetTimestamp());
            Volatile.Write(ref _handling, 0);
        }

        if (_starter.IsTurnOver)
        {
            await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
            await _memory.Turns.Busy.YieldAsync(_client.Network);
            _starter.BeginTurn();
        }
    }

    /// <summary>
    /// Lets the client wait until the pause is over, the client has gone, or the broker stops. The requests that a client has left are carried out at once, and count for its next connection.
    /// Otherwise clients that send something and go would use up all places for connections.
    /// </summary>
    private async ValueTask PauseAsync(int pauseMs)
    {
        using var interrupted = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token, _receiving.Token);
        await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), _time, interrupted.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async ValueTask EndAsync(Exception e, string api)
    {
        Report(e, api);
        await _ending.CancelAsync().ConfigureAwait(false);
        // The receive loop may be waiting for bytes that never arrive.
        Drain();
    }

    /// <summary>Waits until the client's socket has taken the last answers. Without the time-out a client that does not read would keep its place for ever.</summary>
    /// <returns>Whether the transport has ended.</returns>
    private async ValueTask<bool> EndsInTimeAsync(Task sending)
    {
        try
        {
            await sending.WaitAsync(LastAnswersTimeout, _time).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
        catch (Exception e)
        {
            Report(e, "ending");
            return false;
        }
    }

    private async Task SendLastAsync()
    {
        try
        {
            await _answers.FlushIfOwnerAsync().ConfigureAwait(false);
            await Hangup.CloseWhenTakenAsync(_connection).ConfigureAwait(false);
        }
        finally
        {
            // After a time-out as well, as soon as the abort has ended the flush.
            _output.End();
        }
    }

    /// <summary>Called when the client has authenticated again, or has failed to (KIP-368). The answer is still sent.</summary>
    private void OnRenewed(bool succeeded)
    {
        if (succeeded)
        {
            _starter.Dispatcher = _services.Dispatcher;
        }
        else
        {
            _closeReason ??= _client.Sasl!.Failure;
            Drain();
        }
    }
}
