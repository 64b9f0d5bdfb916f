using System.Buffers;
using System.IO.Pipelines;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Reads the large requests of one connection as fast as <see cref="RequestMemory"/> has room for their bytes, and notices a client that is too slow with one. Used by the receive loop. The heartbeat
/// reads the properties.
/// </summary>
/// <param name="connection">Tells what the client has sent before.</param>
/// <param name="input">The connection's.</param>
/// <param name="answers">The requests before the one that is read.</param>
/// <param name="memory">The memory of all large requests.</param>
/// <param name="progress">Is told of the bytes that arrive.</param>
/// <param name="ending">Cancelled when the client has gone.</param>
/// <param name="receiving">Cancelled when no further request is to start.</param>
internal sealed class LargeRequestReader(
    ClientConnection connection, PipeReader input, AnswerQueue answers, RequestMemory memory, TransferProgress progress, CancellationToken ending, CancellationToken receiving)
{
    private volatile RequestMemory.Share? _share;
    private volatile bool _waitsForMemory;

    /// <summary>The client is in the middle of a large request.</summary>
    public bool IsBusy => progress.IsMoving || _waitsForMemory;

    /// <summary>Others wait for memory that the newest request has taken.</summary>
    public bool HoldsUpOthers => _share is { HoldsAny: true } && memory.HasWaitingRequests;

    /// <summary>Other addresses are among those.</summary>
    public bool HoldsUpOtherAddresses => _share is { HoldsUpOtherAddresses: true };

    /// <summary>Whether the client is too slow with its request. Called once a second.</summary>
    /// <param name="areBlocksShort">True while connections are short of memory. A request holds a whole block, however few of its bytes have arrived.</param>
    public bool HasStalled(bool areBlocksShort) => progress.HasStalled(memory.HasWaitingRequests || areBlocksShort, holdsUpAll: !_waitsForMemory && _share is { HoldsUpAll: true });

    /// <summary>Reads the request whose size is next in the input.</summary>
    /// <param name="size">That size.</param>
    /// <param name="share">Is charged for the bytes.</param>
    /// <param name="dispatcher">Estimates the answer.</param>
    /// <returns>The request without its size; the caller advances the input. Null if no further request is to start.</returns>
    /// <exception cref="CloseConnectionException">The client is too slow, or has gone.</exception>
    public async ValueTask<ReadOnlySequence<byte>?> ReadAsync(int size, RequestMemory.Share share, RequestDispatcher dispatcher)
    {
        _share = share;
        progress.Begin();
        var charged = 0;
        // The answer is estimated again whenever twice as much of the request is here. A client may send its bytes one by one.
        var estimatedFrom = Frame.SizePrefix + sizeof(short);
        try
        {
            while (true)
            {
                var result = await input.ReadAsync(CancellationToken.None).ConfigureAwait(false);
                var buffer = result.Buffer;
                var received = (int)Math.Min(buffer.Length, Frame.SizePrefix + size);
                if (received == Frame.SizePrefix + size)
                {
                    share.Complete();
                    return buffer.Slice(Frame.SizePrefix, size);
                }

                var waitsForAnswers = false;
                if (received >= estimatedFrom && answers.Count != 0)
                {
                    waitsForAnswers = !answers.HasRoomFor(dispatcher.EstimateAnswerBytes(buffer.Slice(Frame.SizePrefix), AnswerQueue.MaxBytes));
                    estimatedFrom = (int)Math.Min(2L * received, int.MaxValue);
                }

                input.AdvanceTo(buffer.Start, buffer.End);
                if (waitsForAnswers)
                {
                    await WaitForAnswersAsync().ConfigureAwait(false);
                }

                if (receiving.IsCancellationRequested)
                {
                    return null;
                }

                if (connection.IsStalled)
                {
                    throw new CloseConnectionException($"A request of {size} bytes arrives too slowly: {received - Frame.SizePrefix} of them are here.");
                }

                if (result.IsCompleted)
                {
                    throw new CloseConnectionException($"The connection ended after {received} of the {Frame.SizePrefix + size} bytes of a request.");
                }

                progress.Moved(received - charged, Math.Max(received, share.Bytes));
                var room = share.GrowAsync(received - charged, CancellationToken.None);
                charged = received;
                if (!room.IsCompletedSuccessfully)
                {
                    await WaitForMemoryAsync(room.AsTask(), received, Frame.SizePrefix + size).ConfigureAwait(false);
                    // The request may hold room for all of its bytes now.
                    progress.Moved(0, Math.Max(received, share.Bytes));
                }
            }
        }
        finally
        {
            progress.End();
        }
    }

    // The request is handled after all before it are answered, and the client may not read their answers. Until then its bytes would take others' room.
    private async ValueTask WaitForAnswersAsync()
    {
        progress.End();
        await answers.AllAnsweredAsync().ConfigureAwait(false);
        progress.GoOn();
    }

    /// <summary>
    /// Waits until more of a large request may be read, or the broker stops. A client that has gone is not waited for if it left in the middle of the request. If all of the request is here,
    /// it is handled like any other: a producer without acks sends its last records and goes.
    /// </summary>
    private async ValueTask WaitForMemoryAsync(Task room, int received, int frameBytes)
    {
        // The client waits for the broker here: it is not idle.
        progress.End();
        _waitsForMemory = true;
        using (var interrupted = CancellationTokenSource.CreateLinkedTokenSource(ending, receiving))
        {
            await room.WaitAsync(interrupted.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!room.IsCompleted && HasLeftWithin(frameBytes))
        {
            throw new CloseConnectionException($"The client has gone after {received} of the {frameBytes} bytes of a request.");
        }

        if (!room.IsCompleted && !EndsWithin(received, frameBytes))
        {
            await room.WaitAsync(receiving).ConfigureAwait(false);
        }

        _waitsForMemory = false;
        progress.Begin();
    }

    /// <summary>Whether the system says that the client has gone in the middle of a request. The transport does not notice it while it waits for the bytes before to be read.</summary>
    private bool HasLeftWithin(int frameBytes) =>
        connection.Socket is { } socket && Peers.HasGone(socket) && Peers.TrafficOf(socket) is { } traffic && traffic.Received - connection.Handled < frameBytes;

    /// <summary>Whether the client has ended the connection in the middle of a request.</summary>
    private bool EndsWithin(int received, int frameBytes)
    {
        if (!input.TryRead(out var result))
        {
            return false;
        }

        // The rest counts as not seen, so that the next read returns at once with it.
        input.AdvanceTo(result.Buffer.Start, result.Buffer.GetPosition(received));
        return result.IsCompleted && result.Buffer.Length < frameBytes;
    }
}
