using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Replication.Local;

/// <summary>The partitions of this node, following the cluster's image.</summary>
public interface ILocalPartitions
{
    /// <summary>Returns when the partitions that are here are led and configured as the image of a version says. Waits for no files.</summary>
    ValueTask WaitForAsync(long imageVersion, CancellationToken cancellation);

    /// <summary>Returns when the files of a topic's partitions have been created or deleted as the image of a version says.</summary>
    /// <returns>Why some could not be created; they are tried again. Null when all is done.</returns>
    ValueTask<string?> WaitForAsync(long imageVersion, Guid topicId, CancellationToken cancellation);

    /// <summary>Why this node cannot take that many partitions more; null when it can. Partitions that are still being deleted count too. They and a full disk give KAFKA_STORAGE_ERROR, because the same request may succeed later.</summary>
    (ErrorCode Error, string Message)? RefusalOf(int partitions, ImageLimits limits);
}
