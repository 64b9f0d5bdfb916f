using System.Buffers;
using System.IO.Pipelines;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Starts the requests of one <see cref="ClientConnection"/>. A request may have to wait first: for earlier answers, at the <see cref="RequestBrake"/>, for its turn, and for memory.
/// Only the connection's receive loop calls it, unless a member says otherwise.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="input">Holds the frames of the requests.</param>
/// <param name="answers">The answers that are not sent yet.</param>
/// <param name="services">The services that all connections share.</param>
/// <param name="ending">One side has ended the connection.</param>
internal sealed class RequestStarter(ClientConnection connection, PipeReader input, AnswerQueue answers, ConnectionServices services, CancellationToken ending)
{
    /// <summary>Kafka carries out about so many requests of a closed connection. Then one of its answers fails.</summary>
    private const int StartedInAnyCase = 2;

    /// <summary>The objects of a produce take at most this many times its size. An empty topic has 3 bytes in the request, and 200 in memory.</summary>
    private const int MaxGrowthOfProduce = 67;

    /// <summary>A turn outside the thread pool ends after so many produces. The thread of the sockets serves connections as they come, so thousands of them could each take a whole turn.</summary>
    private const int MaxWeightOutsidePool = 16;

    /// <summary>Any other request counts as so many produces. Ordinary clients send only produces in long bursts.</summary>
    private const int WeightOfOther = 4;

    private readonly ClientInfo _client = connection.Client;
    private readonly RequestMemory _memory = services.Memory;
    private readonly TimeProvider _time = services.Time;
    private RequestDispatcher _dispatcher = services.Dispatcher;
    private long _turnBegan;
    private long _weightInTurn;
    private long _startedInBurst;

    /// <summary>Knows every API. While a session is over, it knows only those by which the client can renew it. Any thread may set it.</summary>
    public RequestDispatcher Dispatcher { get => _dispatcher; set => Interlocked.Exchange(ref _dispatcher, value); }

    /// <summary>The input is already past the frame of the last request.</summary>
    public bool IsFrameGivenBack { get; set; }

    /// <summary>The last request leaves many objects behind.</summary>
    public bool LeavesMuch { get; set; }

    /// <summary>The connection has kept its thread for more than a <see cref="ClientConnection.Turn"/>, or for too many requests.</summary>
    public bool IsTurnOver =>
        _time.GetElapsedTime(_turnBegan) > ClientConnection.Turn || (_weightInTurn >= MaxWeightOutsidePool && connection.Socket is not null && !Thread.CurrentThread.IsThreadPoolThread);

    /// <summary>Called after each wait, because the connection keeps no thread while it waits.</summary>
    public void BeginTurn() => (_turnBegan, _weightInTurn) = (_time.GetTimestamp(), 0);

    /// <summary>Called when bytes arrive while no request waits. A burst lasts until the connection has nothing left to read.</summary>
    public void BeginBurst() => (_client.BusySince, _startedInBurst) = (_time.GetTimestamp(), 0);

    /// <param name="share">The memory that a large request is charged for. It is given back with the frame.</param>
    /// <returns>Null when the request was dropped, or has failed and the connection has to end.</returns>
    public async ValueTask<AnswerQueue.Pending?> StartAsync(ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share)
    {
        if (answers.HasGap && RequestTurns.OnlyAsks(RequestDispatcher.KeyOf(frame)))
        {
            GiveBack(frame, share);
            return null;
        }

        var chargedBytes = Math.Max(AnswerQueue.MaxBytes, frame.Length);
        var answerBytes = _dispatcher.EstimateAnswerBytes(frame, chargedBytes);
        _weightInTurn += answerBytes is null ? WeightOfOther : 1;
        if (!answers.HasRoomFor(answerBytes))
        {
            await answers.AllAnsweredAsync().ConfigureAwait(false);
        }

        if (++_startedInBurst > StartedInAnyCase && IsOutdated(RequestDispatcher.KeyOf(frame)))
        {
            Drop(frame, share);
            return null;
        }

        if (answerBytes is null)
        {
            // The client may never take the earlier answers. A request that was done meanwhile would hold records and objects that nobody counts. Only the answers of produces are counted.
            await answers.FlushIfOwnerAsync().ConfigureAwait(false);
        }

        if (_memory.Guard.IsExhausted && !await TryPassBrakeAsync(frame).ConfigureAwait(false))
        {
            Drop(frame, share);
            return null;
        }

        var line = answerBytes is null ? _memory.Turns.LineOf(RequestDispatcher.KeyOf(frame), frame.Length)
            : answerBytes > chargedBytes ? _memory.Turns.LineOfWideProduce(frame.Length)
            : null;
        LeavesMuch = line is { LeavesMuch: true };
        return answerBytes > ProduceMemory.UncountedBytes
            ? await HandleInRoomAsync(frame, arrivedAt, share, line, answerBytes.Value).ConfigureAwait(false)
            : await HandleAsync(frame, arrivedAt, share, line, answerBytes ?? 0, room: null).ConfigureAwait(false);
    }

    /// <summary>Handles a produce with many partitions, once there is room for its objects.</summary>
    private async ValueTask<AnswerQueue.Pending?> HandleInRoomAsync(ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share, RequestTurns.Line? line, long answerBytes)
    {
        // The estimate has ended early if the produce needs a line. A full estimate would keep the thread of the sockets for too long.
        var objectBytes = line is null ? answerBytes : MaxGrowthOfProduce * frame.Length;
        if (await TryTakeRoomAsync(objectBytes).ConfigureAwait(false) is not { } room)
        {
            Drop(frame, share);
            return null;
        }

        AnswerQueue.Pending? handled = null;
        try
        {
            return handled = await HandleAsync(frame, arrivedAt, share, line, answerBytes, room).ConfigureAwait(false);
        }
        finally
        {
            if (handled is null)
            {
                room.Dispose();
            }
        }
    }

    /// <returns>Null if the connection was given up meanwhile.</returns>
    private async ValueTask<ProduceRoom?> TryTakeRoomAsync(long bytes)
    {
        var memory = services.ConnectionMemory.Produces;
        await answers.FlushIfOwnerAsync().ConfigureAwait(false);
        if (memory.TryTake(bytes, _client.Network) is { } room)
        {
            return room;
        }

        // Others will wait for this room. So the client must not be able to keep it by leaving earlier answers unread.
        await answers.AllAnsweredAsync().ConfigureAwait(false);
        return await memory.TryWaitAsync(bytes, _client.Network, _client.GivenUp).ConfigureAwait(false);
    }

    private async ValueTask<AnswerQueue.Pending?> HandleAsync(ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share, RequestTurns.Line? line, long answerBytes, ProduceRoom? room)
    {
        if (line is null && connection.Socket is not null && RequestTurns.IsWide(RequestDispatcher.KeyOf(frame), frame.Length, answerBytes))
        {
            // Thousands of these may arrive together, and this thread polls other clients' sockets too.
            if (room?.TryStepAside() == false)
            {
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
            else
            {
                await _memory.Turns.Wide.YieldAsync(_client.Network);
            }

            BeginTurn();
        }

        if ((line is null ? Dispatch(frame, arrivedAt, share, turn: null, room) : await DispatchInTurnAsync(line.Value, frame, arrivedAt, share, room).ConfigureAwait(false)) is not { } dispatched)
        {
            return null;
        }

        StartedRequest started;
        if (dispatched.Started.IsCompletedSuccessfully)
        {
            started = dispatched.Started.Result;
        }
        else
        {
            // Earlier answers must not wait for this request.
            await answers.FlushIfOwnerAsync().ConfigureAwait(false);
            try
            {
                started = await dispatched.Started.ConfigureAwait(false);
                BeginTurn();
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested && !connection.HasFailed && dispatched.Api.Key != ApiKey.Produce)
            {
                // The client has gone and waits for no answer. What it sent after this request is carried out all the same, as in Kafka: its last commit, and that it leaves its group.
                // But no produce is written without the one before it, because the client will send both again.
                (started, answers.HasGap) = (default, true);
            }
            catch (Exception e)
            {
                // Earlier requests are still answered.
                connection.Report(e, dispatched.Api.Name);
                return null;
            }
        }

        if (dispatched.NeedsFrame && share is not null)
        {
            // The client may be slow to read the response.
            GiveBack(frame, share);
        }

        if (started.CloseReason is { } reason)
        {
            connection.Close(reason);
        }

        if (dispatched.Context is { } context)
        {
            context.Times.HandledAt = _time.GetTimestamp();
            context.Quotas.Count(context, dispatched.Api.Key);
        }

        return new AnswerQueue.Pending(dispatched, started.Answer, answerBytes + started.ExtraBytes);
    }

    /// <summary>Moves the input past a frame, and frees the memory that it was charged for.</summary>
    public void GiveBack(in ReadOnlySequence<byte> frame, RequestMemory.Share? share)
    {
        input.AdvanceTo(frame.End);
        IsFrameGivenBack = true;
        share?.Dispose();
    }

    // A deletion that has waited on a closed connection would hit what other clients have written since.
    private bool IsOutdated(ApiKey api) => !RequestTurns.OutlastsClient(api) && !RequestTurns.OnlyAsks(api) && Peers.HasGone(_client.Socket, ending);

    /// <returns>False when the request has to be dropped, because its client has gone.</returns>
    private async ValueTask<bool> TryPassBrakeAsync(ReadOnlySequence<byte> frame)
    {
        var api = RequestDispatcher.KeyOf(frame);
        if (!RequestBrake.Slows(api, frame.Length))
        {
            return true;
        }

        var hasPassed = await services.ConnectionMemory.Brake.TryPassAsync(frame.Length, _client.Network, RequestTurns.OnlyAsks(api) ? ending : _client.GivenUp).ConfigureAwait(false);
        BeginTurn();
        return hasPassed;
    }

    /// <returns>Null when the request was dropped. What its client sent after it is carried out all the same, such as a last commit.</returns>
    private async ValueTask<Dispatched?> DispatchInTurnAsync(RequestTurns.Line line, ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share, ProduceRoom? room)
    {
        // Earlier answers do not wait with it.
        await answers.FlushIfOwnerAsync().ConfigureAwait(false);
        using var inLine = line.Enter(frame.Length, _client.Network, RequestDispatcher.KeyOf(frame));
        for (var isSecond = false; ; isSecond = true)
        {
            var (turns, abandoned) = (isSecond ? line.Uncounted! : line.Turns, line.EndsWithClient ? ending : _client.GivenUp);
            if (await turns.TryTakeAsync(frame.Length, _client.Network, abandoned).ConfigureAwait(false) is not { } taken)
            {
                return Drop(frame, share);
            }

            using var turn = new RequestTurn(taken, line.WaitingHandlers, _client.Network) { NeedsRoom = !isSecond && line.Uncounted is not null, IsSecond = isSecond, FreeBytes = line.FreeBytes };
            if (connection.Socket is not null)
            {
                // A turn that is free comes at once, on the thread that polls other clients' sockets too.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            if (line.LeavesMuch)
            {
                // The request before this one may have let go of its objects, and wait for minutes until it is answered.
                _memory.Leftovers.Look();
            }

            Dispatched dispatched;
            try
            {
                using var claim = await services.ConnectionMemory.Claims.ClaimAsync(RequestDispatcher.KeyOf(frame), frame.Length, _time.GetElapsedTime(arrivedAt), abandoned).ConfigureAwait(false);
                BeginTurn();
                dispatched = Dispatch(frame, arrivedAt, share, turn, room);
            }
            catch (OperationCanceledException e) when (e.CancellationToken == abandoned)
            {
                return Drop(frame, share);
            }

            if (!dispatched.NeedsFrame)
            {
                inLine?.Dispose();
            }

            if (!turn.IsTurnedAway)
            {
                return await EndAsync(turn, dispatched).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Gives up the turn as soon as it can, and waits for the handler while the request is counted.</summary>
    /// <returns>The request. Its handler may still wait, if its objects are not counted here.</returns>
    private static async ValueTask<Dispatched> EndAsync(RequestTurn turn, Dispatched dispatched)
    {
        if (turn.WaitingHandlers is not { } waitingHandlers || dispatched.Started.IsCompleted || dispatched.Context!.MemoryBytes <= turn.FreeBytes)
        {
            return dispatched;
        }

        var starting = dispatched.Started.AsTask();
        for (var released = waitingHandlers.NextRelease; !starting.IsCompleted && !turn.TryEnd(dispatched.Context.MemoryBytes); released = waitingHandlers.NextRelease)
        {
            await Task.WhenAny(starting, released).ConfigureAwait(false);
        }

        await ((Task)starting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return dispatched with { Started = new ValueTask<StartedRequest>(starting) };
    }

    private Dispatched? Drop(in ReadOnlySequence<byte> frame, RequestMemory.Share? share)
    {
        answers.HasGap = true;
        GiveBack(frame, share);
        return null;
    }

    private Dispatched Dispatch(in ReadOnlySequence<byte> frame, long arrivedAt, RequestMemory.Share? share, RequestTurn? turn, ProduceRoom? room)
    {
        _client.RequireUser();
        var dispatched = _dispatcher.Start(frame, _client, arrivedAt, turn, room, ending);
        if (!dispatched.NeedsFrame && (share is not null || !dispatched.Started.IsCompleted))
        {
            // The request is decoded, and may wait for days: a fetch for records, a member for its group.
            GiveBack(frame, share);
        }

        return dispatched;
    }
}
