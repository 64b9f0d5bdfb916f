using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>Builds the answers to JoinGroup and SyncGroup, and ends a member's wait for one with an error.</summary>
internal static class MemberAnswers
{
    public static void EndJoin(Member member, ErrorCode error, Effects effects)
    {
        if (member.AwaitingJoin is { } reply)
        {
            member.AwaitingJoin = null;
            effects.Answer(reply, Refused(member.Id, error));
        }
    }

    public static void EndSync(Member member, ErrorCode error, Effects effects)
    {
        if (member.AwaitingSync is { } reply)
        {
            member.AwaitingSync = null;
            effects.Answer(reply, new SyncGroupResponse { ErrorCode = error });
        }
    }

    public static JoinGroupResponse Joined(ClassicGroup group, Member member) => new()
    {
        MemberId = member.Id,
        GenerationId = group.Generation,
        ProtocolType = group.ProtocolType,
        ProtocolName = group.Protocol,
        Leader = group.LeaderId ?? "",
        Members = member.Id == group.LeaderId ? group.ToldToLeader : [],
    };

    public static SyncGroupResponse Assigned(ClassicGroup group, Member member)
        => new() { ProtocolType = group.ProtocolType, ProtocolName = group.Protocol, Assignment = member.Assignment };

    public static JoinGroupResponse Refused(string memberId, ErrorCode error)
        => new() { MemberId = memberId, ErrorCode = error, GenerationId = -1 };
}
