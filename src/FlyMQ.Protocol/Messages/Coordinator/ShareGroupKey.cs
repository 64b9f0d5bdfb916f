namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>Key of a share group's member (prefix 10), or of its epoch (prefix 11).</summary>
[WireData(10, 11)]
public sealed partial class ShareGroupKey
{
    public string GroupId { get; set; } = "";

    [Until(10)]
    public string MemberId { get; set; } = "";
}
