using System.Globalization;
using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>Kafka's names for the files of a partition: twenty digits of the base offset, and what the file is.</summary>
internal static class LogFileNames
{
    public const string Log = ".log", OffsetIndex = ".index", TimeIndex = ".timeindex", TransactionIndex = ".txnindex", ProducerSnapshot = ".snapshot";
    public const string AbortIndex = ".abortindex", Places = ".places";
    public const string LeaderEpochs = "leader-epoch-checkpoint", PartitionMetadata = "partition.metadata";

    /// <summary>An operator makes this file in a folder without segments, to let the log go on without them.</summary>
    public const string GiveUp = "give-up";

    /// <summary>Ends the name of a partition's folder whose files are being deleted, and of one that the cluster's metadata does not know.</summary>
    public const string DeletedSuffix = "-delete", StraySuffix = "-stray";

    // A file system takes 255 characters. The partition, the topic's id and the suffix need at most 51 of them.
    private const int MaxTopicLength = 200;

    /// <summary>
    /// The name of a partition's folder once it has left the topics: unique by the topic's id, and with as much of the topic's name as there is room for.
    /// </summary>
    public static string LeavingFolder(string topic, TopicIdPartition id, string suffix) => string.Create(
        CultureInfo.InvariantCulture, $"{topic.AsSpan(0, Math.Min(topic.Length, MaxTopicLength))}-{id.Partition}.{id.TopicId:N}{suffix}");

    public static string Of(Offset offset, string kind) => string.Create(CultureInfo.InvariantCulture, $"{offset.Value:D20}{kind}");

    public static bool TryParse(string name, string kind, out Offset offset)
    {
        offset = default;
        if (name.Length != 20 + kind.Length || !name.EndsWith(kind, StringComparison.Ordinal)
            || !long.TryParse(name.AsSpan(0, 20), NumberStyles.None, CultureInfo.InvariantCulture, out var value))
        {
            return false;
        }

        offset = new Offset(value);
        return true;
    }
}
