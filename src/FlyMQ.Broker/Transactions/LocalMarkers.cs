using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Transactions;

/// <summary>Writes a transaction's marker to partitions that this node leads. Any thread.</summary>
public sealed class LocalMarkers(PartitionSet partitions, GroupCoordinator groups, IMetadataQuorum metadata)
{
    /// <summary>Below the time that another node waits for the answer. The coordinator repeats the marker.</summary>
    private const int CommitTimeoutMs = 2500;

    /// <returns>The outcome of each partition, once its marker is committed.</returns>
    public Task<ErrorCode[]> WriteAsync(
        TransactionMarker marker,
        IEnumerable<(string Topic, int Partition)> wanted,
        CancellationToken abandoned
    ) => Task.WhenAll(wanted.Select(one => WriteAsync(marker, one.Topic, one.Partition, abandoned)));

    private async Task<ErrorCode> WriteAsync(
        TransactionMarker marker,
        string topic,
        int index,
        CancellationToken abandoned
    )
    {
        if (partitions.Find(topic, index) is not { } partition)
        {
            return PartitionLookup.ErrorOfMissing(metadata, topic, index);
        }

        switch (topic)
        {
            case TopicNames.ConsumerOffsets:
                return await groups.WriteMarkerAsync(index, marker, abandoned).ConfigureAwait(false);
            case TopicNames.TransactionState:
                return ErrorCode.InvalidTopicException;
            default:
                var outcome = partition.AppendMarker(marker);
                if (outcome.Error == ErrorCode.PolicyViolation && !MirroredProducers.Contains(marker.ProducerId))
                {
                    return await PassOverMirroredAsync(partition.Id, abandoned).ConfigureAwait(false);
                }

                return outcome.Error != ErrorCode.None
                    ? outcome.Error
                    : await partition
                        .WaitForAsync(outcome.Required, outcome.LeaderEpoch, CommitTimeoutMs, abandoned)
                        .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A mirrored partition has refused the transaction's records, and has no offset for its marker. But this node's image
    /// may be behind, and a later leader may have taken records after a promotion.
    /// </summary>
    private async Task<ErrorCode> PassOverMirroredAsync(TopicIdPartition id, CancellationToken abandoned)
    {
        await metadata.ReadBarrierAsync(abandoned).ConfigureAwait(false);
        return metadata.Image.TopicOrNull(id.TopicId)?.Mirror?[id.Partition] is { IsPromoted: false }
            ? ErrorCode.None
            : ErrorCode.NotLeaderOrFollower;
    }
}
