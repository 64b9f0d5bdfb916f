using FlyMQ.Metadata.Nodes;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Sharing;

/// <summary>Asks the leaders of partitions what administrators want of a share group. Any thread.</summary>
internal sealed class ShareLeaders : IDisposable
{
    private readonly ShareParts _parts;
    private readonly LedShares _shares;
    private readonly LeaderCalls<AskLogBounds, LogBounds> _bounds;
    private readonly LeaderCalls<RedriveShare, RedrivenShare> _redrives;

    public ShareLeaders(ShareParts parts, LedShares shares)
    {
        _parts = parts;
        _shares = shares;
        _bounds = new(parts, NodeApi.LogBounds, TimeSpan.FromSeconds(3), (asked, _) =>
            ValueTask.FromResult(BoundsOf(asked))
        );
        _redrives = new(parts, NodeApi.RedriveShare, TimeSpan.FromSeconds(25), ServeAsync);
    }

    /// <summary>The start and the high watermark of each log whose leader has answered.</summary>
    public async Task<Dictionary<TopicIdPartition, (long Start, long HighWatermark)>> BoundsAsync(
        IEnumerable<TopicIdPartition> partitions,
        CancellationToken abandoned
    )
    {
        var asked = partitions.Distinct().GroupBy(_bounds.LeaderOf);
        var answers = await Task.WhenAll(
                asked.Select(of => _bounds.AskAsync(of.Key, new AskLogBounds([.. of]), abandoned).AsTask())
            )
            .ConfigureAwait(false);
        return answers
            .SelectMany(answer => answer?.Logs ?? [])
            .ToDictionary(log => log.Partition, log => (log.Start, log.HighWatermark));
    }

    /// <summary>Makes finished records available to a group again. After an error some of them may be so all the same.</summary>
    public async ValueTask<RedrivenShare> RedriveAsync(RedriveShare redrive, CancellationToken abandoned) =>
        await _redrives.AskAsync(_redrives.LeaderOf(redrive.Key.Partition), redrive, abandoned).ConfigureAwait(false)
        ?? new RedrivenShare(ErrorCode.LeaderNotAvailable, []);

    public void Dispose()
    {
        _bounds.Dispose();
        _redrives.Dispose();
    }

    private LogBounds BoundsOf(AskLogBounds asked) =>
        new([
            .. from id in asked.Partitions
            let view = _parts.Partitions.Find(id)?.View
            where view is { IsLeader: true }
            select (id, view.LogStartOffset.Value, view.HighWatermark.Value),
        ]);

    private async ValueTask<RedrivenShare> ServeAsync(RedriveShare redrive, CancellationToken abandoned)
    {
        if (
            _parts.Partitions.Find(redrive.Key.Partition) is not { } partition
            || _shares.Open(redrive.Key.Group, partition, out var share) != ErrorCode.None
            || share is null
        )
        {
            return new RedrivenShare(ErrorCode.LeaderNotAvailable, []);
        }

        RedriveOutcome[] outcomes = [];
        ErrorCode Redrive(ShareWindow window)
        {
            outcomes = window.Redrive(redrive.Offsets, partition.View.LogStartOffset.Value);
            return ErrorCode.None;
        }

        share.Confirm();
        var error = await share.UntilUsableAsync(abandoned).ConfigureAwait(false);
        error = error != ErrorCode.None ? error : await share.CommitAsync(Redrive, abandoned).ConfigureAwait(false);
        return new RedrivenShare(error, error == ErrorCode.None ? outcomes : []);
    }
}
