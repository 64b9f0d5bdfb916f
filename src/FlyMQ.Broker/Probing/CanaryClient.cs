using System.Buffers;
using FlyMQ.Client;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Broker.Probing;

/// <summary>The canary's side of a connection: Kafka's protocol, one request at a time. Every failure is an <see cref="IOException"/> whose message says what happened.</summary>
/// <param name="stream">The connection.</param>
/// <param name="cancellation">Gives the attempt up.</param>
internal sealed class CanaryClient(Stream stream, CancellationToken cancellation)
{
    private const string ClientId = "flymq-canary";
    private const int MaxAnswerBytes = 64 << 10, FetchBytes = 1;

    private readonly KafkaConnection _connection = new(stream, ClientId, MaxAnswerBytes);

    /// <summary>Produces one record with acks=all, fetches it and compares the bytes.</summary>
    public async Task WriteAndReadAsync(TopicIdPartition partition, long nowMs, int timeoutMs)
    {
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(nowMs, null, Guid.NewGuid().ToByteArray()).Build();
        var produced = (await _connection.AskAsync(new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = timeoutMs,
            TopicData = [new() { TopicId = partition.TopicId, PartitionData = [new() { Index = partition.Partition, Records = new ReadOnlySequence<byte>(batch) }] }],
        }, cancellation).ConfigureAwait(false)).Responses[0].PartitionResponses[0];
        if (produced.ErrorCode != ErrorCode.None)
        {
            throw new IOException($"The produce was answered with {produced.ErrorCode.KafkaName()}. {produced.ErrorMessage}".TrimEnd());
        }

        var answer = await FetchAsync(partition, new Offset(produced.BaseOffset)).ConfigureAwait(false);
        var fetched = answer.ErrorCode == ErrorCode.None ? answer.Responses[0].Partitions[0] : new FetchResponse.PartitionData { ErrorCode = answer.ErrorCode };
        if (fetched.ErrorCode != ErrorCode.None)
        {
            throw new IOException($"The fetch was answered with {fetched.ErrorCode.KafkaName()}.");
        }

        // The broker stamps offset and epoch on the batch's header.
        if (fetched.Records is not SequenceRecordsSource read || read.Length != batch.Length || !read.Records.ToArray().AsSpan().EndsWith(batch.AsSpan(RecordBatchHeader.Size)))
        {
            throw new IOException($"The fetch did not bring the record that was acknowledged at offset {produced.BaseOffset}.");
        }
    }

    /// <summary>Asks for the one batch at an offset, without a wait.</summary>
    public Task<FetchResponse> FetchAsync(TopicIdPartition partition, Offset offset) => _connection.AskAsync(new FetchRequest
    {
        Topics = [new() { TopicId = partition.TopicId, Partitions = [new() { Partition = partition.Partition, FetchOffset = offset.Value, PartitionMaxBytes = FetchBytes }] }],
    }, cancellation);
}
