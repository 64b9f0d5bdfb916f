using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// DotNext's Raft, which elects and replicates, with the checks that other nodes' requests pass on their way to it.
/// </summary>
internal sealed class RaftEngine : RaftCluster<RaftPeer>, ILeadership
{
    private readonly Lock _lock = new();
    private readonly VoterParts _parts;
    private readonly SnapshotReceiver _snapshots;
    private CancellationTokenSource _leaderChanged = new();
    private (int? Id, long Term) _known;
    private long _lastTermWithLeader;
    private long _elections;
    private volatile Standing _standing;
    private long _resignedAt;
    private long _resignedTerm = -1;

    [SetsRequiredMembers]
    public RaftEngine(VoterParts parts)
        : base(new Settings(parts.Options))
    {
        (_parts, _snapshots) = (parts, new SnapshotReceiver(parts));
        Progress = new ReplicaProgress(parts);
        Witness = new Witness(parts);
        Watch = new VoterWatch(parts, this);
        AuditTrail = EngineLog.Of(parts);
        Logger = new EngineLogger(parts);
        Peers = parts.Options.VoterIds.ToDictionary(id => id, id => new RaftPeer(parts, this, id));
    }

    public IReadOnlyDictionary<int, RaftPeer> Peers { get; }

    public ReplicaProgress Progress { get; }

    public VoterWatch Watch { get; }

    public Witness Witness { get; }

    /// <summary>Until it has joined, this node helps no shorter log to win, its own included.</summary>
    public LogPosition ShortestElectable
    {
        get
        {
            lock (_lock)
            {
                return HasJoined ? default : field;
            }
        }
        set
        {
            lock (_lock)
            {
                field = value;
            }
        }
    }

    public int? PresumedLeader => Leader?.NodeId;

    public Standing Standing
    {
        get => _standing;
        set => _standing = value;
    }

    /// <summary>True once this process has been in step with a leader.</summary>
    public bool HasJoined { get; set; }

    public bool MayStand =>
        Standing == Standing.Voter
        && !Watch.StandsBack
        && !_parts.Log.Last.IsBefore(ShortestElectable)
        && !HasResignedWithin(4 * _parts.Options.ElectionTimeoutMaxMs);

    /// <summary>
    /// The engine goes on naming this node for a while after it has stepped down, and any node while it waits for the
    /// disk.
    /// </summary>
    public int? LeaderId =>
        Leader is { } leader && (leader.IsRemote ? !Watch.IsStalled || Watch.HearsFrom(leader.NodeId) : IsLeading)
            ? leader.NodeId
            : null;

    /// <summary>This node has won its term and not given it up. It may have committed nothing yet.</summary>
    public bool HoldsLead =>
        Leader is { IsRemote: false } && _parts.Log.TermLed is { } term && term != Volatile.Read(ref _resignedTerm);

    public long Elections => Interlocked.Read(ref _elections);

    public CancellationToken LeaderChange => Volatile.Read(ref _leaderChanged).Token;

    protected override ILogger Logger { get; }

    private bool IsLeading
    {
        get
        {
            try
            {
                return !_parts.Ended.IsCancellationRequested && HoldsLead && !LeadershipToken.IsCancellationRequested;
            }
            catch (UnreachableException)
            {
                // The engine has failed, and its logger ends the node.
                return false;
            }
        }
    }

    public override async Task StartAsync(CancellationToken token = default)
    {
        var members = await ChangeConfigurationAsync(token).ConfigureAwait(false);
        foreach (var peer in Peers.Values)
        {
            members.MarkAsAdded(peer);
        }

        await members.DisposeAsync().ConfigureAwait(false);
        LeaderChanged += (_, _) => NoteLeader();
        // Followers would learn of a commit only with the next heartbeat.
        _parts.Log.Committed += ReplicateNow;
        await base.StartAsync(token).ConfigureAwait(false);
        QuorumWire.Serve<VoteRequest, RaftAnswer>(_parts, NodeApi.PreVote, OnPreVoteAsync);
        QuorumWire.Serve<VoteRequest, RaftAnswer>(_parts, NodeApi.Vote, (peer, request) =>
            Watch.Gate.PassAsync(() => OnVoteAsync(peer, request))
        );
        QuorumWire.Serve<AppendRequest, RaftAnswer>(_parts, NodeApi.AppendEntries, (peer, request) =>
            FollowAsync(peer, request.Term, () => OnAppendAsync(peer, request))
        );
        QuorumWire.Serve<SnapshotChunk, RaftAnswer>(_parts, NodeApi.SnapshotChunk, (peer, chunk) =>
            FollowAsync(peer, chunk.Term, () => OnSnapshotChunkAsync(peer, chunk))
        );
        StartFollowing();
    }

    /// <summary>Lets a leader begin its next round of replication without waiting for the heartbeat's timer.</summary>
    /// <remarks>
    /// The engine does that for a follower that is behind, and offers no other call that does not wait.
    /// </remarks>
    public void ReplicateNow() => _ = SynchronizeAsync(commitIndex: -1, CancellationToken.None).AsTask();

    public async Task<ProposeAnswer> LeadAsync(Proposal proposal, CancellationToken cancellation)
    {
        if (!IsLeading)
        {
            return ProposeAnswer.TryAgain;
        }

        (long Index, Task<CommandResult?> Applied)? entry = null;
        var hasRoom = await _parts
            .Log.Reserve.TryAsync(LogRecord.Overhead + proposal.Command.Length, proposal.IsVital, () =>
                entry = cancellation.IsCancellationRequested ? null : _parts.Log.AppendAsLeader(proposal.Command)
            )
            .AsTask()
            .WaitAsync(cancellation)
            .ConfigureAwait(false);
        if (!hasRoom)
        {
            return await TryHandOverAsync().ConfigureAwait(false)
                ? ProposeAnswer.TryAgain
                : new ProposeAnswer(0, Proposal.NoRoomIn(_parts.Options.Folder));
        }

        if (entry is not var (index, applied))
        {
            return ProposeAnswer.TryAgain;
        }

        ReplicateNow();
        return new ProposeAnswer(index, await applied.WaitAsync(cancellation).ConfigureAwait(false));
    }

    /// <summary>Takes effect at once, also if the engine's lock is held across a flush that hangs.</summary>
    public void Resign(string reason)
    {
        Volatile.Write(ref _resignedTerm, _parts.Log.Term);
        _parts.Events.SteppedDown(reason);
        _ = ResignAsync(_parts.Ended).AsTask();
    }

    // If the disks of all nodes are full, one of them has to go on leading: deletions make room.
    private async Task<bool> TryHandOverAsync()
    {
        if (HasResignedWithin(60_000))
        {
            return !IsLeading;
        }

        Volatile.Write(ref _resignedAt, _parts.Time.GetTimestamp());
        _parts.Events.Resigned();
        await ResignAsync(_parts.Ended).ConfigureAwait(false);
        return true;
    }

    private bool HasResignedWithin(int ms) =>
        Volatile.Read(ref _resignedAt) is not 0 and var at && _parts.Time.GetElapsedTime(at).TotalMilliseconds < ms;

    // The engine raises no event when the same node leads in a new term.
    private void NoteLeader()
    {
        lock (_lock)
        {
            var now = (Id: Leader?.NodeId, _parts.Log.Term);
            if (now == _known || (now.Id is null && _known.Id is null))
            {
                return;
            }

            _known = now;
            if (now.Id is not null && now.Term > _lastTermWithLeader)
            {
                _lastTermWithLeader = now.Term;
                Interlocked.Increment(ref _elections);
            }

            _ = Interlocked.Exchange(ref _leaderChanged, new CancellationTokenSource()).CancelAsync();
            if (!_parts.Ended.IsCancellationRequested)
            {
                _parts.Events.LeaderChanged(now.Id, now.Term);
            }
        }
    }

    private void Require(Standing standing)
    {
        if (Standing < standing)
        {
            throw new QuorumRefusedException("it has not joined the quorum yet");
        }
    }

    private void RequireDisk()
    {
        if (Watch.IsStalled)
        {
            throw new QuorumRefusedException(EngineGate.Refusal);
        }
    }

    private ValueTask<RaftAnswer> FollowAsync(INodePeer leader, long term, Func<ValueTask<RaftAnswer>> handle)
    {
        if (term >= _parts.Log.State.Term)
        {
            Watch.NoteLeader(leader.NodeId);
        }

        RequireDisk();
        return Watch.Gate.PassAsync(handle);
    }

    private async ValueTask<RaftAnswer> OnPreVoteAsync(INodePeer peer, VoteRequest request)
    {
        Require(Standing.Voter);
        // The engine refuses a candidate whose term is behind, and the candidate does not learn the term from that.
        // If it has the longer log, neither node could ever stand. A real vote tells it the term.
        var (term, last) = (Math.Max(request.Term, _parts.Log.Term), request.Last);
        var result = await PreVoteAsync(Peers[peer.NodeId].Id, term, last.Index, last.Term, 0, default)
            .ConfigureAwait(false);
        if (result.Value == PreVoteResult.RejectedByLeader && HoldsLead)
        {
            return new RaftAnswer(result.Term, (byte)result.Value);
        }

        RequireDisk();
        var isAccepted =
            result.Value == PreVoteResult.Accepted && !Watch.Opposes(peer.NodeId) && !last.IsBefore(ShortestElectable);
        return new RaftAnswer(result.Term, (byte)(isAccepted ? result.Value : PreVoteResult.RejectedByFollower));
    }

    private async ValueTask<RaftAnswer> OnVoteAsync(INodePeer peer, VoteRequest request)
    {
        Require(Standing.Voter);
        RequireDisk();
        var (term, last) = request;
        var result = await VoteAsync(Peers[peer.NodeId].Id, term, last.Index, last.Term, 0, default)
            .ConfigureAwait(false);
        return new RaftAnswer(result.Term, result.Value ? (byte)1 : (byte)0);
    }

    private async ValueTask<RaftAnswer> OnAppendAsync(INodePeer peer, AppendRequest request)
    {
        Require(Standing.CatchingUp);
        Witness.NoteHeld(peer.NodeId, request.CommitIndex);
        request = FromCommitIndex(request);
        if (
            request.Entries.Count > 0
            && !await _parts.Log.Reserve.TryAsync(request.Bytes, isVital: true).ConfigureAwait(false)
        )
        {
            throw new QuorumRefusedException("its disk is full");
        }

        var (term, previous, commitIndex, entries) = request;
        var spans = entries.Select(entry => MetadataSpans.StartReplica(entry.Payload.Span)).OfType<Activity>().ToList();
        var producer = new LogEntryProducer<LogEntry>(entries.ToArray());
        var result = await AppendEntriesAsync(
                Peers[peer.NodeId].Id,
                term,
                producer,
                previous.Index,
                previous.Term,
                commitIndex,
                0,
                default
            )
            .ConfigureAwait(false);
        if (result.Term <= term)
        {
            NoteLeader();
        }

        var (verdict, lastIndex) = (result.Value.Result, result.Value.LastIndex);
        if (verdict != HeartbeatResult.Rejected)
        {
            spans.ForEach(span => span.Dispose());
        }
        else if (previous.Index <= lastIndex)
        {
            // The logs differ. The leader would search for the place one entry at a time.
            lastIndex = _parts.Log.CommitIndex;
        }

        return new RaftAnswer(result.Term, (byte)verdict, lastIndex)
        {
            CannotCallLeader = Watch.Reachability.Avoids(peer.NodeId),
        };
    }

    // The engine refuses entries that begin inside this node's snapshot, and the leader sends the same for ever.
    // What is committed here is in the log of every later leader, so such a request may begin after it instead.
    private AppendRequest FromCommitIndex(AppendRequest request)
    {
        var committed = _parts.Log.CommitIndex;
        if (!_parts.Options.Has(Guards.Behind) || request.Previous.Index >= committed)
        {
            return request;
        }

        var held = (int)Math.Min(request.Entries.Count, committed - request.Previous.Index);
        return request with { Previous = PositionAt(committed), Entries = [.. request.Entries.Skip(held)] };
    }

    private async ValueTask<RaftAnswer> OnSnapshotChunkAsync(INodePeer peer, SnapshotChunk chunk)
    {
        Require(Standing.CatchingUp);
        var committed = _parts.Log.CommitIndex;
        if (chunk.Term < _parts.Log.Term || (chunk.Last.Index <= committed && !_parts.Options.Has(Guards.Behind)))
        {
            return new RaftAnswer(_parts.Log.Term, (byte)HeartbeatResult.Rejected);
        }

        if (chunk.Last.Index <= committed)
        {
            // The engine would refuse a snapshot that this node has already, for ever.
            var heartbeat = new AppendRequest(chunk.Term, PositionAt(committed), committed, []);
            return await OnAppendAsync(peer, heartbeat).ConfigureAwait(false);
        }

        if (_snapshots.Add(peer, chunk) is not { } snapshot)
        {
            return new RaftAnswer(chunk.Term, RaftAnswer.NextChunk);
        }

        var result = await InstallSnapshotAsync(
                Peers[peer.NodeId].Id,
                chunk.Term,
                snapshot,
                chunk.Last.Index,
                0,
                default
            )
            .ConfigureAwait(false);
        if (result.Value != HeartbeatResult.Rejected)
        {
            _parts.Events.SnapshotLoaded($"from node {peer.NodeId}", chunk.TotalBytes, snapshot.Image!);
        }

        return new RaftAnswer(result.Term, (byte)result.Value);
    }

    private LogPosition PositionAt(long index) => new(index, _parts.Log.TermAt(index));

    private sealed class Settings(RaftOptions options) : IClusterMemberConfiguration
    {
        /// <summary>The time between two heartbeats, as a part of the shortest election timeout.</summary>
        public double HeartbeatThreshold => 0.3;

        public ElectionTimeout ElectionTimeout =>
            new() { LowerValue = options.ElectionTimeoutMinMs, UpperValue = options.ElectionTimeoutMaxMs };

        public bool Standby => false;

        public bool AggressiveLeaderStickiness => true;

        // The engine reports a stale lease as valid after SIGSTOP. Reads take a barrier instead.
        public bool IsLeaderLeaseEnabled => false;
    }

    /// <summary>
    /// The engine's warnings come with every heartbeat. A critical line means that it has stopped for good.
    /// </summary>
    private sealed class EngineLogger(VoterParts parts) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error && !parts.Ended.IsCancellationRequested;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (!IsEnabled(logLevel))
            {
                return;
            }

            var text = formatter(state, exception);
            if (logLevel == LogLevel.Critical)
            {
                parts.Fatal("the Raft engine failed", exception ?? new InvalidOperationException(text));
            }
            else
            {
                parts.Events.EngineError(text, exception);
            }
        }
    }
}
