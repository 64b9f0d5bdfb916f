using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>Checks the ids and epochs with which members of a consumer group name themselves.</summary>
internal static class MemberIdentity
{
    private static readonly ConsumerMember Nobody = new("");

    /// <param name="member">Has no records if there is an error.</param>
    public static ErrorCode Find(StoredGroup stored, string memberId, string? instanceId, out ConsumerMember member)
    {
        var found = instanceId is null ? stored.Members.GetValueOrDefault(memberId) : stored.MemberOf(instanceId);
        member = found?.Id == memberId ? found : Nobody;
        return found is null ? ErrorCode.UnknownMemberId
            : found.Id == memberId ? ErrorCode.None
            : ErrorCode.FencedInstanceId;
    }

    /// <summary>
    /// KIP-1251: a member commits in its present epoch. An earlier one will do for partitions that it has held since.
    /// </summary>
    /// <param name="knowsEpochs">False for a request in whose version the field can only mean a generation.</param>
    public static ErrorCode CommitProblem(
        StoredGroup stored,
        string memberId,
        int epoch,
        bool knowsEpochs,
        IReadOnlyList<OffsetToCommit> offsets
    )
    {
        if (epoch < 0 && stored.Members.Count == 0)
        {
            return ErrorCode.None;
        }

        if (!stored.Members.TryGetValue(memberId, out var member))
        {
            return ErrorCode.UnknownMemberId;
        }

        if (!knowsEpochs && !member.IsClassic)
        {
            return ErrorCode.UnsupportedVersion;
        }

        var current = member.Current;
        var partitions = offsets.Select(offset => new TopicIdPartition(offset.TopicId, offset.Partition));

        // A classic member may have given up a partition just before its group was converted, without a new epoch. In
        // a later epoch of the group, another member may have had that partition, even if nobody has it now.
        var isBehind = member.IsClassic && epoch < stored.Epoch;
        var isCurrent =
            (epoch == current.Epoch && !isBehind)
            || (epoch <= current.Epoch && partitions.All(partition => current.EpochOf(partition) <= epoch));
        return isCurrent && !current.IsAway ? ErrorCode.None : StaleErrorOf(member);
    }

    /// <summary>A member fetches offsets in its present epoch. Tools name no member.</summary>
    public static ErrorCode FetchProblem(StoredGroup stored, string? memberId, int epoch) =>
        string.IsNullOrEmpty(memberId) && epoch < 0 ? ErrorCode.None
        : !stored.Members.TryGetValue(memberId ?? "", out var member) ? ErrorCode.UnknownMemberId
        : epoch == member.Current.Epoch ? ErrorCode.None
        : StaleErrorOf(member);

    private static ErrorCode StaleErrorOf(ConsumerMember member) =>
        member.IsClassic ? ErrorCode.IllegalGeneration : ErrorCode.StaleMemberEpoch;
}
