using System.Buffers;
using System.Collections.Concurrent;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Leader;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;
using FlyMQ.Replication.Local;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// Produces the batches of one request. Only a batch with a producer id is sent again, because a leader knows its
/// duplicate. After a partition's first error its other batches are not sent, so that their order holds. A dry run has
/// the leader's own rules judge each batch.
/// </summary>
internal sealed class BatchProducer
{
    /// <summary>Later versions name topics by id.</summary>
    private const short ProduceVersion = 11;

    private const int UsualRequestBytes = 4 << 20;

    /// <summary>Room for the rest of a request, and for the fields around each of its batches.</summary>
    private const int RequestOverhead = 512,
        BatchOverhead = 16;

    private const string SentBefore = "An earlier attempt may have written the batch.";

    private static readonly TimeSpan RetryTime = TimeSpan.FromMilliseconds(KafkaRequests.TimeoutMs);

    /// <summary>The last errors of the batches that are to be sent again, by their places in the request.</summary>
    private readonly ConcurrentDictionary<int, ApiException> _postponed = [];

    private readonly AdminCall _call;
    private readonly TopicImage _topic;
    private readonly TopicConfig _config;
    private readonly PartitionRules _rules;
    private readonly int _maxRequestBytes;
    private IReadOnlyList<(int Partition, ReadOnlyMemory<byte> Bytes)> _batches = [];
    private ProducedBatch[] _results = [];

    public BatchProducer(AdminCall call, TopicImage topic)
    {
        ApiException.ThrowIf(
            topic.IsInternal ? ErrorCode.InvalidTopicException : ErrorCode.None,
            "",
            $"{topic.Name} is the broker's own."
        );
        (_call, _topic, _config) = (call, topic, call.Node.Configs.TopicConfig(call.Image, topic));
        _rules = TopicConfigMapping.RulesOf(_config, isInternal: false);
        _maxRequestBytes = call.Settings.Network.SocketRequestMaxBytes - RequestOverhead;
        var maxBatchBytes = Math.Min(Math.Min(_rules.MaxMessageBytes, _config.SegmentBytes), _maxRequestBytes);
        Limits = new TopicLimits(
            topic.Partitions.Length,
            [.. Enumerable.Range(0, topic.Partitions.Length).Where(p => !topic.Partitions[p].HasLeader)],
            maxBatchBytes,
            Math.Max(maxBatchBytes, Math.Min(_rules.MaxOpenedBytes, call.Node.Work.OpenedBytes)),
            call.Now.ToUnixTimeMilliseconds()
        );
    }

    public TopicLimits Limits { get; }

    public ApiException? FirstError { get; private set; }

    /// <returns>A result for each batch, in their order.</returns>
    public async Task<ProducedBatch[]> ProduceAsync(IReadOnlyList<(int Partition, ReadOnlyMemory<byte> Bytes)> batches)
    {
        (_batches, _results) = (
            batches,
            [.. batches.Select(batch => new ProducedBatch(batch.Partition, Offset: null))]
        );
        var queues = Enumerable
            .Range(0, batches.Count)
            .GroupBy(index => batches[index].Partition)
            .ToDictionary(partition => partition.Key, partition => new Queue<int>(partition));
        // This waits for leaders that are new or have moved, which a produce could not safely do by trying again.
        await _call.Kafka.OffsetsAsync(_topic, AskedPartitions.Of(_topic, queues.Keys), ListOffsetsTimestamp.Earliest);
        if (_call.DryRun)
        {
            await (_rules.Schemas is null ? Task.CompletedTask : _call.CatchUpAsync());
            foreach (var queue in queues.Values)
            {
                await JudgeAllAsync(queue);
            }
        }
        else
        {
            await SendUntilDoneAsync(queues);
        }

        return _results;
    }

    /// <returns>Null if the cluster cannot give one now. Batches can be written without it.</returns>
    public async Task<long?> NewProducerIdAsync()
    {
        var answer = await _call.Kafka.AskAsync(new InitProducerIdRequest { TransactionalId = null });
        return answer.ErrorCode == ErrorCode.None ? answer.ProducerId : null;
    }

    private async Task SendUntilDoneAsync(Dictionary<int, Queue<int>> queues)
    {
        try
        {
            await _call.Kafka.RetryAsync(
                async () =>
                {
                    var leaders = _call.Kafka.ByLeader(_topic, queues.Keys.Where(p => queues[p].Count > 0));
                    await Task.WhenAll(
                        leaders.Select(led => SendAllAsync(led.Key, led.ToDictionary(p => p, p => queues[p])))
                    );
                    if (queues.Values.FirstOrDefault(queue => queue.Count > 0) is { } left)
                    {
                        throw _postponed[left.Peek()];
                    }
                },
                RetryTime
            );
        }
        catch (ApiException error)
        {
            foreach (var queue in queues.Values.Where(queue => queue.Count > 0))
            {
                Fail(queue, error.IsTransient ? _postponed[queue.Peek()] : error, record: null);
            }
        }
    }

    private async Task JudgeAllAsync(Queue<int> queue)
    {
        var (parts, work) = (_call.Node, _call.Node.Work);
        var options = new AppendOptions(RequiredAcks: -1)
        {
            MaxRewrittenBytes = work.RewrittenBytes,
            MaxOpenedBytes = work.OpenedBytes,
            ChecksDelays = parts.Configs.HonoursDelays,
            Schemas = _rules.Schemas is { } asked ? _call.Settings.SchemaChecks?.Invoke(_topic.Name, asked) : null,
        };
        options.Schemas?.IsCurrent = true;
        while (queue.TryPeek(out var index))
        {
            var (partition, batch) = (_batches[index].Partition, new ReadOnlySequence<byte>(_batches[index].Bytes));
            var state = _topic.Partitions[partition];
            using var place =
                _rules is { Compression: not null } or { Schemas.OpensRecords: true }
                || RecordBatchValidator.IsCompressed(batch)
                    ? await _call.Cluster.Backend.Heavy.WaitToDecompressAsync(
                        _call.Caller.Network,
                        batch.Length,
                        _call.Aborted
                    )
                    : default;
            var replicas = new ReplicaCounts(state.Isr.Length, state.ReplicationFactor);
            using var verdict = AppendRules.Judge(
                batch,
                _rules,
                options,
                replicas,
                _config.SegmentBytes,
                Limits.Timestamp,
                parts.Time
            );
            if (verdict.Error == ErrorCode.None)
            {
                queue.Dequeue();
                continue;
            }

            RecordError? cause = verdict.RecordErrors is [var first, ..] ? first : null;
            var about = KafkaRequests.About(_topic, partition);
            Fail(queue, ApiException.Of(verdict.Error, about, cause?.Message ?? verdict.Message), cause?.Index);
        }
    }

    /// <param name="queues">Those whose first batch is postponed are taken out.</param>
    private async Task SendAllAsync(int node, Dictionary<int, Queue<int>> queues)
    {
        while (queues.Values.Any(queue => queue.Count > 0))
        {
            var (bytes, most) = (0L, Math.Min(UsualRequestBytes, _maxRequestBytes));
            var sent = queues
                .Where(p => p.Value.Count > 0)
                .TakeWhile((p, i) => (bytes += BatchOverhead + _batches[p.Value.Peek()].Bytes.Length) <= most || i == 0)
                .ToList();
            var data = sent.ConvertAll(p => new ProduceRequest.PartitionProduceData
            {
                Index = p.Key,
                Records = new ReadOnlySequence<byte>(_batches[p.Value.Peek()].Bytes),
            });
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = KafkaRequests.TimeoutMs,
                TopicData = [new() { Name = _topic.Name, PartitionData = data }],
            };
            try
            {
                ApiException.ThrowIf(
                    node == PartitionImage.NoLeader ? ErrorCode.LeaderNotAvailable : ErrorCode.None,
                    KafkaRequests.About(_topic, sent[0].Key)
                );
                var response = await _call.Kafka.AskAsync(request, node, ProduceVersion);
                foreach (var answer in response.Responses[0].PartitionResponses)
                {
                    Note(answer, queues);
                }
            }
            catch (ApiException error)
            {
                // Other leaders may have written theirs, and the client has to learn which.
                sent.ForEach(p => FailOrPostpone(queues, p.Key, error, record: null));
            }
        }
    }

    private void Note(ProduceResponse.PartitionProduceResponse answer, Dictionary<int, Queue<int>> queues)
    {
        if (answer.ErrorCode == ErrorCode.None)
        {
            _results[queues[answer.Index].Dequeue()] = new ProducedBatch(answer.Index, answer.BaseOffset);
            return;
        }

        var (cause, about) = (answer.RecordErrors.FirstOrDefault(), KafkaRequests.About(_topic, answer.Index));
        // A leader also gives these after it has appended the batch.
        var message = answer.ErrorCode
            is ErrorCode.NotLeaderOrFollower
                or ErrorCode.RequestTimedOut
                or ErrorCode.NotEnoughReplicasAfterAppend
            ? $"{about} has not acknowledged the batch ({answer.ErrorCode.KafkaName()}), and may have written it."
            : cause?.BatchIndexErrorMessage ?? answer.ErrorMessage;
        FailOrPostpone(queues, answer.Index, ApiException.Of(answer.ErrorCode, about, message), cause?.BatchIndex);
    }

    private void FailOrPostpone(Dictionary<int, Queue<int>> queues, int partition, ApiException error, int? record)
    {
        var index = queues[partition].Peek();
        if (_postponed.ContainsKey(index))
        {
            error = new ApiException(error.Problem with { Detail = $"{error.Message.TrimEnd('.')}. {SentBefore}" });
        }

        if (error.IsTransient && RecordBatchHeader.TryRead(_batches[index].Bytes.Span, out var h) && h.HasProducerId)
        {
            _postponed[index] = error;
            queues.Remove(partition);
        }
        else
        {
            Fail(queues[partition], error, record);
        }
    }

    /// <param name="record">The record at fault in the queue's first batch.</param>
    private void Fail(Queue<int> queue, ApiException error, int? record)
    {
        FirstError ??= error;
        for (; queue.TryDequeue(out var index); record = null)
        {
            _results[index] = _results[index] with { Error = error.Message, Record = record };
        }
    }
}
