using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>
/// Measures the dead jobs of share groups, and how near retention is to the jobs that they still need. The lag leaves
/// out delayed and dead jobs, so it cannot tell.
/// </summary>
/// <param name="lags">One that nobody else asks. It remembers where the first jobs lie.</param>
/// <param name="others">The counters of the groups that are counted together.</param>
internal sealed class QueueRisks(PartitionSet partitions, GroupLags lags, GroupCounters others) : IAsyncDisposable
{
    /// <summary>One for each share group and topic of which this node leads a partition.</summary>
    /// <param name="queues">Share groups.</param>
    public ValueTask<List<QueueRisk>> TakeAsync(
        IReadOnlyList<GroupFigures> queues,
        ClusterImage image,
        CancellationToken cancellation
    ) => SumAsync(queues, lags.TakeAsync([.. queues.Select(AtFirstJobs)], image, cancellation));

    /// <summary>The led partitions in which the log has deleted a job that a group's state still lists.</summary>
    public IEnumerable<TopicIdPartition> Overtaken(GroupFigures group) =>
        from standing in @group.Standings?.AsEnumerable() ?? []
        where
            partitions.Find(standing.Key)?.View is { IsLeader: true } view
            && standing.Value.FirstJob < view.LogStartOffset.Value
        select standing.Key;

    public ValueTask DisposeAsync() => lags.DisposeAsync();

    private async ValueTask<List<QueueRisk>> SumAsync(IReadOnlyList<GroupFigures> queues, ValueTask<LagSnapshot> taking)
    {
        var behind = await taking.ConfigureAwait(false);
        var risks =
            from pair in queues.Zip(behind.Groups)
            let committed = pair.First.Committed.ToDictionary(IdOf, one => one.Offset)
            from lag in pair.Second.Partitions
            where committed.ContainsKey(lag.Partition.Id)
            let isOther = ReferenceEquals(pair.First.Counters, others)
            select new QueueRisk(
                isOther ? GroupLabels.Other : pair.First.GroupId,
                isOther ? GroupLabels.Other : lag.Partition.Topic,
                pair.First.Standings![lag.Partition.Id].Dead + DeletedBelow(lag.Partition, committed[lag.Partition.Id]),
                lag.HeadroomSeconds,
                lag.HeadroomSeconds is null ? null : lag.ArrivalSeconds
            );
        return
        [
            .. risks
                .GroupBy(risk => (risk.Group, risk.Topic))
                .Select(alike =>
                    alike.MinBy(risk => risk.HeadroomSeconds ?? double.MaxValue)! with
                    {
                        Dead = alike.Sum(risk => risk.Dead),
                    }
                ),
        ];
    }

    private static TopicIdPartition IdOf(CommittedFigure figure) => new(figure.TopicId, figure.Partition);

    private static GroupFigures AtFirstJobs(GroupFigures group) =>
        group with
        {
            Committed = [.. group.Committed.Select(one => one with { Offset = group.Standings![IdOf(one)].FirstJob })],
            Oldest = null,
        };

    /// <summary>The jobs that retention has taken, and that no leader has stored as dead yet.</summary>
    private static long DeletedBelow(Partition partition, long committed) =>
        partition.View.LogStartOffset is var start && committed < start.Value
            ? start.Value - committed - partition.SkippedByTransactions(new Offset(committed), start)
            : 0;
}

/// <param name="HeadroomSeconds">The time until retention may delete a job that is unfinished or dead. Null if it will not.</param>
/// <param name="AgeSeconds">The time since that job arrived.</param>
internal sealed record QueueRisk(string Group, string Topic, long Dead, double? HeadroomSeconds, double? AgeSeconds);
