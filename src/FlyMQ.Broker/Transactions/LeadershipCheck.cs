using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Transactions;

/// <summary>
/// Keeps a deposed coordinator from ending a producer. A refusal writes nothing, so no follower would contradict it,
/// and the successor may know the producer better. Any thread.
/// </summary>
public sealed class LeadershipCheck(IMetadataQuorum metadata, TimeProvider time)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    /// <summary>Whether a client gives up its transaction or its producer after an error.</summary>
    public static bool IsFinal(ErrorCode error) =>
        error
            is ErrorCode.InvalidTxnState
                or ErrorCode.ProducerFenced
                or ErrorCode.InvalidProducerIdMapping
                or ErrorCode.TransactionAbortable;

    /// <returns>False if the partition has a later epoch, or the quorum does not tell.</returns>
    public async ValueTask<bool> IsCurrentAsync(TopicIdPartition id, LeaderEpoch epoch, CancellationToken abandoned)
    {
        if (metadata.Image.PartitionOrNull(id) is { Replicas.Length: 1 })
        {
            return true;
        }

        using var timeout = new CancellationTokenSource(LongestWait, time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, abandoned);
        try
        {
            await metadata.ReadBarrierAsync(givenUp.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return false;
        }

        return metadata.Image.PartitionOrNull(id)?.LeaderEpoch == epoch;
    }
}
