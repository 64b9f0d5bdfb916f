using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Producing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Produce: appends one batch to each partition, and answers when the batches are as durable as <c>acks</c> requires.
/// <see cref="ProduceRound"/> checks the client's rights and does the appends. Supports zstd (KIP-110), topic ids (KIP-516) and errors for single records (KIP-467).
/// </summary>
internal sealed class ProduceHandler(ProduceServices services) : IPipelinedApiHandler<ProduceRequest, ProduceResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Write, AclResourceType.Topic));

    public long EstimateAnswerBytes(ref WireReader body, short version, long max) => ProduceAnswerSize.Estimate(ref body, version, max);

    public async ValueTask<StartedRequest> StartAsync(ProduceRequest request, RequestContext context)
    {
        await WaitForTailMemoryAsync(request, context).ConfigureAwait(false);
        var round = new ProduceRound(services, request, context);
        await round.AppendAllAsync().ConfigureAwait(false);
        if (request.Acks == 0)
        {
            return WithoutAnswer(round, context);
        }

        // This task is usually not awaited here. So the connection can start its next produce while this one waits for the flush.
        var answer = round.AnswerAsync();
        if (round.HasLargeAnswer)
        {
            // Many large answers would take too much memory, so finish this produce before the next one starts.
            answer = ValueTask.FromResult(await answer.ConfigureAwait(false));
        }

        return new StartedRequest(answer) { ExtraBytes = round.ErrorMessageBytes, CloseReason = round.CloseReason };
    }

    // Back-pressure: the producer waits while too many records are in memory.
    private async ValueTask WaitForTailMemoryAsync(ProduceRequest request, RequestContext context)
    {
        var room = services.Logs.WaitForRoomAsync(ProduceRound.CancellationOf(request, context));
        if (!room.IsCompletedSuccessfully)
        {
            var began = services.Time.GetTimestamp();
            await room.ConfigureAwait(false);
            context.Times.Add(RequestStage.BackPressure, services.Time.GetElapsedTime(began));
        }
    }

    // With acks=0 the client gets no answer. As in Kafka, an error closes the connection instead.
    private static StartedRequest WithoutAnswer(ProduceRound round, RequestContext context)
    {
        if (round.FirstError() is { } error)
        {
            context.EndTrace();
            throw new CloseConnectionException($"A produce with acks=0 failed with {error}. The connection is closed so that the client notices.");
        }

        return new StartedRequest(ValueTask.FromResult<IResponseMessage?>(null));
    }
}
