using FlyMQ.Partitions.Producers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions;

// The way back into service of a partition whose older segments are missing.
public sealed partial class Partition
{
    // Under the lock.
    private bool _isGivingUpLost;

    /// <summary>True for the one deletion that reaches past all missing segments of a leader's log.</summary>
    private bool TryBeginGivingUpLost(Offset before, out Offset start)
    {
        lock (_gate)
        {
            start = before.Value == -1 ? _view.HighWatermark : before;
            // No client may delete the records of a compacted topic, so it gives up only the missing ones.
            var last = _rules is { Compact: true, Delete: false } ? Log.LostBelow : _view.HighWatermark;
            var isPast = start >= Log.LostBelow && start <= last && start <= _view.HighWatermark;
            var begins = isPast && _view.IsLeader && !_isGivingUpLost;
            _isGivingUpLost |= begins;
            return begins;
        }
    }

    private async ValueTask<DeleteRecordsOutcome> GiveUpLostAsync(Offset start)
    {
        ProducerKeeper.Recovered? recovered = null;
        try
        {
            await Log.GiveUpLostAsync(start).ConfigureAwait(false);
            // A fenced partition has not read its producers. It stays fenced until they are known.
            recovered = _producers.Recover(NowMs());
        }
        catch (IOException e)
        {
            _events.DeleteRecordsFailed(e);
        }

        lock (_gate)
        {
            _isGivingUpLost = false;
            if (recovered is null || !_view.IsLeader)
            {
                recovered?.States.ForgetAll();
                var error = recovered is null ? ErrorCode.KafkaStorageError : ErrorCode.NotLeaderOrFollower;
                return new DeleteRecordsOutcome(error, NoOffset);
            }

            _producers.End();
            _producers.Begin(recovered);
            (_fenceReason, _flushed) = (Log.FenceReason, Offset.Max(_flushed, Log.FlushedOffset));
            PublishChange();
        }

        Notify();
        return new DeleteRecordsOutcome(ErrorCode.None, _view.LogStartOffset);
    }
}
