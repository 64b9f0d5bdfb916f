using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Partitions;

// What a partition tells the cleaner of a compacted log. Leader and followers each clean their own log.
public sealed partial class Partition
{
    // Under the lock. The leader's last word on how far all replicas have cleaned, and should clean.
    private (LeaderEpoch Epoch, Offset CleanOnAll, Offset Goal) _cleaning;

    CleaningLimits? ILogListener.CleaningLimits()
    {
        lock (_gate)
        {
            if (_isBusy || _fenceReason is not null || _producers.States is null)
            {
                return null;
            }

            var (others, goal) =
                _view.IsLeader
                    ? (
                        _isr?.CleanOnFollowers() ?? new Offset(long.MaxValue),
                        _isr?.CleanGoal(Offset.Zero) ?? Offset.Zero
                    )
                : _cleaning.Epoch == _following ? (_cleaning.CleanOnAll, _cleaning.Goal)
                : (Offset.Zero, Offset.Zero);
            return new CleaningLimits(_view.LastStableOffset, _view.HighWatermark, others) { Goal = goal };
        }
    }

    IReadOnlyList<ProducerSnapshotEntry>? ILogListener.CurrentProducers()
    {
        lock (_gate)
        {
            _producers.Expire(NowMs());
            return _producers.States?.Snapshot();
        }
    }

    void ILogListener.OnCleaned()
    {
        // The new view lacks the aborted transactions that are gone, and the other replicas hear of the progress.
        Refresh();
        Notify();
    }

    /// <summary>Takes what the leader of an epoch has said. The first offset falls when a replica begins again with an empty log.</summary>
    internal void NoteCleaning(LeaderEpoch epoch, Offset cleanOnAll, Offset goal)
    {
        lock (_gate)
        {
            _cleaning = (epoch, cleanOnAll, goal);
        }
    }
}
