using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups;

/// <summary>Decides whether a consumer may join a group, or commit its offsets, whatever kind of group has the id.</summary>
internal sealed class Admission(GroupOptions options, CommittedOffsets committed)
{
    public ErrorCode JoinProblem(JoinRequest request, Group? group)
    {
        if (group is ShareGroup)
        {
            return ErrorCode.InconsistentGroupProtocol;
        }

        if (
            request.SessionTimeoutMs < options.MinSessionTimeoutMs
            || request.SessionTimeoutMs > options.MaxSessionTimeoutMs
        )
        {
            return ErrorCode.InvalidSessionTimeout;
        }

        if (group is null && request is { MemberId.Length: > 0, GroupId.Length: <= GroupIds.LongestNew })
        {
            return ErrorCode.UnknownMemberId;
        }

        return FirstJoinProblem(
            request.GroupId,
            group,
            request.ProtocolType == Group.ConsumerProtocol,
            request.ClientHost
        );
    }

    public ErrorCode FirstJoinProblem(string groupId, Group? group, bool isConsumer, string clientHost)
    {
        if (group is ShareGroup)
        {
            return ErrorCode.GroupIdNotFound;
        }

        if (group is null && groupId.Length > GroupIds.LongestNew)
        {
            return ErrorCode.InvalidGroupId;
        }

        // A first consumer waits until it can commit. Otherwise it would read, begin at the end of the log after a restart, and skip the records in between.
        var isFirstConsumer = isConsumer && group is not { IsEmpty: false };
        var claim = group is { IsRecorded: true } ? MemoryClaim.Admitted : MemoryClaim.New;
        return isFirstConsumer && !committed.TryReserveFirst(groupId, claim, clientHost)
            ? ErrorCode.CoordinatorNotAvailable
            : ErrorCode.None;
    }

    public static ErrorCode CommitProblem(
        string groupId,
        Group? found,
        int generation,
        string memberId,
        string? instanceId,
        IReadOnlyList<OffsetToCommit> offsets,
        CommitSender sender
    )
    {
        if (found is ShareGroup)
        {
            return ErrorCode.GroupIdNotFound;
        }

        if (found is ConsumerGroup consumer)
        {
            return MemberIdentity.CommitProblem(
                consumer.Stored,
                memberId,
                generation,
                !sender.KnowsOnlyGenerations,
                offsets
            );
        }

        if (found is not ClassicGroup group)
        {
            return groupId.Length > GroupIds.LongestNew ? ErrorCode.InvalidGroupId
                : generation < 0 ? ErrorCode.None
                : ErrorCode.GroupIdNotFound;
        }

        if (generation < 0 && group.IsEmpty)
        {
            return ErrorCode.None;
        }

        if (ClassicProtocol.IdentityProblem(group, memberId, instanceId) is var problem and not ErrorCode.None)
        {
            return problem;
        }

        return generation != group.Generation ? ErrorCode.IllegalGeneration
            : group.State == GroupState.CompletingRebalance ? ErrorCode.RebalanceInProgress
            : ErrorCode.None;
    }
}
