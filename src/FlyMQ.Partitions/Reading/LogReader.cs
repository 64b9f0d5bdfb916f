using FlyMQ.Base.Files;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Reading;

/// <summary>Answers questions about a log as one <see cref="ReadView"/> allows. No state, no lock: any number of readers run beside the writer.</summary>
internal sealed class LogReader(IPartitionLog log)
{
    private const long NoTimestamp = -1;
    private static readonly Offset NoOffset = new(-1);

    /// <summary>KIP-320: the epoch is judged before leadership, so that a reader learns which of the two sides is behind.</summary>
    public static ErrorCode CheckLeader(ReadView view, LeaderEpoch current) => view switch
    {
        _ when current.Value >= 0 && current < view.LeaderEpoch => ErrorCode.FencedLeaderEpoch,
        _ when current.Value >= 0 && current > view.LeaderEpoch => ErrorCode.UnknownLeaderEpoch,
        _ when !view.IsLeader => ErrorCode.NotLeaderOrFollower,
        _ => ErrorCode.None,
    };

    public PartitionRead Read(ReadView view, in PartitionReadRequest request, bool mayFollow = false)
    {
        var error = CheckLeader(view, request.CurrentLeaderEpoch);
        if (error != ErrorCode.None && !(mayFollow && error == ErrorCode.NotLeaderOrFollower))
        {
            return new PartitionRead(error, NoOffset, NoOffset, NoOffset, null, null, [], false, NoOffset);
        }

        var nothing = new PartitionRead(
            ErrorCode.None, view.HighWatermark, view.LastStableOffset, view.LogStartOffset, null, null, [], false, NoOffset);
        if (request.LastFetchedEpoch.Value >= 0)
        {
            var end = EndInBothTiers(view, request.LastFetchedEpoch);
            if (end.EndOffset < Offset.Zero)
            {
                return nothing with { Error = ErrorCode.OffsetOutOfRange };
            }

            if (end.Epoch < request.LastFetchedEpoch || end.EndOffset < request.Offset)
            {
                return nothing with { Diverging = end };
            }
        }

        if (request.Offset < view.LogStartOffset || request.Offset > view.EndOffset)
        {
            return nothing with { Error = ErrorCode.OffsetOutOfRange };
        }

        var upTo = request.ReadCommitted ? view.LastStableOffset : view.HighWatermark;
        if (request.Offset >= upTo)
        {
            return nothing;
        }

        if (request.Offset < view.Tier?.Bounds.CleanedBelow)
        {
            return ReadTiered(view, request, nothing, upTo);
        }

        var markersFrom = log.MarkersRemovedBelow;
        var read = log.Read(request.Offset, upTo, Math.Max(request.MaxBytes, 0), request.AtLeastOneBatch);
        // Some clients cannot get past an answer without a record. A batch that compaction has emptied is a bare header, so the length tells when to look.
        if (read.Records?.Length % RecordBatchHeader.Size == 0 && log.SkipEmptyBatches(request.Offset, upTo) is var first && first >= read.NextOffset)
        {
            read.Records!.Dispose();
            read = log.Read(first, upTo, Math.Max(request.MaxBytes, 0), request.AtLeastOneBatch);
        }

        if (read.Fault != LogFault.None && view.Tier is not null && request.Offset < log.StartOffset)
        {
            return ReadTiered(view, request, nothing, upTo);
        }

        if (read.Fault != LogFault.None)
        {
            return nothing with { Error = read.Fault.ToErrorCode() };
        }

        IReadOnlyList<AbortedTransaction> aborted = [];
        IOException? failure = null;
        try
        {
            aborted = request.ReadCommitted && read.Records is not null ? view.Aborted.Between(Offset.Max(request.Offset, markersFrom), read.NextOffset) : [];
        }
        catch (IOException e)
        {
            failure = e;
        }

        if (markersFrom != log.MarkersRemovedBelow || (failure is not null && request.Offset < log.StartOffset))
        {
            // A consumer that is told of an aborted transaction without its marker drops the producer's later ones too. And an index goes with its records.
            read.Records?.Dispose();
            return Read(view, request, mayFollow);
        }

        if (failure is not null)
        {
            read.Records!.Dispose();
            if (failure is not StorageShortageException)
            {
                log.Fence($"An index of aborted transactions cannot be read ({failure.Message}); a restart builds it again.");
            }

            return nothing with { Error = ErrorCode.KafkaStorageError };
        }

        return nothing with { Records = read.Records, ReadsFiles = read.ReadsFiles, NextOffset = read.Records is null ? NoOffset : read.NextOffset, Aborted = aborted };
    }

    public OffsetLookup ListOffset(ReadView view, long timestamp, bool readCommitted, LeaderEpoch current, long searchBytes)
    {
        var error = CheckLeader(view, current);
        if (error != ErrorCode.None)
        {
            return Nothing(error);
        }

        var upTo = readCommitted ? view.LastStableOffset : view.HighWatermark;
        // KIP-207: the former leader may have told of later records.
        var isBehind = view.HighWatermark < view.EpochStartOffset;
        if (view.Tier is { } tier && timestamp != ListOffsetsTimestamp.Latest && !(isBehind && timestamp == ListOffsetsTimestamp.MaxTimestamp))
        {
            var lookup = ListInBothTiers(view, tier, timestamp, upTo, searchBytes);
            return isBehind && timestamp >= 0 && lookup is { Error: ErrorCode.None, Offset.Value: < 0 } ? Nothing(ErrorCode.OffsetNotAvailable) : lookup;
        }

        return timestamp switch
        {
            ListOffsetsTimestamp.Latest or ListOffsetsTimestamp.MaxTimestamp when isBehind => Nothing(ErrorCode.OffsetNotAvailable),
            >= 0 when isBehind => log.FindByTimestamp(timestamp, upTo, searchBytes) is { } found ? Found(found) : Nothing(ErrorCode.OffsetNotAvailable),
            ListOffsetsTimestamp.Latest => new OffsetLookup(ErrorCode.None, upTo, NoTimestamp, view.LeaderEpoch),
            ListOffsetsTimestamp.Earliest or ListOffsetsTimestamp.EarliestLocal => new OffsetLookup(ErrorCode.None, view.LogStartOffset, NoTimestamp, EpochOf(view, view.LogStartOffset)),
            ListOffsetsTimestamp.LatestTiered or ListOffsetsTimestamp.EarliestPendingUpload => Nothing(ErrorCode.None),
            ListOffsetsTimestamp.MaxTimestamp => Found(log.FindMaxTimestamp(upTo, searchBytes)),
            >= 0 => Found(log.FindByTimestamp(timestamp, upTo, searchBytes)),
            _ => Nothing(ErrorCode.UnsupportedVersion),
        };
    }

    public EpochEndOutcome EndOfEpoch(ReadView view, LeaderEpoch current, LeaderEpoch asked)
    {
        var error = CheckLeader(view, current);
        if (error != ErrorCode.None)
        {
            return new EpochEndOutcome(error, LeaderEpoch.None, NoOffset);
        }

        var end = EndInBothTiers(view, asked);
        return new EpochEndOutcome(ErrorCode.None, end.Epoch, end.EndOffset);
    }

    /// <summary>The log knows the epochs that have records; the leader's own counts from the moment it leads (KIP-101).</summary>
    public EpochEnd EndOfEpoch(ReadView view, LeaderEpoch asked) => asked switch
    {
        _ when asked.Value < 0 || asked > view.LeaderEpoch => new EpochEnd(LeaderEpoch.None, NoOffset),
        _ when asked == view.LeaderEpoch => new EpochEnd(asked, view.EndOffset),
        _ => log.EndOfEpoch(asked),
    };

    private PartitionRead ReadTiered(ReadView view, in PartitionReadRequest request, in PartitionRead nothing, Offset upTo)
    {
        var read = new TieredReader(log, view, view.Tier!).Read(nothing, request, upTo);
        return read.Records is null && read.NextOffset > request.Offset
            ? Read(view, request with { Offset = Offset.Min(read.NextOffset, upTo), LastFetchedEpoch = LeaderEpoch.None })
            : read;
    }

    private OffsetLookup ListInBothTiers(ReadView view, TierView tier, long timestamp, Offset upTo, long searchBytes) =>
        new TieredReader(log, view, tier).ListOffset(timestamp, upTo, searchBytes, offset => EpochOf(view, offset));

    private EpochEnd EndInBothTiers(ReadView view, LeaderEpoch asked) =>
        view.Tier is { } tier ? new TieredReader(log, view, tier).EndOfEpoch(asked, EndOfEpoch(view, asked)) : EndOfEpoch(view, asked);

    private LeaderEpoch EpochOf(ReadView view, Offset offset) => offset < view.EndOffset ? log.EpochAt(offset) : view.LeaderEpoch;

    private static OffsetLookup Nothing(ErrorCode error) => new(error, NoOffset, NoTimestamp, LeaderEpoch.None);

    private static OffsetLookup Found(TimestampedOffset? found) => found is { } record
        ? new OffsetLookup(ErrorCode.None, record.Offset, record.TimestampMs, record.LeaderEpoch)
        : Nothing(ErrorCode.None);
}
