namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>A JoinGroup request, without its wire form.</summary>
public sealed record JoinRequest(
    string GroupId, string MemberId, string? InstanceId, string ClientId, string ClientHost, int SessionTimeoutMs, int RebalanceTimeoutMs, string ProtocolType,
    IReadOnlyList<(string Name, byte[] Metadata)> Protocols, bool RequiresKnownMemberId, bool KnowsSkipAssignment)
{
    internal Member ToMember(string memberId)
    {
        var member = new Member { Id = memberId, InstanceId = InstanceId, ClientId = ClientId, ClientHost = ClientHost, Protocols = Protocols };
        SetTimeoutsOf(member);
        return member;
    }

    internal void SetTimeoutsOf(Member member)
    {
        member.SessionTimeoutMs = SessionTimeoutMs;
        member.RebalanceTimeoutMs = RebalanceTimeoutMs < 0 ? SessionTimeoutMs : RebalanceTimeoutMs;
    }
}
