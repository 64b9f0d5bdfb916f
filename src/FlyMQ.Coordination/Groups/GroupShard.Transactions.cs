using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups;

// Offsets that are committed in a producer's transaction (KIP-98, KIP-447).
public sealed partial class GroupShard
{
    public IEnumerable<TransactionalRecord> PendingRecords => _offsets.Pending.Records;

    /// <summary>True while a partition's offset waits for the marker of a transaction.</summary>
    public bool IsUnstable(string groupId, string topic, int partition) =>
        _offsets.Pending.Has(groupId, topic, partition);

    /// <summary>Like <see cref="CommitOffsets"/>, but the offsets count only when their marker commits them.</summary>
    public ErrorCode CommitOffsetsInTransaction(
        string groupId,
        int generation,
        string memberId,
        string? instanceId,
        ProducerIdentity producer,
        IReadOnlyList<OffsetToCommit> offsets,
        ErrorCode[] problems,
        Effects effects,
        ShardContext context,
        string clientHost = ""
    )
    {
        var group = _groups.GetValueOrDefault(groupId);
        // Producers before KIP-447 name no member. Unlike a consumer, a producer may commit during a rebalance.
        var namesMember = generation >= 0 || memberId.Length > 0 || instanceId is not null;
        var problem =
            group is null or ShareGroup || namesMember
                ? Admission.CommitProblem(groupId, group, generation, memberId, instanceId, offsets, default)
                : ErrorCode.None;
        if (problem is not (ErrorCode.None or ErrorCode.RebalanceInProgress))
        {
            return problem;
        }

        var isMember = namesMember && group?.HasMember(memberId) == true;
        return _offsets.Commit(groupId, clientHost, default, isMember, offsets, problems, effects, context, producer);
    }

    private void LoadMarker(TransactionMarker marker)
    {
        foreach (var id in EndTransaction(marker))
        {
            if (_groups.GetValueOrDefault(id) is { IsRecorded: false } && _offsets.HasNone(id))
            {
                _groups.Remove(id);
            }
        }
    }

    private void ApplyMarker(TransactionMarker marker)
    {
        foreach (var id in EndTransaction(marker))
        {
            _changed.Add(id);
            if (marker.Commits)
            {
                _listener.Committed(id);
            }
        }
    }

    /// <returns>The groups that had offsets in the transaction.</returns>
    private IEnumerable<string> EndTransaction(TransactionMarker marker)
    {
        var offsets = _offsets.Pending.Take(marker.ProducerId);
        if (marker.Commits)
        {
            offsets.ForEach(_offsets.ApplyPending);
        }

        return offsets.Select(offset => offset.Group).Distinct(StringComparer.Ordinal);
    }
}
