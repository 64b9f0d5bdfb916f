using System.Runtime.CompilerServices;
using System.Threading.Channels;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Network;

/// <summary>
/// The requests of one connection that are started and not answered yet. The receive loop adds them, and the answer loop (<see cref="RunAsync"/>) sends their answers in order. The answer loop owns
/// the output while it has requests, otherwise the receive loop does.
/// </summary>
/// <param name="output">Writes the answers.</param>
/// <param name="memory">Counts the answers that wait.</param>
/// <param name="maxRequests">The receive loop waits while there are so many.</param>
/// <param name="time">The broker's clock.</param>
/// <param name="fail">Is told of an error and of what was being done. It ends the connection.</param>
/// <param name="ending">Cancelled when no answer is sent any more.</param>
internal sealed class AnswerQueue(ResponseWriter output, ConnectionMemory memory, int maxRequests, TimeProvider time, Func<Exception, string, ValueTask> fail, CancellationToken ending)
{
    /// <summary>
    /// The memory that the answers of started requests may take together. A request whose answer would take more waits until all before it are sent. A client that does not read can have as
    /// many answers waiting as requests in flight.
    /// </summary>
    public const int MaxBytes = 256 << 10;

    /// <summary>The same limit while connections use more than half of their memory. Thousands of clients that do not read would otherwise take several times that memory.</summary>
    private const int MaxBytesWithoutPlenty = BlockPool.SmallBytes;

    /// <summary>The memory of a connection includes room for this many requests in the queue. Ordinary producers have five in flight.</summary>
    private const int OrdinaryRoom = 8;

    private readonly Channel<Pending> _pending = Channel.CreateBounded<Pending>(new BoundedChannelOptions(maxRequests) { SingleReader = true, SingleWriter = true });
    private TaskCompletionSource? _allAnswered;
    private int _count;
    private int _room = OrdinaryRoom;
    private long _bytes;
    private long _lastSentAt = long.MinValue;

    /// <summary>Any thread may read it.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>The client has ended its side, and an answer to it was left out. No later one is written, because a client may match answers by their order.</summary>
    public bool HasGap
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>When the answer loop last sent answers. Any thread may read it.</summary>
    public long LastSentAt => Volatile.Read(ref _lastSentAt);

    /// <summary>Whether a request may start now, although answers before it may not be sent yet.</summary>
    /// <param name="answerBytes">The memory of its own answer. Null if it is not pipelined.</param>
    public bool HasRoomFor(long? answerBytes) => Count == 0 || (answerBytes is { } bytes && Volatile.Read(ref _bytes) + bytes <= (memory.HasPlenty ? MaxBytes : MaxBytesWithoutPlenty));

    /// <summary>Writes the answer if it is there and is the next one. Otherwise passes the request to the answer loop.</summary>
    public async ValueTask AddAsync(Pending started)
    {
        if (Count == 0 && started.Answer.IsCompletedSuccessfully)
        {
            using var room = started.Request.Room;
            var response = started.Answer.Result;
            if (HasGap)
            {
                response?.Dispose();
                response = null;
            }

            await output.WriteAsync(started.Request, response, started.Request.Context?.Times.HandledAt ?? 0).ConfigureAwait(false);
            return;
        }

        try
        {
            await FlushIfOwnerAsync().ConfigureAwait(false);
        }
        catch
        {
            started.Request.Room?.Dispose();
            throw;
        }

        AddBytes(started.AnswerBytes);
        if (Interlocked.Increment(ref _count) > _room)
        {
            // The channel doubles its room, and never gives it back.
            memory.Add(BytesOfRoom(_room));
            _room *= 2;
        }

        await _pending.Writer.WriteAsync(started, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>No further request comes. The answer loop ends after those that it has.</summary>
    public void Complete()
    {
        if (_pending.Writer.TryComplete())
        {
            memory.Add(-BytesOfRoom(_room - OrdinaryRoom));
        }
    }

    /// <summary>Called by the receive loop. Sends what it has written, if it owns the output.</summary>
    public ValueTask FlushIfOwnerAsync() => output.HasUnflushed && Count == 0 ? output.FlushAsync() : ValueTask.CompletedTask;

    /// <summary>Called by the receive loop. Completes when it owns the output again.</summary>
    public async ValueTask AllAnsweredAsync()
    {
        // A loop, because the answer loop may complete this wait late, for requests that were answered before the newest came.
        while (Count != 0)
        {
            var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _allAnswered, answered);
            // The answer loop may have sent the last response before the field was set, and then completes nothing.
            if (Count != 0)
            {
                await answered.Task.ConfigureAwait(false);
            }
        }
    }

    /// <summary>The answer loop. Never throws.</summary>
    public async Task RunAsync()
    {
        var reader = _pending.Reader;
        while (await reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false))
        {
            var (answered, bytes, hasYielded) = (0, 0L, false);
            while (reader.TryRead(out var pending))
            {
                if (answered > 0 && !hasYielded && !pending.Answer.IsCompleted)
                {
                    // One flush of the journal completes many produces, each in its own work item. The yield gives those items a chance to run, so that their answers share a send.
                    // Only once for each send, because the written answers wait meanwhile (docs/decisions/0050).
                    await Task.Yield();
                    hasYielded = true;
                }

                if (answered > 0 && !pending.Answer.IsCompleted)
                {
                    await SendAnsweredAsync(answered, bytes).ConfigureAwait(false);
                    (answered, bytes, hasYielded) = (0, 0, false);
                }

                using var room = pending.Request.Room;
                answered++;
                bytes += pending.AnswerBytes;
                try
                {
                    var response = await pending.Answer.ConfigureAwait(false);
                    if (ending.IsCancellationRequested)
                    {
                        HasGap = true;
                        response?.Dispose();
                        continue;
                    }

                    await output.WriteAsync(pending.Request, response, time.GetTimestamp()).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (ending.IsCancellationRequested)
                {
                    // Only the wait has ended, and the records are in their logs. So the client's later requests can still be carried out.
                    HasGap = true;
                }
                catch (Exception e)
                {
                    HasGap = true;
                    await fail(e, pending.Request.Api.Name).ConfigureAwait(false);
                }
            }

            await SendAnsweredAsync(answered, bytes).ConfigureAwait(false);
        }
    }

    private async ValueTask SendAnsweredAsync(int count, long bytes)
    {
        try
        {
            if (!ending.IsCancellationRequested)
            {
                await output.FlushAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            await fail(e, "sending").ConfigureAwait(false);
        }

        Volatile.Write(ref _lastSentAt, time.GetTimestamp());
        AddBytes(-bytes);
        if (Interlocked.Add(ref _count, -count) == 0)
        {
            Interlocked.Exchange(ref _allAnswered, null)?.SetResult();
        }
    }

    private static long BytesOfRoom(int requests) => (long)requests * Unsafe.SizeOf<Pending>();

    private void AddBytes(long bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        memory.Add(bytes);
    }

    /// <summary>A request that has started.</summary>
    internal readonly record struct Pending(Dispatched Request, ValueTask<IResponseMessage?> Answer, long AnswerBytes);
}
