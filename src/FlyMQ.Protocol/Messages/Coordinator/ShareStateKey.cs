namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>
/// Key of what a share group stores of a topic (prefix 1000), of a partition's head (1001), or of one of its pages
/// (1002). These records are FlyMQ's own, and Kafka's decoders skip them.
/// </summary>
[WireData(1000, 1002)]
public sealed partial class ShareStateKey
{
    public string GroupId { get; set; } = "";

    public Guid TopicId { get; set; }

    [Since(1001)]
    public int Partition { get; set; }

    [Since(1002)]
    public long Page { get; set; }
}
