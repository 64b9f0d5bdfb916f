using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>Carries out the acknowledgements of a ShareFetch or a ShareAcknowledge.</summary>
public sealed class Acknowledgements(PartitionLookup lookup, LedShares shares)
{
    /// <summary>Applies each partition's acknowledgements at once, and waits until all are committed.</summary>
    /// <param name="asked">A partition that is named twice has its acknowledgements joined. Read before the first wait.</param>
    /// <param name="mayRenew">Whether the request has said that it renews locks (KIP-1222).</param>
    /// <returns>The outcome of each partition.</returns>
    public ValueTask<List<(TopicIdPartition Partition, ErrorCode Error)>> CommitAsync(
        ShareSession session,
        IEnumerable<(TopicIdPartition Partition, IEnumerable<Acknowledgement> Batches)> asked,
        bool mayRenew,
        RequestContext context
    )
    {
        List<(TopicIdPartition, Task<ErrorCode>)> commits = [];
        foreach (var named in asked.GroupBy(one => one.Partition, SeededComparer<TopicIdPartition>.Instance))
        {
            List<Acknowledgement> batches = [.. named.SelectMany(one => one.Batches)];
            commits.Add((named.Key, CommitAsync(session, named.Key, batches, mayRenew, context).AsTask()));
        }

        return context.WaitAsync(RequestStage.FlushWait, WhenAllAsync(commits));
    }

    private static async ValueTask<List<(TopicIdPartition, ErrorCode)>> WhenAllAsync(
        List<(TopicIdPartition Partition, Task<ErrorCode> Commit)> commits
    )
    {
        var errors = await Task.WhenAll(commits.Select(one => one.Commit)).ConfigureAwait(false);
        return [.. commits.Select(one => one.Partition).Zip(errors)];
    }

    private static bool AreWellFormed(List<Acknowledgement> batches, bool mayRenew)
    {
        var (previous, highest) = (-1L, (sbyte)(mayRenew ? AcknowledgeType.Renew : AcknowledgeType.Reject));
        foreach (var (first, last, types) in batches)
        {
            if (
                first <= previous
                || last < first
                || (types.Count != 1 && types.Count - 1 != last - first)
                || types.Any(t => t < 0 || t > highest)
            )
            {
                return false;
            }

            previous = last;
        }

        return true;
    }

    private ValueTask<ErrorCode> CommitAsync(
        ShareSession session,
        TopicIdPartition id,
        List<Acknowledgement> batches,
        bool mayRenew,
        RequestContext context
    )
    {
        var error = lookup.FindFor(
            context,
            AclOperation.Read,
            byId: true,
            id.TopicId,
            topic: "",
            id.Partition,
            out var partition
        );
        var share = shares.Find(new ShareKey(session.Group, id));
        session.Activity.NoteAnswers(batches, share);
        return error != ErrorCode.None ? ValueTask.FromResult(error)
            : !AreWellFormed(batches, mayRenew) ? ValueTask.FromResult(ErrorCode.InvalidRequest)
            : !partition!.View.IsLeader || shares.IsStopping ? ValueTask.FromResult(ErrorCode.NotLeaderOrFollower)
            : batches.Count == 0 ? ValueTask.FromResult(ErrorCode.None)
            : share is null ? ValueTask.FromResult(ErrorCode.InvalidRecordState)
            : share.CommitAsync(window => window.Acknowledge(session.Holder, batches, share.Now()), context.Aborted);
    }
}
