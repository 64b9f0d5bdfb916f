using FlyMQ.Replication.Cluster;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Replication.Local;

/// <summary>The log lines of <see cref="LocalPartitions"/>, <see cref="Registration"/> and <c>TopicCreation</c> (ids 4500–4599).</summary>
public sealed partial class TopicEvents(ILogger logger)
{
    [LoggerMessage(4500, LogLevel.Critical, "The node could not follow the cluster's metadata.")]
    public partial void FollowingFailed(Exception exception);

    [LoggerMessage(4501, LogLevel.Warning, "The logs of {Topic}, partitions {First} to {Last}, could not all be created; it is tried again. {Message}")]
    public partial void CannotCreate(string topic, int first, int last, string message);

    [LoggerMessage(4502, LogLevel.Information, "Deleting the logs of {Topic} ({TopicId}): the topic was deleted before the broker ended.")]
    public partial void DeletionFinished(string topic, Guid topicId);

    [LoggerMessage(4503, LogLevel.Warning, "The logs of the deleted topic {Topic}, partitions {First} to {Last}, could not all be removed; the next start does it. {Message}")]
    public partial void CannotDelete(string topic, int first, int last, string message);

    [LoggerMessage(4504, LogLevel.Warning, "{Logs} logs that the metadata does not know could not all be set aside. They stay in the topics folder and are not served. {Message}")]
    public partial void CannotSetAside(int logs, string message);

    [LoggerMessage(4505, LogLevel.Warning, "{Feature} do not work yet, because {Topic} cannot be created. The next request for a coordinator tries again. {Message}")]
    public partial void CannotCreateOffsets(string feature, string topic, string message);

    [LoggerMessage(4506, LogLevel.Warning, "The broker starts under its last registration, and registers again when there is room. {Reason}")]
    public partial void RegistersLater(string? reason);

    [LoggerMessage(4507, LogLevel.Warning, "Deleting this node's replica of {Topic}-{Partition}, to copy it again from its leader. {Reason}")]
    public partial void CopiesAgain(string topic, int partition, string reason);

    [LoggerMessage(4508, LogLevel.Warning, "Replicas of {Topic} cannot be emptied yet; it is tried again. {Message}")]
    public partial void CannotDiscard(string topic, string message);

    [LoggerMessage(4509, LogLevel.Information, "Deleting this node's replica of {Topic}-{Partition}, which has moved to other nodes.")]
    public partial void MovedAway(string topic, int partition);
}
