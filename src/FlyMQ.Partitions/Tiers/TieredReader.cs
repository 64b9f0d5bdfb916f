using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Tiers;

/// <summary>Answers a leader's clients from both tiers of a partition, as one view allows.</summary>
internal readonly struct TieredReader(IPartitionLog log, ReadView view, TierView tier)
{
    private const long NoTimestamp = -1;

    private static readonly Offset NoOffset = new(-1);

    /// <summary>Records and aborted transactions come from the bucket alone.</summary>
    /// <param name="nothing">The answer without records.</param>
    /// <returns>Without records, a later next offset says that the read has to go on there.</returns>
    public PartitionRead Read(in PartitionRead nothing, in PartitionReadRequest request, Offset upTo)
    {
        if (!view.IsLeader)
        {
            return nothing with { Error = ErrorCode.NotLeaderOrFollower };
        }

        var read = tier.Remote.Read(request.Offset, upTo, Math.Max(request.MaxBytes, 0), request.AtLeastOneBatch);
        return read.Records is null
            ? nothing with
            {
                Error = read.Error,
                IsLoading = read.IsLoading,
                NextOffset = read.NextOffset > request.Offset ? read.NextOffset : NoOffset,
            }
            : nothing with
            {
                Records = read.Records,
                NextOffset = read.NextOffset,
                Aborted = request.ReadCommitted ? read.Aborted! : [],
                TieredRecords = read.Count,
            };
    }

    /// <summary>Answers ListOffsets for all but the latest offset.</summary>
    /// <param name="localEpochOf">The epoch of an offset in the local log, or at its end.</param>
    public OffsetLookup ListOffset(long timestamp, Offset upTo, long maxBytes, Func<Offset, LeaderEpoch> localEpochOf)
    {
        var (start, bounds) = (view.LogStartOffset, tier.Bounds);
        var local = view.LocalStartOffset;
        var isTiered = start < bounds.End;
        return timestamp switch
        {
            ListOffsetsTimestamp.Earliest when start < local => At(start, tier.Remote.EpochAt(start)),
            ListOffsetsTimestamp.Earliest or ListOffsetsTimestamp.EarliestLocal => At(local, localEpochOf(local)),
            ListOffsetsTimestamp.LatestTiered when isTiered => At(bounds.End - 1, bounds.EndEpoch),
            ListOffsetsTimestamp.EarliestPendingUpload when isTiered => At(bounds.End, localEpochOf(bounds.End)),
            ListOffsetsTimestamp.LatestTiered or ListOffsetsTimestamp.EarliestPendingUpload => Nothing(ErrorCode.None),
            ListOffsetsTimestamp.MaxTimestamp or >= 0 => Search(timestamp, upTo, maxBytes),
            _ => Nothing(ErrorCode.UnsupportedVersion),
        };
    }

    /// <summary>Makes the local log's answer exact for an epoch that has ended below the local start.</summary>
    /// <remarks>Without the manifest the end may be too late. So a consumer may miss a truncation, and never imagines one.</remarks>
    public EpochEnd EndOfEpoch(LeaderEpoch asked, EpochEnd local)
    {
        var oldest = log.EpochAt(log.StartOffset);
        var isOlder = asked.Value >= 0 && asked < (oldest == LeaderEpoch.None ? view.LeaderEpoch : oldest);
        return isOlder && tier.Remote.EndOfEpoch(asked) is var (epoch, end)
            ? end is { } known
                ? new EpochEnd(epoch, known)
                : local with
                {
                    Epoch = epoch,
                }
            : local;
    }

    private static OffsetLookup At(Offset offset, LeaderEpoch epoch) => new(ErrorCode.None, offset, NoTimestamp, epoch);

    private static OffsetLookup Nothing(ErrorCode error) => new(error, NoOffset, NoTimestamp, LeaderEpoch.None);

    private OffsetLookup Search(long timestamp, Offset upTo, long maxBytes)
    {
        var (start, isMax) = (view.LogStartOffset, timestamp == ListOffsetsTimestamp.MaxTimestamp);
        Offset localStart;
        TimestampedOffset? found;
        do
        {
            localStart = log.StartOffset;
            var remote =
                start >= localStart ? default
                : isMax ? tier.Remote.FindMaxTimestamp(start, maxBytes)
                : tier.Remote.FindByTimestamp(timestamp, start, Offset.Min(localStart, upTo), maxBytes);
            if (remote.Error != ErrorCode.None)
            {
                return Nothing(remote.Error) with { Loading = remote.Loading };
            }

            found = isMax
                ? Later(remote.Found, log.FindMaxTimestamp(upTo, maxBytes))
                : remote.Found ?? log.FindByTimestamp(timestamp, upTo, maxBytes);
        } while (localStart != log.StartOffset);

        return found switch
        {
            null => Nothing(ErrorCode.None),
            // Retention has raised the start, and the local log is about to follow.
            { } record when record.Offset < start => Nothing(ErrorCode.OffsetNotAvailable),
            { } record => new OffsetLookup(ErrorCode.None, record.Offset, record.TimestampMs, record.LeaderEpoch),
        };
    }

    private static TimestampedOffset? Later(TimestampedOffset? first, TimestampedOffset? second) =>
        first is null || second?.TimestampMs > first.Value.TimestampMs ? second : first;
}
