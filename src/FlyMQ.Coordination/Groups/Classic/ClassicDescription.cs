using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>Describes a classic group to an administrator.</summary>
internal static class ClassicDescription
{
    public static DescribeGroupsResponse.DescribedGroup Of(ClassicGroup group) =>
        new()
        {
            GroupId = group.Id,
            GroupState = group.State.ToString(),
            ProtocolType = group.ProtocolType ?? "",
            ProtocolData = group.State == GroupState.Stable ? group.Protocol ?? "" : "",
            Members = group.Described,
        };
}
