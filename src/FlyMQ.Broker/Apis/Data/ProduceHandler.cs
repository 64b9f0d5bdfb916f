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
/// With acks=0 there is no answer, so an error closes the connection. Supports zstd (KIP-110), topic ids (KIP-516) and errors for single records (KIP-467).
/// </summary>
internal sealed class ProduceHandler(ProduceServices services) : IPipelinedApiHandler<ProduceRequest, ProduceResponse>
{
    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Write, AclResourceType.Topic));

    public long AnswerBytes(ref WireReader body, short version, long max) => ProduceAnswerSize.Estimate(ref body, version, max);

    public async ValueTask<StartedRequest> StartAsync(ProduceRequest request, RequestContext context)
    {
        // Back-pressure: wait while the logs have too many records in memory. Meanwhile this connection starts no further request.
        var room = services.Logs.WaitForRoomAsync(ProduceRound.CancellationOf(request, context));
        if (!room.IsCompletedSuccessfully)
        {
            var began = services.Time.GetTimestamp();
            await room.ConfigureAwait(false);
            context.Times.Add(RequestStage.BackPressure, services.Time.GetElapsedTime(began));
        }

        var round = new ProduceRound(services, request, context);
        await round.AppendAllAsync().ConfigureAwait(false);
        if (request.Acks != 0)
        {
            // Usually this method returns before the flush, so that the connection can start its next produce.
            var answer = round.AnswerAsync();
            if (context.Turn is not null)
            {
                // A produce needs a turn only if its answer is large. Wait for the flush, so that a connection cannot pile up such answers.
                answer = ValueTask.FromResult(await answer.ConfigureAwait(false));
            }

            return new StartedRequest(answer) { ExtraBytes = round.ReasonBytes, CloseReason = round.CloseReason };
        }

        if (round.FirstError() is not { } error)
        {
            return new StartedRequest(ValueTask.FromResult<IResponseMessage?>(null));
        }

        context.EndTrace();
        throw new CloseConnectionException($"A produce with acks=0 failed with {error}. The connection is closed so that the client notices.");
    }
}
