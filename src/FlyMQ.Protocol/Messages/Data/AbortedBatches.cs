using FlyMQ.Records;

namespace FlyMQ.Protocol.Messages.Data;

/// <summary>
/// Finds the batches of aborted transactions in a partition's answer to a fetch. As in Kafka's clients only an abort marker
/// ends one, so the commit markers in a run that a forced promotion has withdrawn are passed over.
/// </summary>
public sealed class AbortedBatches(FetchResponse.PartitionData data)
{
    private readonly Queue<FetchResponse.AbortedTransaction> _coming = new(
        (data.AbortedTransactions ?? []).OrderBy(transaction => transaction.FirstOffset)
    );
    private readonly HashSet<long> _aborting = [];

    /// <summary>Takes each batch of the answer in turn, also the markers.</summary>
    /// <returns>True if it has records of an aborted transaction.</returns>
    public bool IsAborted(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        while (_coming.TryPeek(out var next) && next.FirstOffset < header.NextOffset.Value)
        {
            _aborting.Add(_coming.Dequeue().ProducerId);
        }

        if (!_aborting.Contains(header.ProducerId))
        {
            return false;
        }

        if (header.IsControl && ControlRecord.TryReadMarker(batch, header, out var commits, out _) && !commits)
        {
            _aborting.Remove(header.ProducerId);
        }

        return header is { IsTransactional: true, IsControl: false };
    }
}
