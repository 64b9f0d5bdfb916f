using System.Buffers;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Follower;

/// <summary>
/// Copies all partitions that this node follows on one leader: writes fetches and applies their answers. It has no
/// connection, thread or clock. One loop owns it; any thread may call <see cref="Follow"/> and <see cref="Forget"/>.
/// </summary>
/// <param name="discard">Asked to replace a partition's log by an empty one. The leader of that epoch has allowed it.</param>
public sealed class ReplicaFetcher(ITailMemory disk, Action<Partition, LeaderEpoch> discard) : IPartitionWatcher
{
    // Guards the table and the set. The fields of an entry belong to the loop.
    private readonly Lock _gate = new();
    private readonly Dictionary<TopicIdPartition, Entry> _entries = [];
    private readonly HashSet<TopicIdPartition> _changed = [];
    private readonly List<TopicIdPartition> _told = [];

    // The last append of the last answer, and that of an earlier one whose flush was not awaited.
    private (FollowerRole Role, Offset End)? _appended;
    private (FollowerRole Role, Offset End)? _unawaited;
    private long _sequence;
    private bool _hasSession;
    private (bool Clients, bool Internal) _isFull;

    public bool HasPartitions => _entries.Count > 0;

    /// <inheritdoc cref="ReplicaFetchHead.Halvings"/>
    public int Halvings { get; set; }

    /// <inheritdoc cref="ReplicaFetchHead.IsEarly"/>
    public bool IsEarly { get; set; }

    /// <summary>Fetches a partition from now on, in a leader epoch.</summary>
    public void Follow(Partition partition, LeaderEpoch epoch)
    {
        lock (_gate)
        {
            var known = _entries.GetValueOrDefault(partition.Id);
            if (known?.Partition != partition || known.Epoch != epoch)
            {
                known?.Partition.Unwatch(this);
                _entries[partition.Id] = new Entry(partition, epoch);
                _changed.Add(partition.Id);
                partition.Watch(this);
            }
        }
    }

    public void Forget(TopicIdPartition id)
    {
        lock (_gate)
        {
            if (_entries.Remove(id, out var entry))
            {
                entry.Partition.Unwatch(this);
                _changed.Add(id);
            }
        }
    }

    public void OnAdvanced(Partition partition, int place)
    {
        if (partition.Log.FenceReason is not null || HasCleaned(partition) || HasDeleted(partition))
        {
            NoteChanged(partition.Id);
        }
    }

    /// <summary>No answer has come. The leader may or may not have seen the fetch, so the next one names everything.</summary>
    public void ResetSession()
    {
        _hasSession = false;
        lock (_gate)
        {
            foreach (var entry in _entries.Values)
            {
                entry.Role?.NoteLeaderLost();
            }
        }
    }

    /// <summary>Writes the next fetch. May read files.</summary>
    public void WriteFetch(IBufferWriter<byte> request, long brokerEpoch)
    {
        var isFull = (disk.IsFullFor(mayUseReserve: false), disk.IsFullFor(mayUseReserve: true));
        lock (_gate)
        {
            if (!_hasSession || isFull != _isFull)
            {
                _changed.UnionWith(_entries.Keys);
            }

            _told.Clear();
            _told.AddRange(_changed);
            _changed.Clear();
        }

        new ReplicaFetchHead(brokerEpoch, ++_sequence, IsFull: !_hasSession)
        {
            Halvings = Halvings,
            IsEarly = IsEarly,
        }.Write(request);
        (_hasSession, _isFull) = (true, isFull);
        foreach (var id in _told)
        {
            var position = Find(id) is { } entry ? PositionOf(entry) : new ReplicaPosition(id, FollowerState.Absent);
            position.Write(request);
        }
    }

    /// <summary>Applies the answer to the last fetch. Cuts and deletions go on by themselves. May read files.</summary>
    /// <returns>False if the next fetch should wait a little, because it would get the same answer at once.</returns>
    public bool Apply(ReadOnlyMemory<byte> answer)
    {
        var (hasMoved, isStuck) = (false, false);
        _appended = null;
        using var oneFlush = AppendGroup.Begin();
        while (!answer.IsEmpty)
        {
            var said = ReplicaAnswer.Read(answer.Span);
            var records = answer.Slice(ReplicaAnswer.Size, said.Length);
            answer = answer[(ReplicaAnswer.Size + said.Length)..];
            _hasSession &= said.Kind != ReplicaAnswerKind.NoSession;
            if (said.Kind != ReplicaAnswerKind.Records || said.Length > 0)
            {
                NoteChanged(said.Id);
            }

            // A partition that was added anew since the fetch has told nothing yet.
            if (Find(said.Id) is { Told.State: not FollowerState.Absent } entry && entry.Epoch == said.LeaderEpoch)
            {
                var isApplied = Apply(entry, said, records);
                (hasMoved, isStuck) = (hasMoved || (isApplied && said.Length > 0), isStuck || !isApplied);
            }
        }

        return hasMoved || !isStuck;
    }

    /// <summary>
    /// Completes when the last answer's records are flushed, so that the next fetch can say so. Before an early fetch,
    /// those of the answer before it are enough.
    /// </summary>
    public async ValueTask WhenFlushedAsync(int timeoutMs)
    {
        // The journal flushes in order, so the last wait covers the others.
        (var awaited, _unawaited) = IsEarly ? (_unawaited, _appended) : (_appended ?? _unawaited, null);
        if (awaited is var (role, end))
        {
            await role.WhenFlushedAsync(end, timeoutMs).ConfigureAwait(false);
        }
    }

    private bool Apply(Entry entry, in ReplicaAnswer said, ReadOnlyMemory<byte> records)
    {
        if (entry.Role is not { } role)
        {
            NoteChanged(said.Id);
            return false;
        }

        var partition = entry.Partition;
        if (entry.Told is { State: not FollowerState.Broken, End.Value: 0 } && TurnsToBucket(entry, role, said))
        {
            NoteChanged(said.Id);
            return false;
        }

        switch (said.Kind)
        {
            case ReplicaAnswerKind.Diverging:
                entry.Cut = role.TruncateAsync(said);
                return false;
            case ReplicaAnswerKind.Restart when entry.Told is { State: not FollowerState.Broken, End.Value: 0 }:
                entry.Cut = role.SkipToAsync(said.Offset);
                return false;
            case ReplicaAnswerKind.Restart
                when entry.Told.State != FollowerState.Broken && !role.TryGiveUpFrom(said.Start):
                return false;
            case ReplicaAnswerKind.Restart:
                // The log's position must not be told again: the leader could count on it while it is deleted.
                entry.IsDiscarded = true;
                discard(partition, entry.Epoch);
                return true;
        }

        var isApplied = role.Append(entry.Told.End, said, records);
        entry.LeadersStart = said.Start;
        if (!records.IsEmpty)
        {
            _appended = (role, partition.Log.EndOffset);
            partition.ThrottleOfFetches?.Spend(records.Length);
        }

        if (!isApplied || said.Start > entry.Told.Start)
        {
            NoteChanged(said.Id);
        }

        return isApplied;
    }

    /// <summary>
    /// An empty replica of a tiered partition begins at the tiered end. If the bucket fails, it copies the leader's log,
    /// provided that this has all records. Otherwise it would not know the producers of the others. If the bucket is only
    /// a backup, the replica prefers the leader's log.
    /// </summary>
    /// <returns>True if the answer must not be applied.</returns>
    private static bool TurnsToBucket(Entry entry, FollowerRole role, in ReplicaAnswer said)
    {
        var first = said.Kind == ReplicaAnswerKind.Restart ? said.Offset : Offset.Zero;
        var needsBucket = first > said.Start;
        if (
            entry.Partition.Remote is { Bounds: { HasRecords: true } bounds } remote
            && (needsBucket || !(entry.HasAskedBucket || bounds.IsBackup))
            && bounds.End >= first
            && bounds.End > said.Start
        )
        {
            entry.HasAskedBucket = true;
            entry.Cut = role.SkipToTieredEndAsync(remote);
            return true;
        }

        // This node's image may be behind the leader's.
        return needsBucket;
    }

    private ReplicaPosition PositionOf(Entry entry)
    {
        var partition = entry.Partition;
        var role = entry.IsDiscarded || !IsDone(entry.Cut) ? null : entry.Role;
        var position = role?.Position() ?? new ReplicaPosition(partition.Id, FollowerState.Absent);
        var throttle = partition.ThrottleOfFetches;
        if (role is not null && position.State == FollowerState.Fetching)
        {
            var isFull = partition.Log.Config.MayUseReserve ? _isFull.Internal : _isFull.Clients;
            position = isFull || throttle?.Available() == 0 ? position with { State = FollowerState.Paused } : position;
            if (position.Start < entry.LeadersStart && IsDone(entry.Deletion))
            {
                entry.Deletion = role.AdoptStartAsync(entry.LeadersStart);
            }
        }

        // These end without an answer from the leader, so the next fetch looks again.
        if (
            position.State == FollowerState.Absent
            // An old copy that has joined the ISR is none any more, once this node's image shows that.
            || (position.State == FollowerState.Broken && partition.Log.FenceReason is null)
            || throttle is not null
            || position.Flushed < position.End
            || position.Start < entry.LeadersStart
        )
        {
            NoteChanged(partition.Id);
        }

        return entry.Told = position;
    }

    // Throws what the work has not expected.
    private static bool IsDone(Task work)
    {
        if (work.IsCompleted)
        {
            work.GetAwaiter().GetResult();
            return true;
        }

        return false;
    }

    // The leader must not send consumers here for records that retention has taken.
    private bool HasDeleted(Partition partition) =>
        partition.Log.StartOffset is { Value: > 0 } start && start > Find(partition.Id)?.Told.Start;

    private bool HasCleaned(Partition partition) =>
        partition.Log is { CleanUpTo.Value: > 0 } log
        && Find(partition.Id) is { Told: var told }
        && (told.CleanUpTo, told.CleanGoal, told.IsPlain)
            != (ConfirmedLog.CleanUpToOf(partition), log.CleanGoal, partition.Follower?.IsPlain);

    private Entry? Find(TopicIdPartition id)
    {
        lock (_gate)
        {
            return _entries.GetValueOrDefault(id);
        }
    }

    private void NoteChanged(TopicIdPartition id)
    {
        lock (_gate)
        {
            _changed.Add(id);
        }
    }

    private sealed class Entry(Partition partition, LeaderEpoch epoch)
    {
        public Partition Partition => partition;

        public LeaderEpoch Epoch => epoch;

        /// <summary>Null once the partition does not follow in this epoch.</summary>
        public FollowerRole? Role => partition.Follower is { } role && role.Epoch == epoch ? role : null;

        /// <summary>The position that the leader has.</summary>
        public ReplicaPosition Told { get; set; }

        public Offset LeadersStart { get; set; }

        public Task Cut { get; set; } = Task.CompletedTask;

        public Task Deletion { get; set; } = Task.CompletedTask;

        public bool IsDiscarded { get; set; }

        public bool HasAskedBucket { get; set; }
    }
}
