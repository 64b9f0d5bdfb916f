using System.Buffers;
using System.IO.Pipelines;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Sends a connection's responses, large ones in pieces, and waits for the client when the socket is full. So a client that does not read costs a few blocks, the fields of one
/// response, and its socket's share of <see cref="SocketMemory"/>. Used by one loop of the connection at a time.
/// </summary>
/// <param name="pipe">The socket itself, or the pipe that leads to the encryption.</param>
/// <param name="patience">How long a client may take for each part of a large response while others wait for its memory.</param>
internal sealed class ResponseWriter(PipeWriter pipe, ClientInfo client, ConnectionServices services, TimeSpan patience, CancellationToken ending)
{
    /// <summary>The number of bytes between two flushes. With 64 KiB consumers read a third less per second, because each flush wakes them.</summary>
    public const int PieceBytes = 4 * BlockPool.BlockBytes;

    /// <summary>The number of bytes between two flushes while connections are short of memory.</summary>
    private const int ShortPieceBytes = BlockPool.SmallBytes;

    /// <summary>
    /// The total time that a response waits for its client before its records release their memory. A client that reads is done by then. Released records have to be read again.
    /// </summary>
    internal static readonly TimeSpan InMemory = TimeSpan.FromMilliseconds(20);

    /// <summary>About the memory of one partition's records in a response that waits for its client.</summary>
    private const int BytesOfRecordSource = 400;

    /// <summary>The memory of the requests that are kept to time their sending. Beyond it, the earlier ones count as sent. No limit counts this memory, and a client may never read.</summary>
    private const int MaxUnsentBytes = 16 * BytesOfRequest;

    /// <summary>About the memory of an answered request without its names.</summary>
    private const int BytesOfRequest = 400;

    // Requests whose responses are written and not flushed.
    private readonly List<RequestContext> _unsent = [];
    private readonly TimeProvider _time = services.Time;
    private readonly TransferProgress _progress = new(services.Time, patience);
    // Null when the connection is encrypted: then everything goes through the pipe.
    private readonly SocketWriter? _socket = pipe as SocketWriter;
    private int _unflushed;
    private int _unsentBytes;
    // The time that the present response has waited for its client.
    private TimeSpan _waited;
    private long _waitingSince;
    private long _lacksMemorySince;

    /// <summary>Counts the records that are sent from their files. Without it all records are copied.</summary>
    public SendQueue? Queue { get; init; }

    /// <summary>Called when a flush finds that the client has gone. The transport does not notice that while requests wait to be read.</summary>
    public Action? SendFailed { get; init; }

    public bool HasUnflushed => _unflushed > 0;

    private int PieceNow => services.ConnectionMemory.IsShort ? ShortPieceBytes : PieceBytes;

    private bool IsFlushDue => _unflushed >= PieceNow;

    // The fields of a response of up to this size are written without asking for memory. A few bytes of a request can bring a quarter of a MiB, and its client may not read them.
    private int UnchargedNow => services.ConnectionMemory.IsFull ? ShortPieceBytes : PieceBytes;

    /// <summary>How long the writer has been waiting for the client to read; zero when it does not wait. Safe to call from any thread.</summary>
    public TimeSpan Stalled => Volatile.Read(ref _waitingSince) is not 0 and var since ? _time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>How long the writer has been waiting for the client, or for the memory that other readers hold. Safe to call from any thread.</summary>
    public TimeSpan Blocked => Volatile.Read(ref _lacksMemorySince) is not 0 and var since ? _time.GetElapsedTime(since) : Stalled;

    /// <summary>True when others wait for the memory of a large response and its client reads it too slowly. Called once a second, from any thread.</summary>
    public bool HoldsUp(bool othersWait) => _progress.HasStalled(othersWait) && othersWait;

    /// <summary>Writes a response and disposes it. Returns at once while there is room in the pipe.</summary>
    /// <param name="response">Null when the request has none; only its times are recorded then.</param>
    /// <param name="answeredAt">The time when the response was ready and all before it were written.</param>
    /// <exception cref="IOException">Records could not be read. The client has half a response: the connection has to end.</exception>
    public ValueTask WriteAsync(Dispatched request, IResponseMessage? response, long answeredAt)
    {
        if (response is null)
        {
            Measure(request.Context, isAnswered: false, answeredAt, _time.GetTimestamp());
            return ValueTask.CompletedTask;
        }

        if (request.Context is { ThrottleMs: > 0 and var pauseMs })
        {
            response.ThrottleTimeMs = pauseMs;
        }

        Queue?.GiveBackTaken();
        var size = SizeOf(request, response);
        // A fetch may finish before its connection awaits it. Then this is not a reader's thread, and it must not read files.
        if (size > UnchargedNow || (!client.Threads.FileReaders.IsCurrent && response is FetchResponse fetched && HasRecordsInFiles(fetched)))
        {
            return WriteInPiecesAsync(request, response, size, answeredAt);
        }

        using (request.Room)
        using (response)
        {
            Frame.WriteResponse(pipe, request.Api, request.Version, request.CorrelationId, response, size);
        }

        _unflushed += size + Frame.SizePrefix;
        Measure(request.Context, isAnswered: true, answeredAt, _time.GetTimestamp());
        return IsFlushDue ? FlushAsync() : ValueTask.CompletedTask;
    }

    /// <summary>Sends the written responses. Completes when there is room for more, or the client is gone.</summary>
    public ValueTask FlushAsync()
    {
        _unflushed = 0;
        var flush = pipe.FlushAsync();
        if (!flush.IsCompletedSuccessfully)
        {
            return AwaitAsync(flush);
        }

        NoteFailure(flush.Result);
        RecordSent();
        return ValueTask.CompletedTask;

        async ValueTask AwaitAsync(ValueTask<FlushResult> flush)
        {
            NoteFailure(await AwaitClientAsync(flush).ConfigureAwait(false));
            RecordSent();
        }
    }

    /// <summary>Gives back the memory of a response that broke off. Called when the connection has ended.</summary>
    public void End()
    {
        if (_socket is not null)
        {
            _socket.Complete();
        }
        else if (pipe.UnflushedBytes > 0)
        {
            // Without an error the encrypted pipe would flush these bytes, and the socket is gone by then.
            pipe.Complete(new IOException("The response broke off."));
        }
    }

    private async ValueTask WriteInPiecesAsync(Dispatched request, IResponseMessage response, int size, long answeredAt)
    {
        _waited = TimeSpan.Zero;
        using (response)
        using (var share = await HoldAsync(response, size, mayWait: request.Room?.TryStepAside() ?? true).ConfigureAwait(false))
        using (var parts = new ResponseParts(services.Blocks))
        {
            if (share is not null)
            {
                _progress.Begin();
            }

            using (share is { Bytes: > PieceBytes } ? await ClaimAsync(response, share.Bytes).ConfigureAwait(false) : null)
            {
                Frame.WriteResponse(parts, request.Api, request.Version, request.CorrelationId, response, size);
            }

            FreeObjects(response);
            request.Room?.Dispose();
            _socket?.HoldsBackParts = true;
            if (!await TryCopyAsync(parts, share).ConfigureAwait(false))
            {
                // The client is gone.
                return;
            }

            _socket?.HoldsBackParts = false;
        }

        _progress.End();
        // The waits between the pieces count as sending, not as encoding.
        Measure(request.Context, isAnswered: true, answeredAt, _time.GetTimestamp() - (long)(_waited.TotalSeconds * _time.TimestampFrequency));
        // The connection flushes only when there are bytes left. Without any, the request would stay in memory until a later one is answered.
        if (!HasUnflushed || IsFlushDue)
        {
            await FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Writes the parts of a response as the client reads them. Records go straight from their file to the socket while it has room.</summary>
    /// <returns>False when the client is gone.</returns>
    private async ValueTask<bool> TryCopyAsync(ResponseParts parts, RequestMemory.Share? share)
    {
        // A copied block waits for room in a full socket. Then the file goes on.
        for (var isFull = false; !parts.AreDone;)
        {
            var piece = PieceNow;
            var sendsFile = !isFull && parts.IsLargeFileNext && _socket is not null && Queue?.HasRoomForPiece() == true;
            if ((sendsFile ? _unflushed > 0 : _unflushed >= piece) && !await TryFlushAsync(parts).ConfigureAwait(false))
            {
                return false;
            }

            if (parts.MayReadFile && !client.Threads.FileReaders.IsCurrent)
            {
                // After a wait for the client the writer runs on the thread of the sockets. It releases the tail's memory before it waits for a reader's thread, because producers need it.
                parts.ReleaseMemory();
                await client.Threads.ReaderShares.YieldAsync(client.Network);
            }

            int moved;
            if (sendsFile)
            {
                (moved, isFull) = Queue!.SendPiece(parts);
            }
            else
            {
                moved = parts.CopyNext(pipe, isFull ? Math.Min(BlockPool.BlockBytes, piece) : piece - _unflushed, copiesFiles: isFull || _socket is null || parts.IsFileNext);
                _unflushed += moved;
                isFull = false;
            }

            _progress.Moved(moved, share?.Bytes ?? 0);
        }

        return _unflushed < PieceNow || await TryFlushAsync(parts).ConfigureAwait(false);
    }

    private async ValueTask<bool> TryFlushAsync(ResponseParts parts)
    {
        _unflushed = 0;
        var began = _time.GetTimestamp();
        var flushed = await AwaitClientAsync(pipe.FlushAsync(), parts, InMemory - _waited).ConfigureAwait(false);
        _waited += _time.GetElapsedTime(began);
        NoteFailure(flushed);
        // TLS takes bytes for a broken connection without a word, so the writer has to ask the socket.
        return !flushed.IsCompleted && !(ending.IsCancellationRequested && client.Socket is { } socket && Peers.IsBroken(socket));
    }

    private void NoteFailure(FlushResult flushed)
    {
        if (flushed.IsCompleted && !ending.IsCancellationRequested)
        {
            SendFailed?.Invoke();
        }
    }

    private static bool HasRecordsInFiles(FetchResponse response) => response.Responses.Exists(static topic => topic.Partitions.Exists(static p => p.Records is { IsInFile: true }));

    /// <summary>Frees the objects of an encoded response, which take several times its size, before the client reads it. The record sources are kept: they belong to the parts now.</summary>
    private static void FreeObjects(IResponseMessage response)
    {
        if (response is FetchResponse fetched)
        {
            foreach (var partition in fetched.Responses.SelectMany(t => t.Partitions))
            {
                partition.Records = null;
            }
        }

        if (response is ShareFetchResponse shared)
        {
            shared.Responses = [];
        }

        response.Dispose();
    }

    /// <summary>Waits until there is memory for the encoded fields of a response, and for the objects that stand for its records. The records need none, because they are copied from the log piece by piece.</summary>
    private async ValueTask<RequestMemory.Share?> HoldAsync(IResponseMessage response, int size, bool mayWait)
    {
        var records = RecordsOf(response);
        var encoded = size - (records?.Sum(r => r.Length > 0 ? r.Length - BytesOfRecordSource : 0) ?? 0);
        return records is not null && encoded <= UnchargedNow ? null : await AwaitMemoryAsync(services.Memory.HoldAsync(encoded, client.Network, ending, mayWait), response).ConfigureAwait(false);
    }

    private ValueTask<MemoryGuard.Claim> ClaimAsync(IResponseMessage response, int encodedBytes) => AwaitMemoryAsync(services.Memory.Guard.ClaimAsync(encodedBytes, ending), response);

    private static IEnumerable<IRecordsSource>? RecordsOf(IResponseMessage response) =>
        response is FetchResponse fetched ? fetched.Responses.SelectMany(t => t.Partitions).Select(p => p.Records).OfType<IRecordsSource>() : null;

    /// <summary>The records of a response that has to wait release their memory, because producers need it.</summary>
    private async ValueTask<T> AwaitMemoryAsync<T>(ValueTask<T> getting, IResponseMessage response)
    {
        if (!getting.IsCompleted)
        {
            Volatile.Write(ref _lacksMemorySince, _time.GetTimestamp());
            foreach (var source in RecordsOf(response) ?? [])
            {
                source.ReleaseMemory();
            }
        }

        try
        {
            return await getting.ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _lacksMemorySince, 0);
        }
    }

    /// <summary>Waits until the client has read enough. After the given time the records that are left release their memory, because producers need it.</summary>
    private async ValueTask<FlushResult> AwaitClientAsync(ValueTask<FlushResult> flush, ResponseParts parts, TimeSpan inMemory)
    {
        if (flush.IsCompletedSuccessfully)
        {
            return flush.Result;
        }

        var flushed = flush.AsTask();
        if (inMemory > TimeSpan.Zero)
        {
            await ((Task)flushed).WaitAsync(inMemory, _time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!flushed.IsCompleted)
        {
            parts.ReleaseMemory();
        }

        return await AwaitClientAsync(new ValueTask<FlushResult>(flushed)).ConfigureAwait(false);
    }

    private async ValueTask<FlushResult> AwaitClientAsync(ValueTask<FlushResult> flush)
    {
        if (flush.IsCompletedSuccessfully)
        {
            return flush.Result;
        }

        Volatile.Write(ref _waitingSince, _time.GetTimestamp());
        try
        {
            return await flush.ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _waitingSince, 0);
        }
    }

    /// <summary>The size of a response's frame. A response that cannot be encoded becomes an error response first.</summary>
    private int SizeOf(in Dispatched request, IResponseMessage response)
    {
        try
        {
            int size;
            try
            {
                size = Frame.ResponseSize(request.Api, request.Version, response);
            }
            catch (Exception e) when (e is ArgumentException or OverflowException)
            {
                services.Events.ResponseNotEncodable(request.Api.Name, request.Version, client.ConnectionId, client.Remote, e.Message);
                response.Fail(ErrorCode.UnknownServerError, request.Version);
                size = Frame.ResponseSize(request.Api, request.Version, response);
            }

            if (request.Context is { } context)
            {
                response.TellErrors(context);
            }

            return size;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    private void Measure(RequestContext? context, bool isAnswered, long answeredAt, long encodedAt)
    {
        if (context is null)
        {
            return;
        }

        ref var times = ref context.Times;
        (times.AnsweredAt, times.EncodedAt) = (answeredAt, encodedAt);
        context.EndTrace();
        var elapsed = _time.GetElapsedTime(times.ArrivedAt, times.EncodedAt) - times.Waited;
        context.Latency.Record(elapsed, context.Span, context.Span == default ? default : _time.GetUtcNow());
        if (context.Metrics is { } metrics)
        {
            times.Complete(metrics.Work, _time);
            metrics.Record(times, isAnswered);
        }

        if (isAnswered)
        {
            KeepUntilSent(context);
        }
    }

    private void KeepUntilSent(RequestContext context)
    {
        var bytes = BytesOfRequest + (sizeof(char) * ((context.ClientId?.Length ?? 0) + (context.Topic?.Length ?? 0) + (context.Span.TraceState?.Length ?? 0)));
        if (_unsentBytes + bytes > MaxUnsentBytes)
        {
            RecordSent();
        }

        _unsent.Add(context);
        _unsentBytes += bytes;
    }

    /// <summary>Records the send time of the requests that were kept for it.</summary>
    private void RecordSent()
    {
        if (_unsent.Count == 0)
        {
            return;
        }

        var now = _time.GetTimestamp();
        foreach (var context in _unsent)
        {
            ref var times = ref context.Times;
            var send = _time.GetElapsedTime(times.EncodedAt, now);
            times.Add(RequestStage.Send, send);
            context.Metrics?.Record(RequestStage.Send, send);
            services.Slow.Offer(context, now);
        }

        _unsent.Clear();
        _unsentBytes = 0;
    }
}
