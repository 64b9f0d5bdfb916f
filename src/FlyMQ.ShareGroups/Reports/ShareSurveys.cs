using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Transactions;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>Tells a share group's shard where its logs end and what members hold, so that it can send members to a backlog. Any thread.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose.")]
internal sealed class ShareSurveys(ShareLeaders leaders, LedShares shares, GroupCoordinator groups, ShareEvents events)
{
    /// <summary>About the memory of one log's bounds.</summary>
    private const int BoundsBytes = 64;

    /// <summary>Each survey takes a connection to each leader, and a node accepts only so many.</summary>
    private const int MaxAtOnce = 4;

    private readonly SemaphoreSlim _slots = new(MaxAtOnce);
    private readonly ConcurrentDictionary<string, bool> _running = new(StringComparer.Ordinal);

    /// <summary>A group has one survey at a time. Its shard asks again soon, also after a failure.</summary>
    public void Start(string group, List<TopicIdPartition> partitions)
    {
        if (!shares.IsStopping && _running.TryAdd(group, true))
        {
            _ = Task.Run(() => SurveyAsync(group, partitions));
        }
    }

    private async Task SurveyAsync(string group, List<TopicIdPartition> partitions)
    {
        await _slots.WaitAsync().ConfigureAwait(false);
        try
        {
            var bounds = await leaders.SurveyAsync(group, partitions, CancellationToken.None).ConfigureAwait(false);
            await groups
                .AskForNodeAsync(
                    group,
                    (shard, _, now) => shard.Shares.NoteBounds(group, bounds, now),
                    static error => error,
                    (long)BoundsBytes * bounds.Count,
                    CancellationToken.None
                )
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // A broker that stops closes its connections to the leaders.
            if (!shares.IsStopping)
            {
                events.NotSurveyed(e, TransactionEvents.Short(group));
            }
        }
        finally
        {
            _slots.Release();
            _running.TryRemove(group, out _);
        }
    }
}
