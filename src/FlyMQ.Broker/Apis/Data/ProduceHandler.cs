using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Produce: appends each batch of the request to its partition. <see cref="ProduceRound"/> checks the client's permissions, does the appends and builds the answer.
/// Supports zstd (KIP-110) and topic ids (KIP-516). If a batch is rejected, the answer can say which records were invalid (KIP-467).
/// </summary>
internal sealed class ProduceHandler(ProduceServices services) : IPipelinedApiHandler<ProduceRequest, ProduceResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Write, AclResourceType.Topic), (AclOperation.Write, AclResourceType.TransactionalId));

    /// <summary>Estimates how much memory the answer will take.</summary>
    public long EstimateAnswerBytes(ref WireReader body, short version, long max) => ProduceAnswerSize.Estimate(ref body, version, max);

    /// <summary>Queues the batches for writing. The client gets its answer later, when the batches are on disk.</summary>
    public async ValueTask<StartedRequest> StartAsync(ProduceRequest request, RequestContext context)
    {
        await ApplyBackPressureAsync(request, context).ConfigureAwait(false);
        var round = new ProduceRound(services, request, context);
        await round.AppendAllAsync().ConfigureAwait(false);
        return request.Acks == 0 ? WithoutAnswer(round, context) : round.ToStartedRequest();
    }

    // Slows producers down when memory runs short. Each partition keeps its new batches in memory until they are written to a segment file.
    // All partitions share one memory limit. Near the limit, large requests are delayed by up to 40 ms. At the limit, every produce request waits.
    private async ValueTask ApplyBackPressureAsync(ProduceRequest request, RequestContext context)
    {
        if (services.Logs.PauseBefore(context.Bytes) is { Ticks: > 0 } pause)
        {
            var began = services.Time.GetTimestamp();
            await Task.Delay(pause, services.Time).ConfigureAwait(false);
            context.Times.Add(RequestStage.BackPressure, services.Time.GetElapsedTime(began));
        }

        var waiting = services.Logs.WaitForRoomAsync(ProduceRound.CancellationOf(request, context));
        if (!waiting.IsCompletedSuccessfully)
        {
            var began = services.Time.GetTimestamp();
            await waiting.ConfigureAwait(false);
            context.Times.Add(RequestStage.BackPressure, services.Time.GetElapsedTime(began));
        }
    }

    // With acks=0 the client gets no answer. If an append has failed, the broker closes the connection, as Kafka does.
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
