using System.Buffers;
using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;

namespace FlyMQ.Verification.Transactions;

/// <summary>The requests of one instance of a transactional id. The id also names its group. Not thread-safe.</summary>
/// <param name="version">1 adds partitions before it writes. 2 gets a new epoch with each transaction (KIP-890).</param>
internal sealed class TransactionalProducer(RoutedClient client, string id, int version, int timeoutMs)
{
    private const short InitVersion = 4;
    private const short AddVersion = 3;

    private readonly int[] _sequences = new int[TransactionLedger.Partitions];
    private long _producerId;
    private short _epoch;

    public int TimeoutMs => timeoutMs;

    /// <summary>How often EndTxn was sent for the last transaction.</summary>
    public int EndAttempts { get; private set; }

    public Task<ErrorCode> InitAsync() => client.AskCoordinatorAsync(id, async connection =>
        {
            InitProducerIdRequest request = new() { TransactionalId = id, TransactionTimeoutMs = timeoutMs };
            var answer = await connection.AskAsync(request, InitVersion);
            (_producerId, _epoch) = (answer.ProducerId, answer.ProducerEpoch);
            return answer.ErrorCode;
        });

    public Task<ErrorCode> AddPartitionAsync(int partition)
    {
        AddPartitionsToTxnRequest request = new()
        {
            V3AndBelowTransactionalId = id,
            V3AndBelowProducerId = _producerId,
            V3AndBelowProducerEpoch = _epoch,
            V3AndBelowTopics = [new() { Name = TransactionLedger.Topic, Partitions = [partition] }],
        };
        return AddAsync(async connection =>
            (await connection.AskAsync(request, AddVersion))
                .ResultsByTopicV3AndBelow[0]
                .ResultsByPartition[0]
                .PartitionErrorCode
        );
    }

    public Task<ErrorCode> AddOffsetsAsync()
    {
        AddOffsetsToTxnRequest request = new()
        {
            TransactionalId = id,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            GroupId = id,
        };
        return AddAsync(async connection => (await connection.AskAsync(request, AddVersion)).ErrorCode);
    }

    public Task<ErrorCode> ProduceAsync(int partition, IEnumerable<string> values)
    {
        using var batch = new RecordBatchBuilder
        {
            IsTransactional = true,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            BaseSequence = _sequences[partition],
        };
        foreach (var value in values)
        {
            batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, Encoding.UTF8.GetBytes(value));
        }

        _sequences[partition] += batch.RecordCount;
        ProduceRequest.PartitionProduceData data = new()
        {
            Index = partition,
            Records = new ReadOnlySequence<byte>(batch.Build()),
        };
        ProduceRequest request = new()
        {
            TransactionalId = id,
            Acks = -1,
            TimeoutMs = 5000,
            TopicData = [new() { Name = TransactionLedger.Topic, PartitionData = [data] }],
        };
        return client.AskLeaderAsync(partition, async connection =>
            (await connection.AskAsync(request, Of(11, 12))).Responses[0].PartitionResponses[0].ErrorCode
        );
    }

    public Task<ErrorCode> CommitOffsetAsync(long offset)
    {
        TxnOffsetCommitRequest request = new()
        {
            TransactionalId = id,
            GroupId = id,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Topics = [new() { Name = TransactionLedger.Topic, Partitions = [new() { CommittedOffset = offset }] }],
        };
        return client.AskGroupAsync(id, async connection =>
            (await connection.AskAsync(request, Of(4, 5))).Topics[0].Partitions[0].ErrorCode
        );
    }

    public Task<ErrorCode> EndAsync(bool commit)
    {
        EndTxnRequest request = new()
        {
            TransactionalId = id,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Committed = commit,
        };
        EndAttempts = 0;
        return client.AskCoordinatorAsync(id, async connection =>
        {
            EndAttempts++;
            var answer = await connection.AskAsync(request, Of(4, 5));
            if (answer.ErrorCode == ErrorCode.None && version == 2)
            {
                (_producerId, _epoch) = (answer.ProducerId, answer.ProducerEpoch);
                Array.Clear(_sequences);
            }

            return answer.ErrorCode;
        });
    }

    public override string ToString() => $"{id} (version {version}, producer {_producerId}, epoch {_epoch})";

    private Task<ErrorCode> AddAsync(RoutedClient.Request request) =>
        version == 1 ? client.AskCoordinatorAsync(id, request) : Task.FromResult(ErrorCode.None);

    private short Of(short first, short second) => version == 1 ? first : second;
}
