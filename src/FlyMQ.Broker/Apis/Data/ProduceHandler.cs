using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Producing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Produce: appends one batch to each partition of the request, and answers when the batches are as durable as <c>acks</c> requires.
/// <see cref="ProduceRound"/> checks the client's permissions and does the appends. Supports zstd (KIP-110), topic ids (KIP-516) and errors for single records (KIP-467).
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

        if (round.HasLargeAnswer)
        {
            // The request names many partitions, so its answer is large. The connection starts the next produce as soon as this method returns.
            // Wait for the flush before returning, or the connection would hold many large answers at once.
            await round.WaitForFlushAsync().ConfigureAwait(false);
        }

        return round.ToStartedRequest();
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
            // End the trace here, because the connection is about to close.
            context.EndTrace();
            throw new CloseConnectionException($"A produce with acks=0 failed with {error}. The connection is closed so that the client notices.");
        }

        return StartedRequest.Unanswered;
    }
}
