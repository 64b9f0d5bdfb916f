using System.Collections.Concurrent;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>Asks the leaders of partitions what administrators and coordinators want of a share group. Any thread.</summary>
public sealed class ShareLeaders : IDisposable
{
    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(25);

    private static readonly NodeCall<AskLogBounds, LogBounds> Bounds = NodeCall.Of<AskLogBounds, LogBounds>(
        NodeApi.LogBounds
    );
    private static readonly NodeCall<OpenShare, OpenedShare> Opening = NodeCall.Of<OpenShare, OpenedShare>(
        NodeApi.OpenShare
    );
    private static readonly NodeCall<RedriveShare, RedrivenShare> Redrive = NodeCall.Of<RedriveShare, RedrivenShare>(
        NodeApi.RedriveShare,
        CommitLimit
    );
    private static readonly NodeCall<ChangeDead, ChangedDead> DeadJobs = NodeCall.Of<ChangeDead, ChangedDead>(
        NodeApi.ChangeDeadJobs,
        CommitLimit
    );

    private readonly ShareParts _parts;
    private readonly LedShares _shares;
    private readonly NodeCalls _calls;
    private readonly ConcurrentDictionary<ShareKey, bool> _reminding = new();

    public ShareLeaders(ShareParts parts, LedShares shares)
    {
        _parts = parts;
        _shares = shares;
        _calls = parts.NewCalls();
        _calls.Serve(Bounds, (asked, _) => ValueTask.FromResult(BoundsOf(asked)));
        _calls.Serve(Opening, (asked, _) => ValueTask.FromResult(new OpenedShare(TryOpen(asked.Key) is not null)));
        _calls.Serve(Redrive, (redrive, caller) => ServeAsync(redrive, caller.Abandoned));
        _calls.Serve(DeadJobs, (change, caller) => ServeAsync(change, caller.Abandoned));
    }

    /// <summary>The start and the high watermark of each log whose leader has answered.</summary>
    public async Task<Dictionary<TopicIdPartition, (long Start, long HighWatermark)>> BoundsAsync(
        IEnumerable<TopicIdPartition> partitions,
        CancellationToken abandoned
    ) =>
        (await SurveyAsync(group: "", partitions, abandoned).ConfigureAwait(false)).ToDictionary(
            log => log.Key,
            log => (log.Value.Start, log.Value.HighWatermark)
        );

    /// <summary>The same with the records that a group's members hold there.</summary>
    public async Task<Dictionary<TopicIdPartition, SurveyedLog>> SurveyAsync(
        string group,
        IEnumerable<TopicIdPartition> partitions,
        CancellationToken abandoned
    )
    {
        var asked = partitions.Distinct().GroupBy(_parts.LeaderOf);
        var answers = await Task.WhenAll(
                asked.Select(of =>
                    _calls.TryAskAsync(Bounds, of.Key, new AskLogBounds([.. of], group), abandoned).AsTask()
                )
            )
            .ConfigureAwait(false);
        return answers
            .OfType<LogBounds>()
            .SelectMany(answer => answer.Logs.Select((log, i) => (Log: log, Held: answer.Held.ElementAtOrDefault(i))))
            .ToDictionary(
                one => one.Log.Partition,
                one => new SurveyedLog(one.Log.Start, one.Log.HighWatermark, one.Held)
            );
    }

    /// <summary>Makes finished records available to a group again. After an error some of them may be so all the same.</summary>
    public async ValueTask<RedrivenShare> RedriveAsync(RedriveShare redrive, CancellationToken abandoned) =>
        await _calls
            .TryAskAsync(Redrive, _parts.LeaderOf(redrive.Key.Partition), redrive, abandoned)
            .ConfigureAwait(false)
        ?? new RedrivenShare(ErrorCode.LeaderNotAvailable, []);

    /// <summary>Redrives or discards dead jobs. After an error that may have happened all the same.</summary>
    public async ValueTask<ChangedDead> ChangeDeadAsync(ChangeDead change, CancellationToken abandoned) =>
        await _calls
            .TryAskAsync(DeadJobs, _parts.LeaderOf(change.Key.Partition), change, abandoned)
            .ConfigureAwait(false)
        ?? new ChangedDead(ErrorCode.LeaderNotAvailable);

    /// <summary>Has the leader load the group's state, and so write its dead letters and note deleted jobs. A failure waits for the next call.</summary>
    public void Remind(ShareKey key)
    {
        if (!_shares.IsStopping && _reminding.TryAdd(key, true))
        {
            _ = Task.Run(() => RemindAsync(key));
        }
    }

    public void Dispose() => _calls.Dispose();

    private LogBounds BoundsOf(AskLogBounds asked)
    {
        List<(TopicIdPartition Id, long, long)> logs =
        [
            .. from id in asked.Partitions
            let view = _parts.Partitions.Find(id)?.View
            where view is { IsLeader: true }
            select (id, view.LogStartOffset.Value, view.HighWatermark.Value),
        ];
        return new LogBounds(
            logs,
            logs.ConvertAll(log => _shares.Find(new ShareKey(asked.Group, log.Id))?.Totals.Acquired ?? 0)
        );
    }

    private async Task RemindAsync(ShareKey key)
    {
        try
        {
            await _calls
                .TryAskAsync(Opening, _parts.LeaderOf(key.Partition), new OpenShare(key), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (ObjectDisposedException) when (_shares.IsStopping)
        {
            // The next coordinator reminds the leader.
        }
        finally
        {
            _reminding.TryRemove(key, out _);
        }
    }

    private LedShare? TryOpen(ShareKey key) =>
        _parts.Partitions.Find(key.Partition) is { } partition
        && _shares.Open(key.Group, partition, out var share) == ErrorCode.None
            ? share
            : null;

    private async ValueTask<RedrivenShare> ServeAsync(RedriveShare redrive, CancellationToken abandoned)
    {
        var (error, outcomes) = await CommitAsync(redrive.Key, window => window.Redrive(redrive.Letters), abandoned)
            .ConfigureAwait(false);
        return new RedrivenShare(error, outcomes ?? []);
    }

    private async ValueTask<ChangedDead> ServeAsync(ChangeDead change, CancellationToken abandoned)
    {
        var (error, outcome) = await CommitAsync(change.Key, window => window.ChangeDead(change.Choice), abandoned)
            .ConfigureAwait(false);
        return new ChangedDead(error, outcome);
    }

    /// <summary>Changes a window whose state the coordinator has confirmed, and waits until that is committed.</summary>
    /// <returns>No result after an error.</returns>
    private async ValueTask<(ErrorCode Error, T? Result)> CommitAsync<T>(
        ShareKey key,
        Func<ShareWindow, T> change,
        CancellationToken abandoned
    )
    {
        if (TryOpen(key) is not { } share)
        {
            return (ErrorCode.LeaderNotAvailable, default);
        }

        var result = default(T);
        ErrorCode Change(ShareWindow window)
        {
            result = change(window);
            return ErrorCode.None;
        }

        share.Confirm();
        var error = await share.UntilUsableAsync(abandoned).ConfigureAwait(false);
        error = error != ErrorCode.None ? error : await share.CommitAsync(Change, abandoned).ConfigureAwait(false);
        return (error, error == ErrorCode.None ? result : default);
    }
}
