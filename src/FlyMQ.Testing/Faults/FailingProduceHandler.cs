using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Testing.Faults;

/// <summary>Refuses the topics of a produce for which a fault waits, and passes the others to the broker's handler.</summary>
internal sealed class FailingProduceHandler(
    IPipelinedApiHandler<ProduceRequest, ProduceResponse> handler,
    PartitionLookup lookup,
    ProduceFaults faults
) : IPipelinedApiHandler<ProduceRequest, ProduceResponse>
{
    private const string Reason = "The test has asked for this error.";

    public RequiredAccess RequiredAccess => handler.RequiredAccess;

    public long EstimateAnswerBytes(ref WireReader body, short version, long max) =>
        handler.EstimateAnswerBytes(ref body, version, max);

    public ValueTask<StartedRequest> StartAsync(ProduceRequest request, RequestContext context) =>
        faults.HasAny && faults.Take(request.TopicData.ConvertAll(NameOf)) is var (error, topic)
            ? FailAsync(request, context, error, topic)
            : handler.StartAsync(request, context);

    private static async ValueTask<IResponseMessage?> AnswerAsync(
        ValueTask<IResponseMessage?> answering,
        List<ProduceResponse.TopicProduceResponse> refused,
        List<(string Name, Guid TopicId)> stored,
        ErrorCode error
    )
    {
        var answer = (ProduceResponse)(await answering.ConfigureAwait(false))!;
        var failing = answer.Responses.Where(topic => stored.Contains((topic.Name, topic.TopicId)));
        foreach (var partition in failing.SelectMany(topic => topic.PartitionResponses))
        {
            (partition.ErrorCode, partition.ErrorMessage, partition.BaseOffset) = (error, Reason, -1);
        }

        answer.Responses.AddRange(refused);
        return answer;
    }

    private async ValueTask<StartedRequest> FailAsync(
        ProduceRequest request,
        RequestContext context,
        ErrorCode error,
        string? topic
    )
    {
        var failing = request.TopicData.FindAll(data => topic is null || NameOf(data) == topic);
        // Kafka sends these two for records that it has appended, so a client's retry may store them twice.
        var stores = error is ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicasAfterAppend;
        var refused = stores ? [] : failing.ConvertAll(data => Refuse(data, context, error));
        request.TopicData = stores ? request.TopicData : [.. request.TopicData.Except(failing)];
        var stored = stores ? failing.ConvertAll(data => (data.Name, data.TopicId)) : [];
        var started = await handler.StartAsync(request, context).ConfigureAwait(false);
        return request.Acks == 0
            ? throw new CloseConnectionException($"A produce with acks=0 failed with {error.KafkaName()}. {Reason}")
            : started with
            {
                Answer = AnswerAsync(started.Answer, refused, stored, error),
            };
    }

    private ProduceResponse.TopicProduceResponse Refuse(
        ProduceRequest.TopicProduceData topic,
        RequestContext context,
        ErrorCode error
    )
    {
        var answer = new ProduceResponse.TopicProduceResponse { Name = topic.Name, TopicId = topic.TopicId };
        foreach (var data in topic.PartitionData)
        {
            lookup.Find(topic.TopicId != Guid.Empty, topic.TopicId, topic.Name, data.Index, out var partition);
            if (error.IsRetriable() && data.Records is { } batch)
            {
                // Otherwise the next batch of a new idempotent producer could be stored before the retry of this one.
                partition?.PutOff(batch, context.Client.Network, context.Client.ConnectionId);
            }

            answer.PartitionResponses.Add(
                new()
                {
                    Index = data.Index,
                    ErrorCode = error,
                    ErrorMessage = Reason,
                    BaseOffset = -1,
                }
            );
        }

        return answer;
    }

    private string? NameOf(ProduceRequest.TopicProduceData topic) =>
        topic.TopicId == Guid.Empty ? topic.Name : lookup.Metadata.Image.TopicOrNull(topic.TopicId)?.Name;
}
