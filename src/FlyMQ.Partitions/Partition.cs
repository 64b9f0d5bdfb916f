using System.Buffers;
using System.Net;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Files;
using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Producers;
using FlyMQ.Partitions.Reading;
using FlyMQ.Partitions.Replication;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Retention;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Partitions;

/// <summary>
/// One partition of a topic on this node. Only the holder of its lock writes, and only for short work in memory: judge sequences, copy the batch
/// into the journal's chunk, count, publish a <see cref="ReadView"/>. It does not wait, read files or call other components.
/// Readers use the published view and do not take this lock.
/// </summary>
/// <remarks>
/// Any thread may call its members, except <see cref="Assign"/>, <see cref="Lead(LeaderEpoch)"/>, <see cref="Resign"/> and <see cref="Close"/>: one subscriber of the image calls these in order.
/// What belongs to one time as leader or as follower is in a <see cref="LeaderRole"/> or a <see cref="FollowerRole"/>. They share the lock.
/// </remarks>
public sealed partial class Partition : ILogListener
{
    // A disk that hangs must not keep answers for as long as it does.
    private const int LongestCommitWaitMs = 5000;

    // A follower that hangs holds the high watermark up for seconds, and that is no reason to delay an answer.
    private const int LongestReplicatedWaitMs = 250;

    private static readonly Offset NoOffset = new(-1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly PartitionEvents _events;
    private readonly LogReader _reader;
    private readonly Watchers _watchers = new();
    private volatile ReadView _view;
    private volatile PartitionRules _rules;
    private volatile ReplicaCounts _replicas = ReplicaCounts.Single;
    private volatile IRemoteLog? _remote;
    private volatile MirrorMark? _mirror;

    // Under the lock.
    private readonly ProducerKeeper _producers;
    private Offset _flushed;
    private long _lastAppendTimeMs;
    private string? _fenceReason;
    private bool _closed;
    private bool _readsProducers;
    private int _cuts;
    private int _remoteLoads;

    // Replaced under the lock. At most one of the two is there.
    private volatile LeaderRole? _leader;
    private volatile FollowerRole? _follower;
    private Leadership _lastLeadership;
    private FollowerRole? _lastFollower;

    // Touched by the one thread that calls Lead.
    private bool _saidCannotLead;

    public Partition(IPartitionLog log, PartitionRules rules, ProducerOptions producers, TimeProvider time, ILogger logger)
    {
        Log = log;
        _rules = rules;
        _producers = new ProducerKeeper(log, producers, time as SteadyClock);
        _time = time;
        _events = new PartitionEvents(logger, log.Topic, log.Id.Partition);
        _reader = new LogReader(log);
        _flushed = log.FlushedOffset;
        var highWatermark = Offset.Max(log.StartOffset, Offset.Min(log.HighWatermark, log.EndOffset));
        // After a crash, the log's value may be below its start offset. Retention would stop there until the next append.
        log.HighWatermark = highWatermark;
        _lastLeadership = Leadership.None(highWatermark);
        _view = new ReadView(IsLeader: false, LeaderEpoch.None, log.StartOffset, highWatermark, log.StartOffset, log.EndOffset, log.BytesBelow(highWatermark));
        log.Listener = this;
        // After the listener is set: an earlier fence is found here, and a later one calls the listener.
        _fenceReason = log.FenceReason;
    }

    public TopicIdPartition Id => Log.Id;

    public string Topic => Log.Topic;

    public IPartitionLog Log { get; }

    /// <summary>Counts the records that clients write and read. All partitions of a topic share one instance.</summary>
    public TopicTraffic Traffic { get; init; } = new(Guid.Empty);

    /// <summary>Counts the duplicate and refused batches of idempotent producers. All partitions of the node share one instance.</summary>
    public ProducerFigures ProducerFigures { get; init; } = new();

    /// <summary>All partitions of the node share one instance.</summary>
    public ProducerRoom ProducerRoom
    {
        get => _producers.Room;
        init => _producers.Room = value;
    }

    /// <summary>Hears when the oldest records are deleted. All partitions of the node share one instance.</summary>
    public DeletedRecords Deleted { get; init; } = new();

    /// <summary>How many idempotent producers are remembered; 0 when this node does not lead. The lock is taken only where there are some.</summary>
    public int ActiveProducers
    {
        get
        {
            if (!_view.IsLeader || _producers.States is not { Count: > 0 })
            {
                return 0;
            }

            lock (_gate)
            {
                _producers.Expire(NowMs());
                return _producers.States?.Count ?? 0;
            }
        }
    }

    /// <summary>Holds for the batches that come after it was set.</summary>
    public PartitionRules Rules
    {
        get => _rules;
        set
        {
            _rules = value;
            RequestUpkeep();
        }
    }

    /// <summary>The number of replicas, and of those in sync, that <c>min.insync.replicas</c> is compared with; from the image.</summary>
    public ReplicaCounts Replicas
    {
        get => _replicas;
        set => _replicas = value;
    }

    public ReadView View => _view;

    /// <summary>Null unless the partition is tiered. Set before each change of role, and again when its bounds have changed.</summary>
    public IRemoteLog? Remote
    {
        get => _remote;
        set
        {
            _remote = value;
            Refresh();
        }
    }

    /// <summary>The end of a mirror's source, as this node has last heard it; −1 before.</summary>
    public long SourceEnd
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = -1;

    /// <summary>Null unless a mirror writes the partition. Set before each change of role. No copied batch follows a mark that ends the copying.</summary>
    public MirrorMark? Mirror
    {
        get => _mirror;
        set
        {
            if (value != _mirror)
            {
                lock (_gate)
                {
                    _mirror = value;
                }
            }
        }
    }

    LocalRetention? ILogListener.LocalRetention => _remote?.LocalRetention;

    /// <summary>Odd while the log is being cut. A reader above the high watermark compares it before and after.</summary>
    public int Cuts => Volatile.Read(ref _cuts);

    /// <summary>What is known of producers could not be read for want of a file handle.</summary>
    public bool CannotLead => _saidCannotLead && !IsBusy && _producers.States is null;

    // The roles use the members from here on. All but the first three need the lock.
    internal Lock Gate => _gate;

    internal PartitionEvents Events => _events;

    internal LogReader Reader => _reader;

    internal ProducerKeeper ProducerKeeper => _producers;

    internal Offset Flushed => _flushed;

    internal bool IsFenced => _fenceReason is not null;

    /// <summary>Nothing is appended otherwise.</summary>
    internal bool KnowsProducers => !IsBusy && _producers.States is not null;

    private bool IsBusy => _readsProducers || _cuts % 2 == 1;

    /// <summary>
    /// Begins to lead, or goes on under a newer epoch (waiters stay). The first time, what the log knows of producers is read back: may read files.
    /// An older epoch is ignored.
    /// </summary>
    /// <returns>False when that could not be read for want of a file handle. Then nothing has changed, and the call has to be repeated.</returns>
    public bool Lead(LeaderEpoch epoch) => Lead(epoch, assignment: null);

    private bool Lead(LeaderEpoch epoch, ReplicaAssignment? assignment)
    {
        if (epoch > (_leader is null ? LeaderEpoch.None : _view.LeaderEpoch) && _remote?.Bounds.Contradicts(Log) == true)
        {
            // It follows the bucket first: the upkeep of tiering has the log begin anew at the tiered end.
            Follow(epoch);
            _follower?.NoteLeaderLost();
            return false;
        }

        lock (_gate)
        {
            if (_closed || (_leader is not null ? epoch <= _view.LeaderEpoch : epoch < _view.LeaderEpoch))
            {
                return true;
            }

            // From here on the former leader's answers change nothing.
            EndFollowing();
        }

        if (!TryLoadProducers())
        {
            return false;
        }

        int producers;
        lock (_gate)
        {
            if (_closed)
            {
                return true;
            }

            _flushed = Offset.Max(_flushed, Log.FlushedOffset);
            (_leader ??= new LeaderRole(this, epoch) { DeletedBelow = Offset.Min(_remote?.Bounds.Start ?? Offset.Zero, Log.EndOffset) }).BeginEpoch(epoch, assignment);
            MirrorAppends.TryAbortOpen(this, epoch);
            producers = _producers.States!.Count;
            Publish(epoch);
        }

        _events.Leads(_view, producers);
        Notify();
        return true;
    }

    /// <summary>Ends leading: waiters fail with NOT_LEADER_OR_FOLLOWER. The producers' state is read again when it leads again.</summary>
    public void Resign(LeaderEpoch epoch)
    {
        lock (_gate)
        {
            if (epoch < _view.LeaderEpoch)
            {
                return;
            }

            // Taken now, for the next start may come before the next lead.
            KeepProducers();
            _producers.End();
            StepDown(epoch);
        }

        _events.Resigned(epoch);
        Notify();
    }

    /// <summary>
    /// Takes one batch v2 into the log, in memory: never waits. For acks=all the outcome's <see cref="AppendOutcome.Required"/> is
    /// then waited for with <see cref="WaitForAsync(Offset, LeaderEpoch, int, CancellationToken)"/>.
    /// </summary>
    /// <param name="records">The batch as the client sent it. The partition copies it and keeps no reference.</param>
    /// <param name="options">How the writer wants it appended.</param>
    /// <param name="listener">Hears if the batch passes the rules.</param>
    public AppendOutcome Append(in ReadOnlySequence<byte> records, in AppendOptions options, IAcceptanceListener? listener = null)
    {
        var outcome = TryAppend(records, options, listener);
        _replicaWatchers?.Notify(this);
        return outcome.Error != ErrorCode.None && options.Origin == AppendOrigin.Client
            ? outcome with { IsUnremembered = !TryNoteRefusal(records, outcome.Error, options.Network, options.Connection) }
            : outcome;
    }

    /// <summary>Refuses a client's batch for now, without reading it. Later batches of its producer are refused until it comes again.</summary>
    public AppendOutcome PutOff(in ReadOnlySequence<byte> records, IPAddress? network = null, long connection = 0)
    {
        using var verdict = AppendVerdict.PutOff();
        return Refused(verdict.Error, verdict.Message, verdict.RecordErrors) with { IsUnremembered = !TryNoteRefusal(records, verdict.Error, network, connection) };
    }

    private AppendOutcome TryAppend(in ReadOnlySequence<byte> records, in AppendOptions options, IAcceptanceListener? listener)
    {
        if (!_view.IsLeader)
        {
            return NotLeader();
        }

        if (_mirror?.Refusal is var (error, message))
        {
            return Refused(error, message);
        }

        var rules = _rules;
        var nowMs = NowMs();
        using var verdict = AppendRules.Judge(records, rules, options, _replicas, Log.Config.SegmentBytes, nowMs, _time);
        if (verdict.Error == ErrorCode.None)
        {
            listener?.OnAccepted(this, verdict.HasHeaders);
        }

        return (verdict.Error != ErrorCode.None ? RefusedUnlessStored(verdict, rules) : Append(verdict, options, rules, nowMs)) with { ExcessBytes = verdict.ExcessBytes };
    }

    // A producer takes a refusal as proof that the log lacks the batch, and may send its records again under other sequence numbers.
    private AppendOutcome RefusedUnlessStored(in AppendVerdict verdict, PartitionRules rules)
    {
        if (verdict.DependsOnLoad)
        {
            lock (_gate)
            {
                if (_view.IsLeader && _producers.States?.FindDuplicate(verdict.Header) is { } duplicate)
                {
                    return Duplicate(duplicate, hasAppendTime: rules.TimestampType == TimestampType.LogAppendTime);
                }
            }
        }

        return Refused(verdict.Error, verdict.Message, verdict.RecordErrors);
    }

    /// <summary>
    /// None once the high watermark has passed <paramref name="required"/>, at once when it has already. REQUEST_TIMED_OUT after the
    /// timeout, NOT_LEADER_OR_FOLLOWER when leadership ends, KAFKA_STORAGE_ERROR when the log takes no more records.
    /// </summary>
    /// <param name="abandoned">Ends the wait with an <see cref="OperationCanceledException"/>; the records stay.</param>
    public ValueTask<ErrorCode> WaitForAsync(Offset required, int timeoutMs, CancellationToken abandoned) => WaitForAsync(required, LeaderEpoch.None, timeoutMs, abandoned);

    /// <summary>
    /// The same for records that were appended in a leader epoch. Once this node has stopped leading, other records may take their offsets, so a later high watermark says nothing about them.
    /// NOT_ENOUGH_REPLICAS_AFTER_APPEND while fewer replicas are in sync than <c>min.insync.replicas</c>.
    /// </summary>
    /// <param name="appendedIn"><see cref="AppendOutcome.LeaderEpoch"/>; None for the last epoch that this node has led.</param>
    public ValueTask<ErrorCode> WaitForAsync(Offset required, LeaderEpoch appendedIn, int timeoutMs, CancellationToken abandoned) =>
        _view is { IsLeader: true } view && view.HighWatermark >= required && view.LeaderEpoch == appendedIn
            ? new ValueTask<ErrorCode>(ErrorCode.None)
            : WaitAsync(required, appendedIn, onAllReplicas: true, timeoutMs, abandoned);

    /// <summary>Waits only until this node has flushed the records, as acks=1 asks. Before a planned change of leader it waits for the followers too.</summary>
    /// <inheritdoc cref="WaitForAsync(Offset, LeaderEpoch, int, CancellationToken)"/>
    public ValueTask<ErrorCode> WaitForFlushAsync(Offset required, LeaderEpoch appendedIn, int timeoutMs, CancellationToken abandoned) =>
        WaitAsync(required, appendedIn, onAllReplicas: !IsReplicated, timeoutMs, abandoned);

    private ValueTask<ErrorCode> WaitAsync(Offset required, LeaderEpoch appendedIn, bool onAllReplicas, int timeoutMs, CancellationToken abandoned)
    {
        lock (_gate)
        {
            onAllReplicas |= _leader?.HandsOver ?? IsLeaving;
            return (_leader?.Progress ?? _lastLeadership).OutcomeOf(required, appendedIn, onAllReplicas) is { } known
                ? new ValueTask<ErrorCode>(known)
                : _leader?.WaitAsync(required, onAllReplicas, timeoutMs, abandoned) ?? new ValueTask<ErrorCode>(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <summary>
    /// Completes once everything that was appended before the call is committed, or when the time is over, which is after five seconds at the latest. With acks=0 a client does
    /// not wait for the flush. Its next question about the log waits here, so that the answer shows its records.
    /// </summary>
    public async ValueTask WhenCommittedAsync(int timeoutMs, CancellationToken abandoned)
    {
        var view = _view;
        if (view.IsLeader && view.HighWatermark < view.EndOffset)
        {
            // The error does not matter: the answer has the offsets that are committed by then.
            await WaitForAsync(view.EndOffset, Math.Min(timeoutMs, IsReplicated ? LongestReplicatedWaitMs : LongestCommitWaitMs), abandoned).ConfigureAwait(false);
        }
    }

    /// <summary>Whole batches from the one that holds the offset, up to the high watermark or the last stable offset.</summary>
    public PartitionRead Read(in PartitionReadRequest request) => _reader.Read(_view, request);

    /// <summary>Calls the watcher from now on; look at <see cref="View"/> after, not before.</summary>
    /// <param name="watcher">Called outside the partition's lock.</param>
    /// <param name="place">The watcher's own number for this partition. It is given back with each call.</param>
    public void Watch(IPartitionWatcher watcher, int place = 0) => _watchers.Add(watcher, place);

    public void Unwatch(IPartitionWatcher watcher, int place = 0) => _watchers.Remove(watcher, place);

    /// <summary>
    /// Finds an offset by time (ms since 1970), or by one of ListOffsets' special times: −1 latest, −2 earliest, −3 of the largest timestamp,
    /// −4 earliest local, −5 latest tiered, −6 earliest pending upload. By time and −3 may read files: call it on the pool.
    /// </summary>
    /// <exception cref="IOException">A file could not be read.</exception>
    /// <exception cref="SearchMemoryException">A batch needs more memory than <paramref name="searchBytes"/>.</exception>
    public OffsetLookup ListOffset(long timestamp, bool readCommitted, LeaderEpoch current, long searchBytes = long.MaxValue)
        => _reader.ListOffset(_view, timestamp, readCommitted, current, searchBytes);

    /// <summary>The offset at which an epoch ended (KIP-101, KIP-279, KIP-320).</summary>
    public EpochEndOutcome EndOfEpoch(LeaderEpoch current, LeaderEpoch asked) => _reader.EndOfEpoch(_view, current, asked);

    /// <summary>Moves the log's start forward, durably (KIP-107).</summary>
    /// <param name="before">The first offset to keep; −1 for the high watermark. OFFSET_OUT_OF_RANGE above it.</param>
    /// <param name="origin">The actor that deletes. In a topic that is only compacted, clients may not.</param>
    public async ValueTask<DeleteRecordsOutcome> DeleteRecordsAsync(Offset before, AppendOrigin origin = AppendOrigin.Client)
    {
        if (TryBeginGivingUpLost(before, out var start))
        {
            return await GiveUpLostAsync(start).ConfigureAwait(false);
        }

        start = before.Value == -1 ? _view.HighWatermark : before;
        var error = await RaiseTieredStartAsync(start, origin).ConfigureAwait(false);
        error = error != ErrorCode.None ? error : await AdvanceLocalStartAsync(start, origin).ConfigureAwait(false);
        // Tiering may have been switched on meanwhile, with an upload from the former start.
        error = error != ErrorCode.None ? error : await RaiseTieredStartAsync(start, origin).ConfigureAwait(false);
        return new DeleteRecordsOutcome(error, error == ErrorCode.None ? _view.LogStartOffset : NoOffset);
    }

    /// <summary>Has a leader's own log, and so its followers', start at an offset.</summary>
    public async ValueTask<ErrorCode> AdvanceLocalStartAsync(Offset start, AppendOrigin origin)
    {
        try
        {
            ValueTask advance;
            lock (_gate)
            {
                if (RefuseDeletion(start, origin) is not ErrorCode.None and var refusal)
                {
                    return refusal;
                }

                // Begun by the writer, finished without the lock: the log orders it before the appends that come now.
                advance = Log.AdvanceStartOffsetAsync(start);
            }

            await advance.ConfigureAwait(false);
        }
        catch (IOException e)
        {
            _events.DeleteRecordsFailed(e);
            return ErrorCode.KafkaStorageError;
        }

        Refresh();
        return ErrorCode.None;
    }

    /// <summary>A download has ended, so waiting readers have to look again.</summary>
    public void OnRemoteLoaded()
    {
        lock (_gate)
        {
            _remoteLoads++;
            PublishChange();
        }

        NotifyReaders();
    }

    private async ValueTask<ErrorCode> RaiseTieredStartAsync(Offset start, AppendOrigin origin)
    {
        if (_remote is not { } remote || (start <= remote.Bounds.Start && start >= Offset.Zero))
        {
            return ErrorCode.None;
        }

        LeaderEpoch epoch;
        lock (_gate)
        {
            if (RefuseDeletion(start, origin) is not ErrorCode.None and var refusal)
            {
                return refusal;
            }

            epoch = _view.LeaderEpoch;
        }

        return await remote.RaiseStartAsync(epoch, start).ConfigureAwait(false);
    }

    /// <summary>The idempotent producers that are remembered (KIP-664); none when this node does not lead.</summary>
    public IReadOnlyList<ActiveProducer> Producers()
    {
        lock (_gate)
        {
            _producers.Expire(NowMs());
            return _view.IsLeader ? _producers.States!.Describe() : [];
        }
    }

    /// <summary>Forgets the producers that have been silent for too long. An append does so too, but an idle partition would keep the room that others need.</summary>
    public void ExpireProducers()
    {
        lock (_gate)
        {
            _producers.Expire(NowMs());
            if (_producers.States is { HasForgottenMany: true })
            {
                KeepProducers();
            }
        }
    }

    /// <summary>
    /// Ends it: waiters fail with NOT_LEADER_OR_FOLLOWER, appends are refused, and what is known of producers is kept, so that the next
    /// start need not look for it in the log.
    /// </summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_closed)
            {
                return;
            }

            _closed = true;
            KeepProducers();
            _producers.End();
            StepDown(_view.LeaderEpoch);
        }

        Notify();
    }

    void ILogListener.OnFlushed(Offset flushed)
    {
        bool advanced;
        lock (_gate)
        {
            _flushed = Offset.Max(_flushed, flushed);
            advanced = PublishChange();
            _leader?.OnFlushed(_flushed);
            _follower?.OnFlushed(_flushed);
        }

        if (advanced)
        {
            Notify();
        }
    }

    bool ILogListener.IsFenced => IsFenced;

    void ILogListener.OnFenced(string reason) => OnFenced(reason);

    void ILogListener.OnStartOffsetAdvanced(Offset startOffset) => Refresh();

    void ILogListener.OnExpired(LogConfig config, Offset below) => _remote?.OnExpired(config, below);

    Offset ILogListener.TakeConfirmedBelow(Offset wanted) => _remote?.TakeConfirmedBelow(wanted) ?? Offset.Zero;

    void ILogListener.OnSnapshotNeeded()
    {
        lock (_gate)
        {
            _producers.NoteSnapshotMissing();
            KeepProducers();
        }
    }

    ProducerSnapshot? ILogListener.TakeInlineSnapshot(int maxEntries)
    {
        lock (_gate)
        {
            return _fenceReason is null ? _producers.TakeInlineSnapshot(maxEntries) : null;
        }
    }

    private void OnFenced(string reason)
    {
        int waiters;
        lock (_gate)
        {
            _fenceReason ??= reason;
            if (_closed)
            {
                // The log of a deleted topic ends after its partition, and there is nobody left to notify.
                return;
            }

            QueueForUpkeep();
            waiters = _leader?.Waiters ?? 0;
            _leader?.FailWaiters(ErrorCode.KafkaStorageError);
            _follower?.FailWaiters(ErrorCode.KafkaStorageError);
        }

        _events.Fenced(reason, waiters);
        Notify();
    }

    /// <summary>Under the lock.</summary>
    private void StepDown(LeaderEpoch epoch)
    {
        var leader = _leader;
        (_lastLeadership, _leader) = (leader?.Progress ?? _lastLeadership, null);
        EndFollowing();
        // Before the waiters hear of it, because they look at the view.
        Publish(epoch);
        leader?.End();
    }

    /// <summary>Under the lock.</summary>
    private void EndFollowing()
    {
        _follower?.End();
        _follower = null;
    }

    /// <summary>For a follower, whose change is nothing to other replicas.</summary>
    internal void NotifyReaders() => _watchers.Notify(this);

    /// <summary>For records that are appended and not yet committed.</summary>
    internal void NotifyReplicas() => _replicaWatchers?.Notify(this);

    internal void Notify()
    {
        _watchers.Notify(this);
        _replicaWatchers?.Notify(this);
    }

    /// <summary>Reads back what the log knows of producers, unless that is in memory. Nothing is appended without it.</summary>
    /// <returns>False when it has to be tried again.</returns>
    public bool TryLoadProducers()
    {
        lock (_gate)
        {
            if (IsBusy || _producers.States is not null)
            {
                return !IsBusy;
            }

            _readsProducers = true;
        }

        ProducerKeeper.Recovered? recovered = null;
        try
        {
            recovered = TryRecoverProducers();
        }
        finally
        {
            lock (_gate)
            {
                _readsProducers = false;
                if (_closed)
                {
                    recovered?.States.ForgetAll();
                }
                else if (recovered is not null)
                {
                    _producers.Begin(recovered);
                }
            }
        }

        _events.Recovered(recovered?.States.LeftOut ?? 0);
        return recovered is not null;
    }

    /// <summary>Called outside the lock, because it may read files.</summary>
    /// <returns>Null when something is lacking that may come back.</returns>
    private ProducerKeeper.Recovered? TryRecoverProducers()
    {
        try
        {
            return Log.FenceReason is null ? _producers.Recover(NowMs()) : _producers.None(NowMs());
        }
        catch (StorageShortageException e)
        {
            if (!_saidCannotLead)
            {
                // Once, because it is tried every second.
                _saidCannotLead = true;
                _events.CannotLeadYet(e.Message);
            }

            return null;
        }
        catch (IOException e)
        {
            // Without it duplicates would be appended as new records: better to take none, and to say so.
            _events.RecoveryFailed(e);
            const string Reason = "what is known of its producers cannot be read";
            OnFenced(Reason);
            if (IsReplicated)
            {
                // The node then gives the replica up, and copies it again.
                Log.Fence(Reason);
            }

            return _producers.None(NowMs());
        }
    }

    /// <summary>Under the lock.</summary>
    private void KeepProducers()
    {
        if (_fenceReason is null)
        {
            _producers.Keep(NowMs());
        }
    }

    private AppendOutcome Append(in AppendVerdict verdict, in AppendOptions options, PartitionRules rules, long nowMs)
    {
        lock (_gate)
        {
            if (options.Epoch is { } epoch && epoch != _view.LeaderEpoch)
            {
                return NotLeader();
            }

            if (rules.TimestampType != TimestampType.LogAppendTime)
            {
                return AppendJudged(verdict, options, appendTimeMs: -1, nowMs);
            }

            // Append times must not go back, or stream processors drop the records as late. Only a batch that was overtaken costs a checksum under the lock.
            var isOvertaken = nowMs < _lastAppendTimeMs;
            _lastAppendTimeMs = isOvertaken ? NowMs() : nowMs;
            return AppendJudged(isOvertaken ? AppendRules.WithHeader(verdict.Batch, verdict.Header, _lastAppendTimeMs) : verdict, options, _lastAppendTimeMs, nowMs);
        }
    }

    private bool TryNoteRefusal(in ReadOnlySequence<byte> records, ErrorCode error, IPAddress? network, long connection)
    {
        if (RecordBatchValidator.ValidateLayout(records, out var header) != RecordBatchFault.None || !header.HasProducerId
            || RecordBatchValidator.ValidateProducerFields(header) != RecordBatchFault.None)
        {
            return true;
        }

        lock (_gate)
        {
            return _closed || _producers.ForRefusals.Refuse(header, error, network, connection, NowMs());
        }
    }

    /// <summary>Under the lock.</summary>
    private AppendOutcome AppendJudged(in AppendVerdict verdict, in AppendOptions options, long appendTimeMs, long nowMs)
    {
        if (!_view.IsLeader || _producers.States is not { } producers || _view.Tier?.Bounds.Holds(_view.LeaderEpoch) == true)
        {
            return NotLeader();
        }

        if (_fenceReason is { } reason)
        {
            return Refused(ErrorCode.KafkaStorageError, $"The broker's log of this partition takes no records: {reason}.");
        }

        var (header, origin) = (verdict.Header, options.Origin);
        var judged = producers.Judge(header, origin, options.Connection, nowMs, mayHaveOvertaken: origin == AppendOrigin.Client && header.BaseSequence > 0 && _leader!.IsNew);
        if (judged.IsDuplicate)
        {
            return Duplicate(judged, hasAppendTime: appendTimeMs >= 0);
        }

        if (judged.Error != ErrorCode.None)
        {
            if (origin == AppendOrigin.Client)
            {
                ProducerFigures.Rejected(judged.Error);
            }

            return Refused(judged.Error, judged.Message) with { IsOutOfSequence = true };
        }

        if (origin != AppendOrigin.Compaction && producers.JudgeTransaction(header, options.Transaction, _view.LeaderEpoch) is { Error: not ErrorCode.None } outside)
        {
            return Refused(outside.Error, outside.Message);
        }

        // The backup waits for open transactions. So they get an error that aborts them, and other producers one that they retry.
        if (_view.Tier is { Bounds.ClosedAt: not 0 } && !header.IsControl)
        {
            return Refused(header.IsTransactional ? ErrorCode.InvalidTxnState : ErrorCode.NotLeaderOrFollower, "The topic is being deleted.");
        }

        if (!producers.HasRoomFor(header, options.Network))
        {
            ProducerFigures.NoRoom();
            return Refused(ErrorCode.RequestTimedOut, "The broker has no room for another idempotent producer. Room comes back when others have been silent for a while.");
        }

        var baseOffset = Log.EndOffset;
        if (Store(verdict.Batch, header, baseOffset, _view.LeaderEpoch, options, nowMs) is var fault and not LogFault.None)
        {
            return Refused(fault.ToErrorCode(), fault.Describe(Log));
        }

        PublishChange();
        if (origin == AppendOrigin.Client)
        {
            Traffic.Produced(header.RecordCount, header.SizeInBytes);
        }

        return new AppendOutcome(ErrorCode.None, null, baseOffset, baseOffset + header.RecordCount, appendTimeMs, _view.LogStartOffset, null) { LeaderEpoch = _view.LeaderEpoch };
    }

    /// <summary>Under the lock. Appends a batch to the log, and notes its producer's sequence.</summary>
    internal LogFault Store(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, Offset baseOffset, LeaderEpoch epoch, in AppendOptions options, long nowMs)
    {
        var append = Log.Append(batch, header, baseOffset, epoch, options.DiskWasFull);
        if (append.Fault != LogFault.None)
        {
            return append.Fault;
        }

        try
        {
            _producers.KeepIfDue(baseOffset, append.StartsSegment);
            _producers.States!.Apply(header, baseOffset, options.Network, nowMs, StoredMarker.Of(batch, header), options.Transaction);
        }
        catch when (header.HasProducerId)
        {
            // The log has the batch. Its producer will send it again, and it would be taken for a new one.
            Log.Fence("A producer's sequence could not be noted, probably for want of memory. Restart the broker.");
            throw;
        }

        return LogFault.None;
    }

    /// <summary>Under the lock.</summary>
    private ErrorCode RefuseDeletion(Offset start, AppendOrigin origin) => start switch
    {
        _ when !_view.IsLeader => ErrorCode.NotLeaderOrFollower,
        _ when _fenceReason is not null => ErrorCode.KafkaStorageError,
        _ when _mirror is not null && origin == AppendOrigin.Client => ErrorCode.PolicyViolation,
        _ when _rules is { Compact: true, Delete: false } && origin == AppendOrigin.Client => ErrorCode.PolicyViolation,
        // KIP-207: the former leader may have committed these records. Clients ask again after this error.
        _ when start > _view.HighWatermark && start <= _view.EpochStartOffset => ErrorCode.LeaderNotAvailable,
        _ when start < Offset.Zero || start > _view.HighWatermark => ErrorCode.OffsetOutOfRange,
        _ => ErrorCode.None,
    };

    private void Refresh()
    {
        bool advanced;
        lock (_gate)
        {
            advanced = PublishChange();
        }

        if (advanced)
        {
            Notify();
        }
    }

    /// <summary>Under the lock. True when watchers want to know.</summary>
    internal bool PublishChange()
    {
        var before = _view;
        Publish(before.LeaderEpoch);
        return _view.HighWatermark > before.HighWatermark || _view.LogStartOffset > before.LogStartOffset || _view.Tier?.LocalStart != before.Tier?.LocalStart;
    }

    /// <summary>Under the lock: a new view of the log as it is, and the waiters it satisfies.</summary>
    private void Publish(LeaderEpoch epoch)
    {
        var leader = _leader;
        var start = Log.StartOffset;
        var end = Log.EndOffset;
        var tier = TierViewAt(start);
        var highWatermark = Offset.Max(_view.HighWatermark, start);
        if (leader is not null && _fenceReason is null)
        {
            highWatermark = Offset.Max(highWatermark, leader.DeletedBelow);
            // Each log decides by its sync mode which records count as flushed. Records that are only in memory never do.
            highWatermark = Offset.Max(highWatermark, leader.Committed(Offset.Min(_flushed, end)));
        }
        else if (_follower is { } follower)
        {
            highWatermark = Offset.Max(highWatermark, Offset.Min(follower.LeadersWatermark, Offset.Min(_flushed, end)));
        }

        var readableBytes = _view.ReadableBytes;
        if (highWatermark != _view.HighWatermark)
        {
            Log.HighWatermark = highWatermark;
            readableBytes = Log.BytesBelow(highWatermark);
        }

        var formerStart = _view.LogStartOffset;
        // Aborted transactions stay as long as their local records, which are served again if tiering is switched off.
        var (lastStable, aborted) = StableBelow(highWatermark, start);
        start = tier is null ? start : Offset.Min(tier.Bounds.StartWith(start), highWatermark);
        lastStable = Offset.Max(lastStable, start);
        _view = new ReadView(leader is { IsSuspended: false }, epoch, start, highWatermark, lastStable, end, readableBytes) { EpochStartOffset = leader?.Isr?.EpochStart ?? Offset.Zero, Aborted = aborted, Tier = tier };
        if (start > formerStart)
        {
            // After the view is published, because whoever hears of it looks there.
            Deleted.Note(this, formerStart, start);
        }

        if (leader is not null)
        {
            QueueForUpkeep();
            leader.OnPublished(_view);
        }
    }

    /// <summary>Under the lock. The same instance as before unless something has changed.</summary>
    private TierView? TierViewAt(Offset localStart) =>
        _remote is not { } remote ? null
        : _view.Tier is { } known && (known.Remote, known.Bounds, known.LocalStart, known.Loads) == (remote, remote.Bounds, localStart, _remoteLoads) ? known
        : new TierView(remote, remote.Bounds, localStart, _remoteLoads);

    public long NowMs() => TimeOfDay.Of(_time).LatestMs;

    public long MonotonicMs() => (long)_time.GetElapsedTime(0).TotalMilliseconds;

    internal PendingAcks NewPendingAcks() => new(_gate, _time);

    private AppendOutcome Duplicate(in ProducerVerdict verdict, bool hasAppendTime)
    {
        ProducerFigures.Duplicate();
        if (verdict.Original is not { } original)
        {
            return Refused(verdict.Error, verdict.Message) with { Required = verdict.StoredBelow!.Value, LeaderEpoch = _view.LeaderEpoch };
        }

        return new AppendOutcome(ErrorCode.None, null, original.FirstOffset, original.NextOffset, hasAppendTime ? original.TimestampMs : -1, _view.LogStartOffset, null) { LeaderEpoch = _view.LeaderEpoch };
    }

    private AppendOutcome NotLeader() => Refused(ErrorCode.NotLeaderOrFollower, "This broker does not lead the partition.");

    private AppendOutcome Refused(ErrorCode error, string? message, IReadOnlyList<RecordError>? recordErrors = null)
    {
        var view = _view;
        return new AppendOutcome(error, message, NoOffset, NoOffset, -1, view.IsLeader ? view.LogStartOffset : NoOffset, recordErrors);
    }
}
