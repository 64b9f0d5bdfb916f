using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// A leader's side of one follower's connection. It remembers the follower's positions between fetches, and looks only
/// at partitions in which something has happened. One fetch at a time owns it; partitions call it from any thread.
/// </summary>
/// <param name="replica">The follower's node, as its connection has proved.</param>
/// <param name="wake">Called when a waiting fetch should <see cref="Collect"/> again. Must not block.</param>
public sealed class ReplicaSession(int replica, PartitionSet partitions, Action wake) : IPartitionWatcher, IDisposable
{
    private const int PartitionBytes = 2 << 20;

    /// <summary>A follower takes a long silence for a dead leader, and reading thousands of cold logs would be one.</summary>
    private const int LongestCollectMs = 250;

    // Guards the table and the queue. The fields of an entry belong to the fetch.
    private readonly Lock _gate = new();
    private readonly Dictionary<TopicIdPartition, Entry> _entries = [];
    private readonly Queue<Entry> _changed = new();

    // Partitions that are not here yet, or whose follower is not in sync. Each fetch looks at them.
    private readonly HashSet<Entry> _unsettled = [];
    private readonly RecordsCopier _copier = new();
    private ReplicaFetchHead? _fetch;
    private FetchLink _link = new();
    private int _bytesLeft;

    /// <summary>The follower's broker epoch in the fetch under way.</summary>
    public long BrokerEpoch => _fetch?.BrokerEpoch ?? -1;

    /// <summary>A monotonic clock.</summary>
    public Func<long> NowMs { get; init; } = static () => 0;

    /// <inheritdoc cref="FetchLink.IsDemoted"/>
    public bool IsDemoted { get; set; }

    /// <summary>Takes the positions of a fetch.</summary>
    /// <returns>False when the answer is complete already.</returns>
    public bool Begin(ReadOnlySpan<byte> request, IBufferWriter<byte> answer)
    {
        var head = ReplicaFetchHead.Read(request);
        if (head.IsFull)
        {
            Dispose();
        }
        else if (_fetch?.Sequence != head.Sequence - 1)
        {
            new ReplicaAnswer(default, ReplicaAnswerKind.NoSession).Write(answer);
            return false;
        }

        (_fetch, _bytesLeft) = (head, ReplicaFetchHead.BytesOf(head.Halvings));
        _link.Hear(NowMs());
        lock (_gate)
        {
            for (var rest = request[ReplicaFetchHead.Size..]; !rest.IsEmpty; rest = rest[ReplicaPosition.Size..])
            {
                var position = ReplicaPosition.Read(rest);
                if (!_entries.TryGetValue(position.Id, out var entry))
                {
                    _entries[position.Id] = entry = new Entry();
                }

                (entry.Position, entry.IsAnswered, entry.Told) = (position, false, default);
                Enqueue(entry);
            }

            foreach (var entry in _unsettled)
            {
                Enqueue(entry);
            }
        }

        _unsettled.Clear();
        return true;
    }

    /// <summary>Adds to the answer what has happened since the last call. May read files.</summary>
    /// <param name="mayJoin">The follower's broker is active under <see cref="BrokerEpoch"/>.</param>
    /// <returns>True when the answer should be sent now. A new high watermark alone waits, unless the follower has readers.</returns>
    public bool Collect(IBufferWriter<byte> answer, bool mayJoin)
    {
        var (isDue, endMs) = (_fetch?.IsEarly == true, NowMs() + LongestCollectMs);
        _link.IsDemoted = IsDemoted;
        // Partitions that find no room stay at the front, so that each has its turn.
        for (var left = ChangedCount(); left > 0 && _bytesLeft > 0; left--)
        {
            Entry entry;
            lock (_gate)
            {
                entry = _changed.Dequeue();
                entry.IsQueued = false;
            }

            isDue |= Serve(entry, answer, mayJoin);
            if (NowMs() > endMs)
            {
                return true;
            }
        }

        return isDue;
    }

    public void OnAdvanced(Partition partition, int place)
    {
        var view = partition.View;
        lock (_gate)
        {
            if (!_entries.TryGetValue(partition.Id, out var entry))
            {
                return;
            }

            Enqueue(entry);
            var hasRecords = view.EndOffset > entry.Position.End && entry.Position.State == FollowerState.Fetching;
            var isAwaited = entry.Position.HasReaders && view.HighWatermark > entry.SentWatermark;
            if (
                !hasRecords
                && !isAwaited
                && view.LogStartOffset == entry.Told.Start
                && view.LeaderEpoch == entry.Told.LeaderEpoch
            )
            {
                return;
            }
        }

        wake();
    }

    /// <summary>Forgets all partitions.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var entry in _entries.Values)
            {
                entry.Partition?.UnwatchAsReplica(this);
            }

            _entries.Clear();
            _changed.Clear();
        }

        _unsettled.Clear();
        _link.Close();
        (_fetch, _link) = (null, new FetchLink());
    }

    private int ChangedCount()
    {
        lock (_gate)
        {
            return _changed.Count;
        }
    }

    private void Enqueue(Entry entry)
    {
        if (!entry.IsQueued)
        {
            entry.IsQueued = true;
            _changed.Enqueue(entry);
        }
    }

    private bool Serve(Entry entry, IBufferWriter<byte> answer, bool mayJoin)
    {
        var position = entry.Position;
        if (position.State == FollowerState.Absent)
        {
            entry.Partition?.Leader?.NoteAbsent(replica);
        }

        var partition = Watch(entry, position.State == FollowerState.Absent ? null : partitions.Find(position.Id));
        if (position.State == FollowerState.Absent)
        {
            lock (_gate)
            {
                _entries.Remove(position.Id);
            }

            return false;
        }

        if (entry.IsAnswered)
        {
            // The position is out of date once the follower has the answer. Its next fetch has the new one.
            return false;
        }

        var isInSync = false;
        var said = partition?.Leader?.OnFetch(replica, _link, _fetch!.Value, position, mayJoin, out isInSync)
            ?? default;
        if (!isInSync)
        {
            _unsettled.Add(entry);
        }

        if (said.Kind == ReplicaAnswerKind.None)
        {
            return false;
        }

        var isAwaited = position.HasReaders && said.Offset > entry.SentWatermark;
        entry.SentWatermark = said.Offset;
        if (said.Kind == ReplicaAnswerKind.Records && TryWriteRecords(entry, said, answer))
        {
            return entry.IsAnswered = true;
        }

        var told = entry.Told;
        if (said != told)
        {
            (entry.Told = said).Write(answer);
        }

        entry.IsAnswered = said.Kind != ReplicaAnswerKind.Records;
        // A follower that has not taken a start offset is not hurried again, or the two would never pause.
        var startsLater = said.Start > position.Start && said.Start > entry.UrgedStart;
        entry.UrgedStart = said.Start;
        return entry.IsAnswered || startsLater || isAwaited;
    }

    private Partition? Watch(Entry entry, Partition? partition)
    {
        if (entry.Partition != partition)
        {
            entry.Partition?.UnwatchAsReplica(this);
            entry.Partition = partition?.TryWatchAsReplica(this) == true ? partition : null;
        }

        return entry.Partition;
    }

    // Followers get records before the leader has flushed them, so that all disks work at the same time.
    private bool TryWriteRecords(Entry entry, in ReplicaAnswer said, IBufferWriter<byte> answer)
    {
        var (partition, log) = (entry.Partition!, entry.Partition!.Log);
        var view = partition.View;
        var from = Offset.Max(entry.Position.End, said.Start);
        if (entry.Position.State != FollowerState.Fetching || from >= view.EndOffset)
        {
            return false;
        }

        var throttle = partition.ThrottleOfAnswersTo(replica);
        var maxBytes = Math.Min(Math.Min(PartitionBytes, _bytesLeft), throttle?.Available() ?? int.MaxValue);
        if (maxBytes == 0)
        {
            _unsettled.Add(entry);
            return false;
        }

        var read = log.Read(from, view.EndOffset, maxBytes, atLeastOneBatch: true);
        using var records = read.Records;
        try
        {
            if (records is not null)
            {
                var size = ReplicaAnswer.Size + records.Length;
                var bytes = answer.GetMemory(size)[..size];
                var fault = _copier.CopyAndCheck(partition, read, from, bytes[ReplicaAnswer.Size..]);
                // A node that has stopped leading may have cut its log, and filled it with other records.
                var stillLeads = partition.Leader is not null && partition.View.LeaderEpoch == said.LeaderEpoch;
                if (stillLeads && fault is null)
                {
                    (said with { Length = records.Length }).Write(bytes.Span);
                    answer.Advance(size);
                    _bytesLeft -= size;
                    throttle?.Spend(records.Length);
                    return true;
                }

                if (stillLeads)
                {
                    log.Fence($"A segment is damaged: {fault}.");
                }
            }
        }
        catch (StorageShortageException)
        {
            // No file handle is left. The next fetch tries again.
        }

        _unsettled.Add(entry);
        return false;
    }

    private sealed class Entry
    {
        public ReplicaPosition Position { get; set; }

        public Partition? Partition { get; set; }

        public ReplicaAnswer Told { get; set; }

        public Offset SentWatermark { get; set; }

        public Offset UrgedStart { get; set; }

        public bool IsAnswered { get; set; }

        public bool IsQueued { get; set; }
    }
}
