using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;

namespace FlyMQ.Broker.Transactions;

/// <summary>Brings a transaction's marker to the leaders of its partitions, wherever they are. Any thread.</summary>
public sealed class MarkerSender : IDisposable
{
    private static readonly Backoff Retries = new(FirstMs: 10, LongestMs: 320);

    /// <summary>Longer than a change of leader takes.</summary>
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(30);

    private readonly IMetadataQuorum _metadata;
    private readonly NodeCalls _calls;
    private readonly TimeProvider _time;
    private readonly TransactionEvents _events;

    /// <param name="nodes">Null on a single node.</param>
    public MarkerSender(
        int nodeId,
        LocalMarkers local,
        IMetadataQuorum metadata,
        INodeNetwork? nodes,
        TimeProvider time,
        TransactionEvents events
    )
    {
        (_metadata, _time, _events) = (metadata, time, events);
        _calls = new NodeCalls(nodeId, nodes, time, events.NoAnswer);
        _calls.Serve(NodeMessages.WriteMarkers, (asked, caller) =>
            new(local.WriteAsync(asked.Marker, asked.Partitions, caller.Abandoned))
        );
    }

    /// <summary>Completes when each partition has committed the marker, or is deleted.</summary>
    /// <param name="ending">Cancelled when this node is no longer the coordinator.</param>
    public async Task SendAsync(
        string transactionalId,
        TransactionMarker marker,
        IEnumerable<(string Topic, int Partition)> partitions,
        CancellationToken ending
    )
    {
        var (began, failures, hasWarned) = (_time.GetTimestamp(), 0, false);
        while (await TryAsync(marker, partitions, ending).ConfigureAwait(false) is [var first, ..] failed)
        {
            if (!hasWarned && _time.GetElapsedTime(began) > WarnAfter)
            {
                hasWarned = true;
                var (topic, index) = first.Partition;
                _events.MarkerDelayed(TransactionEvents.Short(transactionalId), topic, index, first.Error);
            }

            await Task.Delay(Retries.Pause(failures++), _time, ending).ConfigureAwait(false);
            partitions = failed.Select(failure => failure.Partition);
        }
    }

    public void Dispose() => _calls.Dispose();

    // A partition that knows a later epoch of the producer has seen this transaction end.
    private static bool IsDone(ErrorCode error) => error is ErrorCode.None or ErrorCode.InvalidProducerEpoch;

    private async Task<List<Outcome>> TryAsync(
        TransactionMarker marker,
        IEnumerable<(string Topic, int Partition)> partitions,
        CancellationToken ending
    )
    {
        var attempts = partitions
            .GroupBy(LeaderOf)
            .Select(ofLeader => TryAsync(ofLeader.Key, marker, [.. ofLeader], ending));
        var outcomes = await Task.WhenAll(attempts).ConfigureAwait(false);
        return [.. outcomes.SelectMany(ofLeader => ofLeader).Where(outcome => !IsDone(outcome.Error))];
    }

    /// <returns>Null if this node knows no such partition.</returns>
    private int? LeaderOf((string Topic, int Partition) partition) =>
        _metadata.Image.TopicOrNull(partition.Topic)?.PartitionOrNull(partition.Partition)?.Leader;

    private async Task<IEnumerable<Outcome>> TryAsync(
        int? leader,
        TransactionMarker marker,
        List<(string Topic, int Partition)> partitions,
        CancellationToken ending
    )
    {
        var errors = leader is { } node
            ? await _calls
                .TryAskAsync(NodeMessages.WriteMarkers, node, (marker, partitions), ending)
                .ConfigureAwait(false)
            : await ConfirmDeletionAsync(partitions, ending).ConfigureAwait(false);
        return partitions.Select((partition, i) => new Outcome(partition, errors?[i] ?? ErrorCode.LeaderNotAvailable));
    }

    // The partition may be so new that only its leader knows it.
    private async Task<ErrorCode[]> ConfirmDeletionAsync(
        List<(string Topic, int Partition)> partitions,
        CancellationToken ending
    )
    {
        await _metadata.ReadBarrierAsync(ending).ConfigureAwait(false);
        return [.. partitions.Select(one => LeaderOf(one) is null ? ErrorCode.None : ErrorCode.LeaderNotAvailable)];
    }

    private readonly record struct Outcome((string Topic, int Partition) Partition, ErrorCode Error);
}
