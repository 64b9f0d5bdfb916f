namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>The epoch of a share group (KIP-932).</summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class ShareGroupMetadataValue
{
    public int Epoch { get; set; }

    /// <summary>Stands for the subscribed topics and their numbers of partitions.</summary>
    public long MetadataHash { get; set; }
}
