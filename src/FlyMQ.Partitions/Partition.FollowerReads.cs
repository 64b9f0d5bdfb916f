using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions;

// Consumers that fetch from a follower (KIP-392).
public sealed partial class Partition
{
    /// <summary>A follower asks for prompt high watermarks for so long after a consumer's fetch.</summary>
    private const int ReaderLeaseMs = 60_000;

    private long _hasReadersUntilMs;
    private long _leadersStart;
    private volatile bool _hasLostLeader;

    private bool HasReaders => Volatile.Read(ref _hasReadersUntilMs) is > 0 and var untilMs && MonotonicMs() < untilMs;

    /// <summary>Whether this node leads, and may send a consumer at an offset to a follower.</summary>
    public bool CanFollowerServe(int replica, Offset from)
    {
        lock (_gate)
        {
            return _isr?.CanServe(replica, from) == true;
        }
    }

    /// <summary>
    /// Reads as <see cref="Read"/> does, on an in-sync follower too. A consumer gives up its position when told
    /// that it is out of range. So a follower says that only of what the leader has deleted, and else answers
    /// NOT_LEADER_OR_FOLLOWER.
    /// </summary>
    public PartitionRead ReadAnyReplica(in PartitionReadRequest request)
    {
        var view = _view;
        var isInSync =
            _assignment is { Leader: >= 0 } roles
            && roles.LeaderEpoch == view.LeaderEpoch
            && roles.Isr.Contains(roles.Self);
        if (view.IsLeader || !isInSync || _hasLostLeader || Volatile.Read(ref _closed))
        {
            return _reader.Read(view, request);
        }

        Volatile.Write(ref _hasReadersUntilMs, MonotonicMs() + ReaderLeaseMs);
        var read = _reader.Read(view, request, mayFollow: true);
        if (read.Error == ErrorCode.OffsetOutOfRange && request.Offset.Value < Volatile.Read(ref _leadersStart))
        {
            return read;
        }

        return read.Error is ErrorCode.OffsetOutOfRange or ErrorCode.KafkaStorageError || read.Diverging is not null
            ? read with
            {
                Error = ErrorCode.NotLeaderOrFollower,
                Diverging = null,
            }
            : read;
    }

    internal void NoteLeadersStart(Offset start) => Volatile.Write(ref _leadersStart, start.Value);

    /// <summary>
    /// Sends consumers away until the leader answers again. A node that is cut off does not learn that it has left the
    /// ISR, and they would wait there in vain.
    /// </summary>
    internal void NoteLeaderLost() => _hasLostLeader = true;
}
