namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>A member of a share group, with its subscription.</summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class ShareGroupMemberMetadataValue
{
    public string? RackId { get; set; }

    public string ClientId { get; set; } = "";

    public string ClientHost { get; set; } = "";

    public List<string> SubscribedTopicNames { get; set; } = [];
}
