using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>Checks the limits on members: the size of a group, the size of its record, and the memory of all groups.</summary>
internal sealed class MemberRoom(GroupOptions options, MemoryAccount memory)
{
    /// <summary>Reserves room for what a member tells of itself, instead of what it told before.</summary>
    /// <returns>The error for the member if there is no room.</returns>
    public ErrorCode Reserve(ClassicGroup group, JoinRequest request, ShardContext context)
    {
        var before = group.Members.GetValueOrDefault(request.InstanceId is null ? request.MemberId : group.Instances.GetValueOrDefault(request.InstanceId, ""));
        // A member keeps its assignment, and the ids of its first join unless it is replaced.
        var told = before is not null && request.MemberId.Length > 0 ? request with { InstanceId = before.InstanceId, ClientId = before.ClientId, ClientHost = before.ClientHost } : request;
        var member = told.ToMember(before?.Id ?? (request.MemberId.Length > 0 ? request.MemberId : MemberIds.Make(request.InstanceId ?? request.ClientId, Guid.Empty)));
        member.Assignment = before?.Assignment ?? [];
        var others = group.MinRecordBytes - (before?.MinRecordBytes ?? 0);
        var growth = group.GrowthBy(member.Bytes - (before?.Bytes ?? 0), request.ProtocolType);
        return others + member.MinRecordBytes > context.MaxRecordBytes ? ErrorCode.GroupMaxSizeReached
            : !memory.TryReserve(growth, before is null ? MemoryClaim.New : MemoryClaim.Known, group.PayerWith(request.ClientHost)) ? ErrorCode.CoordinatorNotAvailable
            : ErrorCode.None;
    }

    /// <summary>Reserves room for new assignments instead of those that the members have.</summary>
    public bool TryReserve(ClassicGroup group, IReadOnlyDictionary<string, byte[]> assignments)
    {
        var more = assignments.Values.Sum(a => (long)a.Length) - group.Members.Values.Sum(m => (long)m.Assignment.Length);
        // A running group must not stand still, even if all of its members are new.
        return memory.TryReserve(group.GrowthBy(more, group.ProtocolType), group.Recorded is { Members.Count: > 0 } ? MemoryClaim.Known : MemoryClaim.New, group.Payer);
    }

    // Member ids that were handed out but never used do not count towards the maximum. A client that lost our answer asks for a new id, and a refusal would be fatal to it.
    public bool IsFull(ClassicGroup group) => group.Members.Count >= options.MaxSize;
}
