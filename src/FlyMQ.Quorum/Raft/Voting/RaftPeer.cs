using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>A voter as the engine sees it, this node included. Any failure of a request makes it unavailable.</summary>
internal sealed class RaftPeer(VoterParts parts, RaftEngine engine, int nodeId) : IRaftClusterMember, IDisposable
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>The slowest network and disk that a request's timeout allows for: 4 MB/s.</summary>
    private const int BytesPerMs = 4096;

    /// <summary>The last chunk of a snapshot is answered when the whole of it is decoded and flushed.</summary>
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(5);

    // A vote must not wait behind an append that hangs.
    private readonly PeerClient _client = new(parts, nodeId, connections: 2);
    private readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(parts.Options.RequestTimeoutMs);
    private IRaftClusterMember.ReplicationState _replication;
    private bool _isLost;
    private volatile Appends _appends = new(Term: 0, SentAt: null, default);

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    public int NodeId => nodeId;

    public ClusterMemberId Id { get; } = EngineLog.MemberIdOf(nodeId);

    public EndPoint EndPoint => parts.Options.Voters[nodeId];

    public bool IsRemote => nodeId != parts.Options.NodeId;

    public FollowerPace Pace
    {
        get
        {
            var (_, sentAt, last) = _appends;
            var open = sentAt is { } at ? parts.Time.GetElapsedTime(at) : TimeSpan.Zero;
            return last with
            {
                IsAnswering = last.IsAnswering && open < 2 * _timeout,
                FlushTime = open > last.FlushTime ? open : last.FlushTime,
            };
        }
    }

    private bool IsQuickAndIdle =>
        engine.Watch.Reachability.CanCall(nodeId) && _appends is (_, null, var last) && last.FlushTime < _timeout;

    bool IClusterMember.IsLeader => engine.Leader == this;

    ClusterMemberStatus IClusterMember.Status =>
        _isLost ? ClusterMemberStatus.Unavailable : ClusterMemberStatus.Available;

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _replication;

    public async Task<Result<PreVoteResult>> PreVoteAsync(
        long term,
        long lastLogIndex,
        long lastLogTerm,
        CancellationToken token
    )
    {
        RequireCandidate();
        var request = new VoteRequest(term + 1, new LogPosition(lastLogIndex, lastLogTerm));
        var answer = IsRemote
            ? await AskAsync(NodeApi.PreVote, request, _timeout, token).ConfigureAwait(false)
            : new RaftAnswer(term, (byte)PreVoteResult.Accepted);
        return new() { Term = answer.Term, Value = (PreVoteResult)answer.Value };
    }

    public async Task<Result<bool>> VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        RequireCandidate();
        var request = new VoteRequest(term, new LogPosition(lastLogIndex, lastLogTerm));
        var answer = IsRemote
            ? await AskAsync(NodeApi.Vote, request, _timeout, token).ConfigureAwait(false)
            : new RaftAnswer(term, 1);
        return new() { Term = answer.Term, Value = answer.Value == 1 };
    }

    public async Task<Result<ReplicationStatus>> AppendEntriesAsync<TEntry, TList>(
        long term,
        TList entries,
        long prevLogIndex,
        long prevLogTerm,
        long commitIndex,
        CancellationToken token
    )
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        var previous = new LogPosition(prevLogIndex, prevLogTerm);
        var request = new AppendRequest(term, previous, commitIndex, [.. entries.Select(LogEntry.Of)]);
        RequireTerm(term);
        var answer = await AppendAsync(request, token).ConfigureAwait(false);
        var result = (HeartbeatResult)answer.Value;
        if (result != HeartbeatResult.Rejected)
        {
            engine.Progress.Note(nodeId, answer.LastIndex);
            // Behind the request's entries the follower may have some that it will cut.
            var matched = Math.Min(answer.LastIndex, prevLogIndex + request.Entries.Count);
            engine.Witness.NoteHeld(nodeId, Math.Min(matched, commitIndex));
        }

        if (result == HeartbeatResult.Rejected || request.Bytes >= EngineLog.BatchBytes)
        {
            engine.ReplicateNow();
        }

        return new()
        {
            Term = answer.Term,
            Value = new() { Result = result, LastIndex = answer.LastIndex },
        };
    }

    public async Task<Result<HeartbeatResult>> InstallSnapshotAsync(
        long term,
        IRaftLogEntry snapshot,
        long snapshotIndex,
        IDataTransferObject configuration,
        long configurationVersion,
        CancellationToken token
    )
    {
        RequireTerm(term);
        var offer = new SnapshotChunk(term, new LogPosition(snapshotIndex, snapshot.Term), 0, 0, default);
        var answer = await AskAsync(NodeApi.SnapshotChunk, offer, 2 * _timeout, token).ConfigureAwait(false);
        var bytes = answer.Value == RaftAnswer.NextChunk ? ImageCodec.Encode(LogEntry.Of(snapshot).Image!) : default;
        for (var offset = 0; answer.Value == RaftAnswer.NextChunk; offset += ChunkBytes)
        {
            var part = bytes.Slice(offset, Math.Min(ChunkBytes, bytes.Length - offset));
            var timeout = ChunkTimeout + (offset + part.Length == bytes.Length ? TimeOf(bytes.Length) : TimeSpan.Zero);
            var chunk = offer with { TotalBytes = bytes.Length, Offset = offset, Bytes = part };
            answer = await AskAsync(NodeApi.SnapshotChunk, chunk, timeout, token).ConfigureAwait(false);
        }

        return new() { Term = answer.Term, Value = (HeartbeatResult)answer.Value };
    }

    public void Dispose() => _client.Dispose();

    // The engine's own read barrier, resignation of others and exchange of metadata are not used.
    Task<long?> IRaftClusterMember.SynchronizeAsync(long commitIndex, CancellationToken token) =>
        throw new NotSupportedException();

    Task<bool> IClusterMember.ResignAsync(CancellationToken token) => throw new NotSupportedException();

    ValueTask<IReadOnlyDictionary<string, string>> IClusterMember.GetMetadataAsync(
        bool refresh,
        CancellationToken token
    ) => throw new NotSupportedException();

    // Every request ends with the token that the engine gave it.
    ValueTask IRaftClusterMember.CancelPendingRequestsAsync() => ValueTask.CompletedTask;

    private static TimeSpan TimeOf(long bytes) => TimeSpan.FromMilliseconds(bytes / BytesPerMs);

    private void RequireCandidate()
    {
        // The engine waits for all votes, also for one that cannot come.
        if (!engine.MayStand || (IsRemote && engine.Watch.Reachability.Avoids(nodeId)))
        {
            throw new MemberUnavailableException(this);
        }
    }

    // The engine reads a request from the log in several steps. Another leader changes the log only after the term
    // has risen. So with the term unchanged, all of the request comes from the log that this node has led.
    private void RequireTerm(long term)
    {
        if (parts.Options.Has(Guards.Send) && term != parts.Log.State.Term)
        {
            throw new MemberUnavailableException(this);
        }
    }

    private async Task<RaftAnswer> AppendAsync(AppendRequest request, CancellationToken token)
    {
        var (sentAt, pace) = (parts.Time.GetTimestamp(), _appends.Term == request.Term ? _appends.Last : default);
        _appends = new(request.Term, sentAt, pace);
        pace = pace with { IsAnswering = false };
        try
        {
            var answer = await NoteAsync(AwaitFlushAsync(request, sentAt, token)).ConfigureAwait(false);
            var flushTime = request.Entries.Count > 0 ? parts.Time.GetElapsedTime(sentAt) : pace.FlushTime;
            pace = new FollowerPace(IsAnswering: true, flushTime, answer.CannotCallLeader);
            return answer;
        }
        catch (MemberUnavailableException error) when (IsForDisk(error.InnerException))
        {
            pace = pace with { FlushTime = TimeSpan.MaxValue };
            throw;
        }
        finally
        {
            _appends = new(request.Term, SentAt: null, pace);
        }
    }

    // A follower flushes before it answers, and a leader whose followers both fail steps down. Slow disks could not
    // elect the next. So the leader asks again while the follower waits for its disk, unless the other one is quick:
    // a round in which that one has rejected entries ends only with this one's answer.
    private async Task<RaftAnswer> AwaitFlushAsync(AppendRequest request, long sentAt, CancellationToken token)
    {
        if (engine.Watch.Reachability.Avoids(nodeId))
        {
            throw new IOException("it cannot be called");
        }

        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                return await SendAsync(request, (2 * _timeout) + TimeOf(request.Bytes), token).ConfigureAwait(false);
            }
            catch (IOException error) when (IsForDisk(error) && IsNeeded())
            {
                await Task.Delay(_timeout / 8, parts.Time, token).ConfigureAwait(false);
            }
            catch (IOException) when (isFirst && parts.Time.GetElapsedTime(sentAt) >= _timeout && IsNeeded())
            {
                // The follower may have the entries. A heartbeat behind them finds out.
                request = request.Entries is [.., var last]
                    ? request with
                    {
                        Previous = new LogPosition(request.Previous.Index + request.Entries.Count, last.Term),
                        Entries = [],
                    }
                    : request;
            }
        }

        bool IsNeeded() =>
            parts.Time.GetElapsedTime(sentAt) < parts.Options.LongestFlush
            && !engine.Peers.Values.Any(other => other != this && other.IsQuickAndIdle);
    }

    private static bool IsForDisk(Exception? error) => error is QuorumRefusedException { Message: EngineGate.Refusal };

    private Task<RaftAnswer> SendAsync(AppendRequest request, TimeSpan timeout, CancellationToken token) =>
        _client.AskAsync<AppendRequest, RaftAnswer>(NodeApi.AppendEntries, request, timeout, token);

    private Task<RaftAnswer> AskAsync<TRequest>(
        NodeApi api,
        TRequest request,
        TimeSpan timeout,
        CancellationToken token
    )
        where TRequest : INodeMessage<TRequest> =>
        NoteAsync(_client.AskAsync<TRequest, RaftAnswer>(api, request, timeout, token));

    private async Task<RaftAnswer> NoteAsync(Task<RaftAnswer> asked)
    {
        try
        {
            var answer = await asked.ConfigureAwait(false);
            if (Interlocked.Exchange(ref _isLost, false))
            {
                parts.Events.PeerBack(nodeId);
            }

            return answer;
        }
        catch (IOException error)
        {
            // Before that, the node says whom it waits for.
            if (engine.HasJoined && !parts.Ended.IsCancellationRequested && !Interlocked.Exchange(ref _isLost, true))
            {
                parts.Events.PeerLost(nodeId, error.Message);
            }

            throw new MemberUnavailableException(this, error.Message, error);
        }
    }

    /// <param name="SentAt">When the append that is not answered yet was sent.</param>
    private sealed record Appends(long Term, long? SentAt, FollowerPace Last);
}
