using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Broker.Transactions;

/// <summary>
/// Asks a producer's coordinator before a partition takes the first batch of a transaction (KIP-890). Otherwise a late
/// batch could open a transaction that nobody ends. Any thread.
/// </summary>
public sealed class TransactionVerifier : IDisposable
{
    private readonly int _nodeId;
    private readonly TransactionCoordinator _coordinator;
    private readonly IMetadataQuorum _metadata;
    private readonly NodeCalls _calls;

    /// <param name="nodes">Null on a single node.</param>
    public TransactionVerifier(
        int nodeId,
        TransactionCoordinator coordinator,
        IMetadataQuorum metadata,
        INodeNetwork? nodes,
        TimeProvider time,
        TransactionEvents events
    )
    {
        (_nodeId, _coordinator, _metadata) = (nodeId, coordinator, metadata);
        _calls = new NodeCalls(nodeId, nodes, time, events.NoAnswer);
        _calls.Serve(NodeMessages.Verify, (question, caller) =>
            coordinator.VerifyAsync(question, new Asker(Network: null, caller.RequestBytes, caller.Abandoned))
        );
    }

    /// <param name="adds">True under version 2, where the first batch adds its partition to the transaction.</param>
    /// <returns>
    /// A guard or an error for each partition that has no open transaction of the producer. The error is
    /// COORDINATOR_NOT_AVAILABLE if the client should send its request again.
    /// </returns>
    public async ValueTask<Dictionary<Partition, (TransactionGuard? Guard, ErrorCode Error)>?> VerifyAsync(
        string transactionalId,
        ProducerIdentity producer,
        IEnumerable<Partition> partitions,
        bool adds,
        Asker asker
    )
    {
        Dictionary<Partition, (TransactionGuard? Guard, ErrorCode Error)>? guards = null;
        foreach (var partition in partitions)
        {
            if (partition.BeginVerification(producer.Id, producer.Epoch) is { } guard)
            {
                (guards ??= [])[partition] = (guard, ErrorCode.None);
            }
        }

        if (guards is null)
        {
            return null;
        }

        List<Partition> asked = [.. guards.Keys];
        var names = asked.ConvertAll(partition => (partition.Topic, partition.Id.Partition));
        var verdict = await AskAsync(new Verification(transactionalId, producer, names, adds), asker)
            .ConfigureAwait(false);
        foreach (var partition in asked)
        {
            guards[partition] =
                verdict.Error == ErrorCode.None
                    ? (
                        guards[partition].Guard! with
                        {
                            Number = verdict.Number,
                            BeginsEpoch = adds,
                            TransactionalId = TransactionEvents.Short(transactionalId),
                        },
                        ErrorCode.None
                    )
                    : (null, ForWriter(verdict.Error));
        }

        return guards;
    }

    public void Dispose() => _calls.Dispose();

    private static ErrorCode ForWriter(ErrorCode error) =>
        error switch
        {
            ErrorCode.ProducerFenced => ErrorCode.InvalidProducerEpoch,
            ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress or ErrorCode.ConcurrentTransactions =>
                ErrorCode.CoordinatorNotAvailable,
            _ => error,
        };

    private async ValueTask<TransactionVerdict> AskAsync(Verification question, Asker asker)
    {
        var node = CoordinatorOf(question.TransactionalId);
        if (node == _nodeId)
        {
            // Here the question counts against the share of the client's address.
            return await _coordinator.VerifyAsync(question, asker).ConfigureAwait(false);
        }

        var unanswered = TransactionVerdict.Refused(ErrorCode.CoordinatorNotAvailable);
        return await _calls
            .TryAskAsync(NodeMessages.Verify, node, question, asker.Abandoned, unanswered)
            .ConfigureAwait(false);
    }

    private int CoordinatorOf(string transactionalId) =>
        _coordinator.PartitionOf(transactionalId) is { } index
        && _metadata.Image.TopicOrNull(TopicNames.TransactionState)?.PartitionOrNull(index) is { } partition
            ? partition.Leader
            : PartitionImage.NoLeader;
}
