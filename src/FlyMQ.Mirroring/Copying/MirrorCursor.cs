using System.Buffers;
using System.Runtime.InteropServices;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Backups;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// One unbroken run of fetches of a partition from one leader of the source. It first proves that the source's log
/// continues this one, by fetching the last batch again. Any error ends it, so the next one proves that anew. The loop of
/// its fetcher owns it.
/// </summary>
/// <param name="topicId">The id of the source's topic; empty if it has none.</param>
/// <param name="leaderEpoch">The epoch of the source's leader.</param>
internal sealed class MirrorCursor(MirroredCopy copy, MirrorFetcher fetcher, Guid topicId, int leaderEpoch)
{
    /// <summary>A proof steps back over so many batches without records.</summary>
    private const int MaxStepsBack = 3;

    private Offset _end = copy.Partition.Log.EndOffset;
    private volatile Stage _stage = copy.Partition.Log.EndOffset == Offset.Zero ? Stage.Copying : Stage.Proving;
    private Offset _proofEnd = copy.Partition.Log.EndOffset;
    private int _stepsBack;
    private Offset _sourceStart;
    private int _lastEpoch = -1;

    // Without topic ids, only a proof shows that the source's start is not that of a later topic.
    private bool _followsStart =
        (topicId != Guid.Empty && topicId == copy.SourceTopicId)
        || copy.Partition.View.LogStartOffset >= copy.Partition.Log.EndOffset;
    private Task<DeleteRecordsOutcome>? _deletion;
    private volatile bool _isComplete;

    private enum Stage
    {
        Proving,

        /// <summary>The source's high watermark is below this log's end. A fetch at that end tells whether its log is too.</summary>
        AwaitingSource,
        Copying,
    }

    public MirroredCopy Copy => copy;

    public MirrorFetcher Fetcher => fetcher;

    public Guid TopicId => topicId;

    public int LeaderEpoch => leaderEpoch;

    public bool HasEnded => copy.Cursor != this;

    /// <summary>The proof is over. Any thread.</summary>
    public bool IsCopying => _stage == Stage.Copying;

    /// <summary>The end of this log after the last answer.</summary>
    public Offset End => _end;

    /// <summary>The last fetch was out of range, and <see cref="OnStart"/> has to come before the next.</summary>
    public bool NeedsStart { get; private set; }

    /// <summary>The last time of day at which the source had nothing more; −1 if it has more. Any thread.</summary>
    public long CompleteAtMs => _isComplete ? fetcher.AnsweredAtMs : -1;

    /// <summary>The offset to fetch, and the source's epoch of the batch before it (KIP-595).</summary>
    public (Offset Offset, int LastEpoch) Position =>
        (_stage == Stage.Proving ? _proofEnd - 1 : Offset.Max(_end, _sourceStart), _lastEpoch);

    private Partition Partition => copy.Partition;

    /// <summary>Takes the source's answer for the position. May read files.</summary>
    /// <returns>The bytes that were appended.</returns>
    public int OnAnswer(FetchResponse.PartitionData answer)
    {
        copy.NoteQuietUntil(CompleteAtMs);
        _isComplete = false;
        if (answer.ErrorCode == ErrorCode.OffsetOutOfRange)
        {
            NeedsStart = true;
            return 0;
        }

        var hasDiverged = answer.DivergingEpoch is { EndOffset: >= 0 };
        copy.HasDiverged |= hasDiverged;
        if (answer.ErrorCode != ErrorCode.None || hasDiverged || answer.HighWatermark < 0)
        {
            Fail(hasDiverged ? "The source's log parts from what was copied." : ErrorText(answer.ErrorCode));
            return 0;
        }

        if (_stage == Stage.AwaitingSource)
        {
            _stage = answer.HighWatermark >= _end.Value ? Stage.Proving : _stage;
            return 0;
        }

        // The answer's memory is the fetcher's own.
        var records = MemoryMarshal.AsMemory((answer.Records as SequenceRecordsSource)?.Records.First ?? default);
        var batches = SourceBatches.Accept(records, Position.Offset, fetcher.Producers, out var fault);
        if (_stage == Stage.Proving && !batches.IsEmpty && !TryProve(ref batches))
        {
            return 0;
        }

        var before = _end;
        if (_stage == Stage.Copying && !TryCopy(batches, answer))
        {
            return _end > before ? batches.Length : 0;
        }

        if (fault != RecordBatchFault.None)
        {
            Refuse(fault);
        }
        else if (_stage == Stage.Proving && answer.HighWatermark < _end.Value)
        {
            _stage = Stage.AwaitingSource;
            copy.NoteObstacle(
                $"The source has committed offsets below {answer.HighWatermark}, and the copy has {_end}."
            );
        }
        else if (_stage == Stage.Copying && !SuspectsLostMarker(answer))
        {
            // A proof's answer may end before the batch that is suspected.
            copy.NoteSuccess(isPastSuspicion: _isComplete || _end > before);
        }

        return batches.Length;
    }

    /// <summary>Takes the source's first offset, which tells on which side of its log the position is.</summary>
    public void OnStart(ErrorCode error, Offset start)
    {
        NeedsStart = false;
        if (error != ErrorCode.None || start.Value is < 0 or >= SourceBatches.MaxOffset)
        {
            Fail(ErrorText(error));
        }
        else if (start > _end && (_end > Offset.Zero || copy.WasEmpty))
        {
            var text = $"The source has deleted the records from offset {_end} on before they were copied.";
            copy.Suspect(this, new MirrorStop(MirrorStopKind.RecordsDeleted, text), $" It begins at {start}.");
        }
        else if (start > Position.Offset)
        {
            _sourceStart = start;
            if (TryBeginCopying() && !_followsStart)
            {
                copy.NoteUnproven();
            }
        }
        else if (_end > Offset.Zero && _lastEpoch < 0)
        {
            copy.Suspect(this, Cut($"it ends below offset {_end}, up to which it was copied"));
        }
        else
        {
            // The source may not know the epoch. The next cursor asks without one.
            copy.NoteUnknownEpoch();
            Fail(ErrorText(ErrorCode.OffsetOutOfRange));
        }
    }

    /// <summary>Deletes what the source has deleted, as far as that is committed here.</summary>
    /// <returns>True while something is left to do.</returns>
    public bool FollowStart()
    {
        if (copy.IsUnproven)
        {
            return false;
        }

        if (!_followsStart || _deletion is { IsCompleted: false })
        {
            return _followsStart;
        }

        if (_deletion?.GetAwaiter().GetResult().Error is { } error and not ErrorCode.None)
        {
            Fail($"The records below the source's start cannot be deleted here: {error.KafkaName()}.");
            return false;
        }

        var view = Partition.View;
        var start = Offset.Min(_sourceStart, view.HighWatermark);
        if (Partition.Remote is TieredLog { Pointer.Hold: not null } held)
        {
            held.NoteSourceStart(start);
            _deletion = null;
            return start > view.LogStartOffset;
        }

        _deletion = start > view.LogStartOffset ? DeleteBelowAsync(start) : null;
        return Offset.Min(_sourceStart, _end) > view.LogStartOffset;
    }

    public void Fail(string error) => copy.Fail(this, error);

    /// <summary>The answer for the position begins with a batch that this node cannot take.</summary>
    public void OnOversized(long bytes, int largestBatch)
    {
        var text =
            $"The source's batch at or after offset {Position.Offset} has {bytes} bytes, and a node with this much "
            + $"memory takes batches of up to {largestBatch}.";
        copy.Stop(this, new MirrorStop(MirrorStopKind.BadBatch, text));
    }

    // The copy goes on while the bucket fails, and the deletion is tried again.
    private async Task<DeleteRecordsOutcome> DeleteBelowAsync(Offset start)
    {
        if (Partition.Remote is TieredLog tiered)
        {
            var starts = new Dictionary<TopicIdPartition, Offset> { [Partition.Id] = start };
            var backup = new DeletionBackup(tiered.Tiers).OfRecordsAsync(starts, timeoutMs: 0, CancellationToken.None);
            if ((await backup.ConfigureAwait(false)).Count > 0 || HasEnded)
            {
                return new DeleteRecordsOutcome(ErrorCode.None, Partition.View.LogStartOffset);
            }
        }

        return await Partition.DeleteRecordsAsync(start, AppendOrigin.Coordinator).ConfigureAwait(false);
    }

    private static string ErrorText(ErrorCode error) =>
        error == ErrorCode.None ? "The source's answer has no offset." : $"The source answers {error.KafkaName()}.";

    private static MirrorStop Cut(string how) => new(MirrorStopKind.LogCut, $"The source's log was cut: {how}.");

    /// <summary>Whether compaction here has left only the header of the source's batch.</summary>
    private static bool IsEmptied(in RecordBatchHeader theirs, in RecordBatchHeader ours) =>
        (theirs.BaseOffset, theirs.NextOffset, theirs.HasProducerId) == (ours.BaseOffset, ours.NextOffset, false)
        && (theirs.RecordCount == 0 || theirs.MaxTimestamp == ours.MaxTimestamp);

    /// <summary>Compares the first batch with this log's last, and takes off what this log has.</summary>
    private bool TryProve(ref ReadOnlyMemory<byte> batches)
    {
        RecordBatchHeader.TryRead(batches.Span, out var theirs);
        var last = new ArrayBufferWriter<byte>();
        if (ReadLastBatch(last) is { } failure)
        {
            Fail($"The last batch here cannot be read: {failure}");
            return false;
        }

        var isRead = RecordBatchHeader.TryRead(last.WrittenSpan, out var ours);
        var saysNothing = isRead && ours is { RecordCount: 0, HasProducerId: false } && !IsEmptied(theirs, ours);
        if (saysNothing && ours.BaseOffset > Partition.Log.StartOffset && _stepsBack++ < MaxStepsBack)
        {
            _proofEnd = ours.BaseOffset;
            return false;
        }

        copy.NoteLastBatch(isRead ? ours.MaxTimestamp : -1);
        // Compaction or retention may have taken the batch on either side.
        var canCompare = isRead && !saysNothing && theirs.BaseOffset < _proofEnd;
        if (
            canCompare
            && !SourceBatches.AreSame(last.WrittenMemory, batches[..theirs.SizeInBytes], fetcher.Limits.MaxOpenedBytes)
        )
        {
            copy.Stop(this, Cut($"it has other records at offset {_proofEnd - 1} than were copied"));
            return false;
        }

        while (RecordBatchHeader.TryRead(batches.Span, out var known) && known.NextOffset <= _end)
        {
            batches = batches[known.SizeInBytes..];
            _lastEpoch = known.NextOffset == _end ? Math.Max(-1, known.LeaderEpoch.Value) : -1;
        }

        copy.HasDiverged &= !canCompare;
        _followsStart |= canCompare;
        if (!TryBeginCopying())
        {
            return false;
        }

        if (canCompare)
        {
            return true;
        }

        if (fetcher.JudgesEpochs && copy.EpochUpTo(_end) is { } epoch)
        {
            // The source judges the epoch with the next fetch, and nothing is appended before that.
            _lastEpoch = epoch;
            return batches.IsEmpty;
        }

        copy.NoteUnproven();
        return true;
    }

    private bool TryBeginCopying()
    {
        if (copy.HasDiverged)
        {
            copy.Stop(this, Cut($"its leader epochs part from those of the records below offset {_end}"));
            return false;
        }

        _stage = Stage.Copying;
        return true;
    }

    /// <returns>Why it cannot be read. Nothing is written if retention or compaction has taken the batch.</returns>
    private string? ReadLastBatch(ArrayBufferWriter<byte> last)
    {
        var view = Partition.View;
        if (_proofEnd <= Partition.Log.StartOffset && _proofEnd > view.LogStartOffset && view.Tier is { } tier)
        {
            // Local retention has taken it. If the bucket fails, the copy goes on without a proof.
            var tiered = tier.Remote.Read(_proofEnd - 1, _proofEnd, 0, true);
            using var batch = tiered.Records;
            batch?.CopyTo(last);
            return tiered.IsLoading ? "It is on its way from the bucket." : null;
        }

        var read = Partition.Log.Read(_proofEnd - 1, _proofEnd, maxBytes: 0, atLeastOneBatch: true);
        using var records = read.Records;
        try
        {
            records?.CopyTo(last);
            return read.Fault is LogFault.None or LogFault.OffsetOutOfRange ? null : read.Fault.Describe(Partition.Log);
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    private bool TryCopy(ReadOnlyMemory<byte> batches, FetchResponse.PartitionData answer)
    {
        var (next, lastEpoch, timestampMs) = (_end, _lastEpoch, -1L);
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); next = reader.Header.NextOffset)
        {
            var header = reader.Header;
            if (header.BaseOffset < next)
            {
                copy.Stop(this, Cut($"offset {next}, up to which it was copied, lies inside a batch there"));
                return false;
            }

            if (_end > Offset.Zero && header.NextOffset - next > header.RecordCount)
            {
                copy.NoteRemovedRecords(next);
            }

            (lastEpoch, timestampMs) = (Math.Max(-1, header.LeaderEpoch.Value), header.MaxTimestamp);
        }

        if (!copy.Admits(this, lastEpoch))
        {
            return false;
        }

        if (batches.IsEmpty && _sourceStart > _end && answer.HighWatermark == _sourceStart.Value)
        {
            // The source has no record left, and its next offset has to be the next here too.
            batches = MirrorAppends.BridgeTo(_sourceStart, _end);
        }

        var fault = batches.IsEmpty ? CopyFault.None : MirrorAppends.Append(Partition, copy.Epoch, ref _end, batches);
        _isComplete = fault == CopyFault.None && _end.Value >= answer.HighWatermark;
        if (fault != CopyFault.None)
        {
            Refuse(fault);
            return false;
        }

        _lastEpoch = lastEpoch;
        // A start beyond this log deletes nothing. It is for the next fetch to find.
        var start = new Offset(answer.LogStartOffset);
        _sourceStart = start <= _end ? Offset.Max(_sourceStart, start) : _sourceStart;
        copy.NoteAnswer(_end, lastEpoch, answer.HighWatermark, timestampMs);
        return true;
    }

    /// <summary>A transaction is decided at the source, and all is copied, but it is open here.</summary>
    private bool SuspectsLostMarker(FetchResponse.PartitionData answer)
    {
        if (
            !_isComplete
            || answer.LastStableOffset > _end.Value
            || answer.LastStableOffset <= answer.LogStartOffset
            || MirrorAppends.FirstOpen(Partition) is not { } first
            || answer.LastStableOffset <= first.Value
        )
        {
            return false;
        }

        copy.Suspect(this, MarkerLost($"that begins at offset {first}"));
        return true;
    }

    private static MirrorStop MarkerLost(string which) =>
        new(
            MirrorStopKind.MarkerLost,
            $"The source has compacted away the marker of the transaction {which} before it was copied."
        );

    private void Refuse(RecordBatchFault fault)
    {
        if (fault == RecordBatchFault.OldFormat)
        {
            var old = $"The source's records from offset {_end} on have message format v0 or v1. Only v2 is copied.";
            copy.Stop(this, new MirrorStop(MirrorStopKind.OldFormat, old));
            return;
        }

        var text = $"The source's batch at or after offset {_end} is damaged ({fault}).";
        copy.Suspect(this, new MirrorStop(MirrorStopKind.BadBatch, text));
    }

    private void Refuse(CopyFault fault)
    {
        switch (fault)
        {
            case CopyFault.EmptyMarker:
                copy.Stop(this, MarkerLost($"that ends at or after offset {_end}"));
                break;
            case CopyFault.TooManyTransactions:
                var text = $"More than {MirrorAppends.MaxOpenTransactions} transactions are open at offset {_end}.";
                copy.Stop(this, new MirrorStop(MirrorStopKind.BadBatch, text));
                break;
            case CopyFault.DiskFull:
                Fail(MirrorFetcher.DiskIsFull);
                break;
            case CopyFault.Fenced:
                Fail(LogFault.Fenced.Describe(Partition.Log));
                break;
            default:
                Fail("The partition has changed here meanwhile.");
                break;
        }
    }
}
