using System.Buffers;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions;

// A partition as a follower. Each change names the leader epoch of the answer that asks for it, and is dropped in any
// other epoch: an answer may have been on its way while the leader changed.
public sealed partial class Partition
{
    // Under the lock.
    private LeaderEpoch _following = LeaderEpoch.None;
    private Offset _leadersWatermark;

    // The log is being cut, or its producers are being read. Nothing is appended, and nobody leads meanwhile.
    private bool _isBusy;
    private int _cuts;
    private string? _obstacle;

    /// <summary>Odd while the log is being cut. A reader above the high watermark compares it before and after.</summary>
    internal int Cuts => Volatile.Read(ref _cuts);

    /// <summary>What to tell the leader; absent while this replica cannot follow. May read files.</summary>
    internal ReplicaPosition PositionIn(LeaderEpoch epoch)
    {
        var absent = new ReplicaPosition(Id, FollowerState.Absent);
        lock (_gate)
        {
            if (_following != epoch)
            {
                return absent;
            }
        }

        TryLoadProducers();
        lock (_gate)
        {
            if (!CanFollow(epoch))
            {
                return absent;
            }

            var (start, end) = (Log.StartOffset, Log.EndOffset);
            var state = _fenceReason is null ? FollowerState.Fetching : FollowerState.Broken;
            var last = end > start ? Log.LatestEpoch : LeaderEpoch.None;
            return new ReplicaPosition(Id, state, epoch, start, Log.FlushedOffset, end, last)
            {
                CleanUpTo = Log.CleanUpTo,
                CleanGoal = Log.CleanGoal,
                HasReaders = HasReaders,
            };
        }
    }

    /// <summary>Appends the leader's batches as they are, and takes its high watermark.</summary>
    /// <param name="asked">The position that the answer is for.</param>
    /// <returns>False if not all of them were taken.</returns>
    internal bool AppendReplicated(in ReplicaPosition asked, ReadOnlyMemory<byte> batches, Offset highWatermark)
    {
        if (BatchChecks.FindFault(batches, asked.End) is { } fault)
        {
            SayCannotFollow($"The leader has sent a damaged batch: {fault}.");
            return false;
        }

        var reader = new RecordBatchReader(batches);
        var nowMs = NowMs();
        var stored = LogFault.None;
        bool advanced;
        bool fits;
        lock (_gate)
        {
            if (!CanFollow(asked.LeaderEpoch) || _fenceReason is not null || Log.EndOffset != asked.End)
            {
                return false;
            }

            while (stored == LogFault.None && reader.MoveNext() && reader.Header.BaseOffset >= Log.EndOffset)
            {
                var (batch, header) = (new ReadOnlySequence<byte>(reader.Current), reader.Header);
                stored = Store(batch, header, header.BaseOffset, header.LeaderEpoch, default, nowMs);
            }

            // Only this much is known to be the leader's too.
            _leadersWatermark = Offset.Min(highWatermark, Log.EndOffset);
            _producers.Expire(nowMs);
            _hasLostLeader = false;
            advanced = PublishChange();
            fits = batches.IsEmpty || Log.EndOffset > asked.End || stored != LogFault.None;
        }

        if (advanced)
        {
            _watchers.Notify(this);
        }

        if (!fits)
        {
            Log.Fence($"It ends at offset {asked.End}, inside a batch of its leader's log.");
        }

        return fits && stored == LogFault.None;
    }

    /// <summary>Completes when the log is flushed to its end, when the leader changes, or when the time is over.</summary>
    internal Task WhenFlushedAsync(int timeoutMs)
    {
        lock (_gate)
        {
            return _flushed >= Log.EndOffset || _fenceReason is not null || _closed
                ? Task.CompletedTask
                : (_flushes ??= new PendingAcks(_gate, _time)).Add(Log.EndOffset, timeoutMs, default).Task;
        }
    }

    /// <summary>Cuts the log where it parts from the leader's (KIP-101, KIP-279). May read files.</summary>
    /// <param name="leaders">The leader's last epoch that is not after this log's last, and where it ends there.</param>
    internal Task TruncateAsync(LeaderEpoch epoch, EpochEnd leaders)
    {
        var offset = Offset.Min(leaders.EndOffset, Log.EndOfEpoch(leaders.Epoch).EndOffset);
        var start = Log.StartOffset;
        var isOutside =
            offset < start
            || offset >= Log.EndOffset
            || (start > Offset.Zero && Log.Locate(offset, mayReadFiles: true)?.BaseOffset < start);
        if (!isOutside)
        {
            return CutAsync(epoch, offset, Log.TruncateAsync);
        }

        lock (_gate)
        {
            if (!CanFollow(epoch))
            {
                return Task.CompletedTask;
            }
        }

        Log.Fence($"It parts from its leader's log at offset {offset}, where it cannot be cut.");
        return Task.CompletedTask;
    }

    /// <summary>Has a log that ends at offset 0 begin where the leader's does.</summary>
    internal Task SkipToAsync(LeaderEpoch epoch, Offset start) => CutAsync(epoch, start, Log.SkipToAsync);

    /// <summary>Deletes what the leader has deleted, as far as this replica knows it to be committed.</summary>
    internal async Task AdoptStartAsync(LeaderEpoch epoch, Offset leadersStart)
    {
        try
        {
            ValueTask advance;
            lock (_gate)
            {
                if (!CanFollow(epoch) || _fenceReason is not null)
                {
                    return;
                }

                advance = Log.AdvanceStartOffsetAsync(Offset.Min(leadersStart, _view.HighWatermark));
            }

            await advance.ConfigureAwait(false);
        }
        catch (IOException e)
        {
            SayCannotFollow(e.Message);
        }
    }

    private void Follow(LeaderEpoch epoch)
    {
        lock (_gate)
        {
            if (_closed || epoch < _view.LeaderEpoch || epoch == _following)
            {
                return;
            }

            // The producers stay: a follower tracks them, so that it can lead at once and can delete old segments.
            StepDown(epoch);
            _following = epoch;
        }

        _events.Resigned(epoch);
        Notify();
    }

    /// <summary>Under the lock.</summary>
    private bool CanFollow(LeaderEpoch epoch) => _following == epoch && !_isBusy && _producers.States is not null;

    private async Task CutAsync(LeaderEpoch epoch, Offset end, Func<Offset, ValueTask> cut)
    {
        if (!Log.HasRoomToCut)
        {
            // A leader that hands over for want of room comes here at once. Its next fetch gets the same answer.
            SayCannotFollow("The disk is too full to cut the log.");
            return;
        }

        ReadView before;
        lock (_gate)
        {
            if (!CanFollow(epoch))
            {
                return;
            }

            // They remember batches that are about to go, and are read again afterwards.
            _producers.EndForCut(end, NowMs());
            (before, _isBusy) = (_view, true);
            _cuts++;
        }

        try
        {
            if (end < before.EndOffset)
            {
                _events.Truncates(before, end);
            }

            await cut(end).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            SayCannotFollow(e.Message);
        }
        finally
        {
            lock (_gate)
            {
                // New records will have the offsets of those that were cut, and are neither flushed nor committed.
                _flushed = Log.FlushedOffset;
                _leadersWatermark = Offset.Min(_leadersWatermark, Log.EndOffset);
                var watermark = Offset.Min(_view.HighWatermark, Log.EndOffset);
                _view = _view with
                {
                    HighWatermark = watermark,
                    LastStableOffset = Offset.Min(_view.LastStableOffset, watermark),
                };
                PublishChange();
                _isBusy = false;
                _cuts++;
            }
        }
    }

    // Once for each reason, because the fetcher tries again many times a second.
    private void SayCannotFollow(string reason)
    {
        if (Interlocked.Exchange(ref _obstacle, reason) != reason)
        {
            _events.CannotFollow(reason);
        }
    }
}
