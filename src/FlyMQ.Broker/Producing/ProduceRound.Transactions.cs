using System.Buffers;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using PartitionProduceResponse = FlyMQ.Protocol.Messages.Data.ProduceResponse.PartitionProduceResponse;

namespace FlyMQ.Broker.Producing;

// A produce with a transactional id. The coordinator is asked once, for all partitions in which the transaction is not
// open yet. The connection's next request waits meanwhile, so the batches keep their order.
internal sealed partial class ProduceRound
{
    private const short AbortableSince = 11,
        AddsPartitionsSince = 12;

    private Dictionary<Partition, (TransactionGuard? Guard, ErrorCode Error)>? _guards;

    // The partitions that this node led when the coordinator was asked.
    private HashSet<Partition>? _verified;
    private bool _isTransactionDenied;

    private async ValueTask VerifyTransactionAsync(string transactionalId)
    {
        ProducerIdentity? producer = null;
        _verified = [];
        foreach (var topic in request.TopicData)
        {
            foreach (var data in topic.PartitionData)
            {
                if (ProducerOf(data.Records) is { } writer)
                {
                    // A guard names its producer, so the partitions refuse the batches of any other.
                    producer ??= writer;
                    Find(topic, data.Index, out var partition);
                    if (partition is { View.IsLeader: true })
                    {
                        _verified.Add(partition);
                    }
                }
            }
        }

        if (producer is null || services.Transactions is not { } verifier)
        {
            return;
        }

        _isTransactionDenied = !context.IsAllowed(AclOperation.Write, Resource.TransactionalId(transactionalId));
        if (!_isTransactionDenied)
        {
            var adds = context.Version >= AddsPartitionsSince;
            var asker = Asker.Of(context) with { Abandoned = CancellationOf(request, context) };
            var verified = verifier.VerifyAsync(transactionalId, producer.Value, _verified, adds, asker);
            if (!verified.IsCompleted)
            {
                // Gives up the request's turn and room if it can, so that other clients do not wait with it.
                _ = HoldsUpOthers();
            }

            _guards = await context.WaitAsync(RequestStage.FlushWait, verified).ConfigureAwait(false);
        }
    }

    /// <returns>Null unless the bytes are a transactional batch.</returns>
    private static ProducerIdentity? ProducerOf(ReadOnlySequence<byte>? batch) =>
        batch is { } bytes
        && RecordBatchValidator.ValidateLayout(bytes, out var header) == RecordBatchFault.None
        && header is { IsTransactional: true, HasProducerId: true }
            ? new ProducerIdentity(header.ProducerId, header.ProducerEpoch)
            : null;

    private TransactionGuard? GuardOf(Partition partition) =>
        _verified is null ? null : _guards?.GetValueOrDefault(partition).Guard ?? TransactionGuard.Continues;

    /// <returns>Null if the batch may go to its partition.</returns>
    private PartitionProduceResponse? RefusalOfCoordinator(Partition partition, in ReadOnlySequence<byte> batch)
    {
        if (_verified is null || ProducerOf(batch) is null)
        {
            return null;
        }

        var (error, message) = (_verified.Contains(partition), _guards?.GetValueOrDefault(partition).Error) switch
        {
            // The partition may have been opened since, and nobody has asked for it.
            (false, _) => (ErrorCode.NotLeaderOrFollower, "This broker does not lead the partition."),
            (_, null or ErrorCode.None) => (ErrorCode.None, ""),
            // As in Kafka: every client sends a batch again after this error.
            (_, ErrorCode.CoordinatorNotAvailable) => (
                ErrorCode.NotEnoughReplicas,
                "The transaction's coordinator cannot verify the partition now."
            ),
            (_, ErrorCode.TransactionAbortable) => (
                ErrorCode.TransactionAbortable.ForClient(knowsAbortable: context.Version >= AbortableSince),
                "The partition is not part of an ongoing transaction of this producer."
            ),
            (_, { } refusal) => (refusal, "The transaction's coordinator has refused this producer."),
        };
        if (error == ErrorCode.None)
        {
            return null;
        }

        NoteOrder(
            partition,
            partition.Refuse(batch, error, message, context.Client.Network, context.Client.ConnectionId)
        );
        return Failed(partition.Id.Partition, error, message);
    }
}
