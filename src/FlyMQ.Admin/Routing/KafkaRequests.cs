using System.Buffers;
using FlyMQ.Admin.Nodes;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Admin.Routing;

/// <summary>Sends Kafka requests for the user of one HTTP request. At most one goes to each node at a time.</summary>
internal sealed class KafkaRequests(AdminCluster cluster, ClientInfo caller, CancellationToken aborted)
{
    /// <summary>For the requests that have a field for it.</summary>
    public const int TimeoutMs = 30_000;

    public const sbyte GroupKey = 0,
        TransactionKey = 1;

    private static readonly TimeSpan AnswerWait = TimeSpan.FromMilliseconds(TimeoutMs + 5000);

    /// <summary>Leaders and coordinators move. A request looks for them this long.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(10),
        RetryPause = TimeSpan.FromMilliseconds(50);

    private TimeProvider Time => cluster.Backend.Node.Time;

    /// <param name="node">Null for this one.</param>
    /// <param name="version">Null for the newest.</param>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        int? node = null,
        short? version = null
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        bound.CancelAfter(AnswerWait);
        node ??= cluster.NodeId;
        try
        {
            return await SendAsync(request, node.Value, version, bound.Token);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            aborted.ThrowIfCancellationRequested();
            throw ApiException.Of(
                ErrorCode.NetworkException,
                "",
                $"Node {node} did not answer {TRequest.Api.Name}, and may have carried it out: "
                    + (error is IOException ? error.Message : "The time is up.")
            );
        }
    }

    /// <summary>Asks all nodes at once.</summary>
    public async Task<(List<(int Node, TResponse Response)> Answers, List<int> Missing)> AskEachAsync<
        TRequest,
        TResponse
    >(IRequestMessage<TRequest, TResponse> request, TimeSpan? wait = null)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var (answers, missing) = await cluster.AskEachAsync(
            async (node, bound) => Tuple.Create(node, await SendAsync(request, node, null, bound)),
            aborted,
            wait
        );
        return (answers.ConvertAll(a => a.ToValueTuple()), missing);
    }

    /// <summary>Asks the leaders of partitions, and asks again where a leader has moved. For requests that may be repeated.</summary>
    /// <param name="ask">Asks one node about its partitions. A partition without an answer is left out of the result.</param>
    public async Task<Dictionary<int, T>> AskLeadersAsync<T>(
        TopicImage topic,
        IEnumerable<int> partitions,
        Func<int, List<int>, Task<IEnumerable<(int Partition, ErrorCode Error, T Answer)>>> ask
    )
    {
        Dictionary<int, T> answers = [];
        List<int> open = [.. partitions];
        await RetryAsync(async () =>
        {
            var asking = ByLeader(topic, open)
                .Select(async led =>
                    led.Key == PartitionImage.NoLeader
                        ? throw ApiException.Of(ErrorCode.LeaderNotAvailable, About(topic, led.First()))
                        : await ask(led.Key, [.. led])
                );
            var results = (await Task.WhenAll(asking)).SelectMany(r => r).ToLookup(r => r.Error == ErrorCode.None);
            foreach (var (partition, _, answer) in results[true])
            {
                answers[partition] = answer;
            }

            open = [.. results[false].Select(r => r.Partition)];
            foreach (var (partition, error, _) in results[false].OrderBy(r => r.Error.IsRetriable()))
            {
                // The topic exists, so that node has yet to learn of it.
                throw ApiException.Of(
                    error == ErrorCode.UnknownTopicOrPartition ? ErrorCode.LeaderNotAvailable : error,
                    About(topic, partition)
                );
            }
        });
        return answers;
    }

    /// <summary>Asks the coordinator of a group or a transactional id, and asks again while it moves or loads.</summary>
    /// <param name="ask">Is given the node. It throws an <see cref="ApiException"/> for an error in the answer.</param>
    public async Task<T> AskCoordinatorAsync<T>(sbyte keyType, string key, Func<int, Task<T>> ask)
    {
        var answer = default(T);
        await RetryAsync(async () =>
        {
            var found = (
                await AskAsync(new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] })
            ).Coordinators[0];
            ApiException.ThrowIf(found.ErrorCode, $"The coordinator of {key}", found.ErrorMessage);
            answer = await ask(found.NodeId);
        });
        return answer!;
    }

    /// <param name="timestamp">A time, or one of <see cref="Partitions.ListOffsetsTimestamp"/>.</param>
    /// <returns>-1 for a partition that has no record at or after the time.</returns>
    public Task<Dictionary<int, long>> OffsetsAsync(
        TopicImage topic,
        IEnumerable<int> partitions,
        long timestamp,
        bool readCommitted = false
    ) => AskLeadersAsync(topic, partitions, async (node, led) =>
        {
            var request = new ListOffsetsRequest
            {
                ReplicaId = -1,
                IsolationLevel = (sbyte)(readCommitted ? 1 : 0),
                TimeoutMs = TimeoutMs,
                Topics =
                [
                    new()
                    {
                        Name = topic.Name,
                        Partitions =
                        [
                            .. led.Select(p => new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = p,
                                Timestamp = timestamp,
                            }),
                        ],
                    },
                ],
            };
            return (await AskAsync(request, node))
                .Topics[0]
                .Partitions.Select(p => (p.PartitionIndex, p.ErrorCode, p.Offset));
        });

    /// <summary>The first offset at or after a time, or else the partition's end.</summary>
    /// <param name="ends">The partitions to look in, with their ends.</param>
    public async Task<Dictionary<int, long>> OffsetsAtAsync(
        TopicImage topic,
        Dictionary<int, long> ends,
        DateTimeOffset time
    ) =>
        (await OffsetsAsync(topic, ends.Keys, Math.Max(0, time.ToUnixTimeMilliseconds()))).ToDictionary(
            o => o.Key,
            o => o.Value < 0 ? ends[o.Key] : o.Value
        );

    /// <summary>The partitions by their present leaders.</summary>
    public ILookup<int, int> ByLeader(TopicImage topic, IEnumerable<int> partitions)
    {
        var now = cluster.Backend.Node.Metadata.Image.TopicOrNull(topic.Id)
            ?? throw ApiException.Of(ErrorCode.UnknownTopicOrPartition, $"The topic {topic.Name}");
        return partitions.ToLookup(p => now.Partitions[p].Leader);
    }

    public static string About(TopicImage topic, int partition) => $"Partition {partition} of {topic.Name}";

    /// <summary>Repeats an attempt while it fails with the status 503.</summary>
    /// <param name="retryTime">It counts from the first failure, because a leader that hangs takes a while to fail.</param>
    public async Task RetryAsync(Func<Task> attempt, TimeSpan? retryTime = null)
    {
        long? failed = null;
        for (var began = Time.GetTimestamp(); ; await Task.Delay(RetryPause, Time, aborted))
        {
            try
            {
                await attempt();
                return;
            }
            catch (ApiException error)
                when (error.IsTransient
                    && Time.GetElapsedTime(failed ??= Time.GetTimestamp()) < (retryTime ?? RetryTime)
                    && Time.GetElapsedTime(began) < AnswerWait
                )
            {
                // The last attempt's error is the answer.
            }
        }
    }

    private async Task<TResponse> SendAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        int node,
        short? version,
        CancellationToken bound
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        version ??= TRequest.Api.StableVersions.Max;
        var frame = new ArrayBufferWriter<byte>();
        try
        {
            Frame.WriteRequest(frame, version.Value, correlationId: 0, caller.ClientId ?? "", request);
        }
        catch (ArgumentException)
        {
            throw ApiException.Bad($"A text is too long. Kafka's protocol takes {short.MaxValue} bytes.");
        }

        var answer = await cluster.SendAsync(node, caller, frame.WrittenMemory, bound);
        if (answer.Length == 0)
        {
            bound.ThrowIfCancellationRequested();
            throw ApiException.Of(
                ErrorCode.UnknownServerError,
                "",
                $"Node {node} has not answered {TRequest.Api.Name}, and may have carried it out. Its log says why."
            );
        }

        return Frame.ReadResponse<TResponse>(new ReadOnlySequence<byte>(answer), version.Value, out _);
    }
}
