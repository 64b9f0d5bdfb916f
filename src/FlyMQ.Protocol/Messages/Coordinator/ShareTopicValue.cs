namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>A topic that a share group has subscribed to.</summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class ShareTopicValue
{
    /// <summary>The partitions that the topic had then. The group reads later ones from their start.</summary>
    public int Partitions { get; set; }
}
