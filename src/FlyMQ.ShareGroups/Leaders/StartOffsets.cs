using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>Finds where a share group without a position begins.</summary>
internal static class StartOffsets
{
    /// <summary>May read files.</summary>
    /// <param name="reset">The group's <c>share.auto.offset.reset</c>.</param>
    /// <returns>Null if the leader cannot tell yet.</returns>
    /// <exception cref="IOException">A file could not be read.</exception>
    public static long? Find(Partition partition, string reset, bool readsCommitted, DateTimeOffset now)
    {
        OffsetLookup At(long timestamp) => partition.ListOffset(timestamp, readsCommitted, LeaderEpoch.None);

        // Before the search, so that no record can arrive in between and be missed.
        var end = At(reset == "earliest" ? ListOffsetsTimestamp.Earliest : ListOffsetsTimestamp.Latest);
        var found = ShareConfigs.AgeIn(reset) is { } age
            ? At(Math.Max(0, now.ToUnixTimeMilliseconds() - (long)age.TotalMilliseconds))
            : end;
        return end.Error != ErrorCode.None || found.Error != ErrorCode.None ? null
            : found.Offset >= Offset.Zero ? found.Offset.Value
            : end.Offset.Value;
    }
}
