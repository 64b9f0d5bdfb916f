using System.Buffers;
using System.Text;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;

namespace FlyMQ.TestKit.Wire;

/// <summary>A transactional producer of either protocol version, request by request.</summary>
internal sealed class WireProducer(FlyMQ.TestKit.Wire.Client client, string id, bool version2)
{
    private readonly Dictionary<(string, int), int> _sequences = [];

    public ProducerIdentity Identity { get; private set; } = ProducerIdentity.None;

    public static byte[] Batch(ProducerIdentity producer, int sequence, string value)
    {
        using var builder = new RecordBatchBuilder
        {
            IsTransactional = true,
            ProducerId = producer.Id,
            ProducerEpoch = producer.Epoch,
            BaseSequence = sequence,
        };
        return builder.Append(Batches.NowMs(), "key"u8.ToArray(), Encoding.UTF8.GetBytes(value)).Build();
    }

    public static async Task<List<string>> ReadCommittedAsync(
        FlyMQ.TestKit.Wire.Client client,
        string topic,
        int maxWaitMs = 0
    )
    {
        var request = Words.Fetch(topic, 0);
        (request.IsolationLevel, request.MaxWaitMs, request.MinBytes) = (1, maxWaitMs, maxWaitMs > 0 ? 100 : 0);
        var fetched = await client.FetchAsync(request);
        return CommittedReader.Values(
            ((SequenceRecordsSource)fetched.Records!).Records.ToArray(),
            fetched.AbortedTransactions!.Select(aborted => (aborted.ProducerId, aborted.FirstOffset))
        );
    }

    public async Task<WireProducer> InitAsync(int timeoutMs = 60_000)
    {
        await client.AskAsync(new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] });
        var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = timeoutMs };
        InitProducerIdResponse response = null!;
        Assert.Equal(
            ErrorCode.None,
            await RetryAsync(async () => (response = await client.AskAsync(request)).ErrorCode)
        );
        Identity = new ProducerIdentity(response.ProducerId, response.ProducerEpoch);
        return this;
    }

    public async Task SendAsync(string topic, string value, int partition = 0)
    {
        Assert.Equal(ErrorCode.None, version2 ? ErrorCode.None : await AddAsync(topic));
        Assert.Equal(ErrorCode.None, await ProduceAsync(topic, value, partition: partition));
    }

    public Task<ErrorCode> AddAsync(string topic) =>
        RetryAsync(async () =>
        {
            var request = new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = id,
                V3AndBelowProducerId = Identity.Id,
                V3AndBelowProducerEpoch = Identity.Epoch,
                V3AndBelowTopics = [new() { Name = topic, Partitions = [0] }],
            };
            var response = await client.AskAsync(request, 3);
            return response.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode;
        });

    /// <param name="writer">An earlier identity, for a request that was delayed.</param>
    public async Task<ErrorCode> ProduceAsync(
        string topic,
        string value,
        ProducerIdentity? writer = null,
        int partition = 0
    )
    {
        var sequence = _sequences.GetValueOrDefault((topic, partition));
        var request = Words.Produce(topic, Batch(writer ?? Identity, sequence, value));
        request.TransactionalId = id;
        request.TopicData[0].PartitionData[0].Index = partition;
        var error = await RetryAsync(async () =>
            (await client.AskAsync(request, version2 ? (short)12 : (short)10))
                .Responses[0]
                .PartitionResponses[0]
                .ErrorCode
        );
        _sequences[(topic, partition)] = sequence + (error == ErrorCode.None ? 1 : 0);
        return error;
    }

    public async Task SendOffsetAsync(string group, string topic, long offset)
    {
        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group] });
        var add = new AddOffsetsToTxnRequest
        {
            TransactionalId = id,
            ProducerId = Identity.Id,
            ProducerEpoch = Identity.Epoch,
            GroupId = group,
        };
        Assert.Equal(
            ErrorCode.None,
            version2 ? ErrorCode.None : await RetryAsync(async () => (await client.AskAsync(add)).ErrorCode)
        );
        Assert.Equal(ErrorCode.None, await CommitOffsetAsync(group, topic, offset));
    }

    public Task<ErrorCode> CommitOffsetAsync(
        string group,
        string topic,
        long offset,
        ProducerIdentity? writer = null
    ) =>
        RetryAsync(async () =>
        {
            var request = new TxnOffsetCommitRequest
            {
                TransactionalId = id,
                GroupId = group,
                ProducerId = (writer ?? Identity).Id,
                ProducerEpoch = (writer ?? Identity).Epoch,
                Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = offset }] }],
            };
            return (await client.AskAsync(request, version2 ? (short)5 : (short)3)).Topics[0].Partitions[0].ErrorCode;
        });

    public async Task<ErrorCode> EndAsync(bool commits)
    {
        var request = new EndTxnRequest
        {
            TransactionalId = id,
            ProducerId = Identity.Id,
            ProducerEpoch = Identity.Epoch,
            Committed = commits,
        };
        EndTxnResponse response = null!;
        await RetryAsync(async () =>
            (response = await client.AskAsync(request, version2 ? (short)5 : (short)4)).ErrorCode
        );
        if (version2 && response.ErrorCode == ErrorCode.None)
        {
            Identity = new ProducerIdentity(response.ProducerId, response.ProducerEpoch);
            _sequences.Clear();
        }

        return response.ErrorCode;
    }

    public async Task<DescribeTransactionsResponse.TransactionStateData> DescribeAsync() =>
        (await client.AskAsync(new DescribeTransactionsRequest { TransactionalIds = [id] })).TransactionStates[0];

    /// <summary>Ends the transaction, and waits for its markers.</summary>
    public async Task FinishAsync(bool commits)
    {
        Assert.Equal(ErrorCode.None, await EndAsync(commits));
        await ReachesAsync(commits ? "CompleteCommit" : "CompleteAbort");
    }

    public Task ReachesAsync(string state) =>
        Until.TrueAsync(async () => (await DescribeAsync()).TransactionState == state, state);

    private static async Task<ErrorCode> RetryAsync(Func<Task<ErrorCode>> ask)
    {
        var error = ErrorCode.None;
        await Until.TrueAsync(
            async () =>
                (error = await ask())
                    is not (
                        ErrorCode.ConcurrentTransactions
                        or ErrorCode.NotCoordinator
                        or ErrorCode.CoordinatorLoadInProgress
                        or ErrorCode.NotEnoughReplicas
                        or ErrorCode.NotLeaderOrFollower
                    ),
            "an answer that clients do not retry"
        );
        return error;
    }
}
