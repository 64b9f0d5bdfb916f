using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// A node without a vote. It copies a voter's image at each start, and then polls the leader for committed entries. It
/// keeps them in memory only. One loop owns all state.
/// </summary>
internal sealed class Observer : IVoter, ILeadership
{
    private const int NoLeader = -1;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Short, so that a leader that hangs is left in time. It grows while no voter answers within it.</summary>
    private static readonly TimeSpan FirstTimeout = 3 * MetadataFeed.LongestWait;

    private const int MaxTimeoutFactor = 8;

    private readonly VoterParts _parts;
    private readonly Proposer _proposer;
    private readonly WaitNotice _notice;
    private readonly PeerClient[] _voters;
    private readonly SortedDictionary<int, IOException> _failures = [];
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _running;
    private CancellationTokenSource _leaderChanged = new();
    private volatile int _leader = NoLeader;
    private long _term;
    private long _elections;

    public Observer(VoterParts parts)
    {
        (_parts, _proposer, _notice) = (parts, new Proposer(parts, this), new WaitNotice(parts));
        _voters = [.. parts.Options.VoterIds.Select(id => new PeerClient(parts, id, connections: 1))];
        _running = Task.WhenAll(
            RunAsync(FollowAsync),
            RunAsync(new ImageComparison(parts).RunAsync),
            RunAsync(() => new Reachability(parts).RunAsync(() => HasJoined))
        );
    }

    public bool HasJoined => _joined.Task.IsCompletedSuccessfully;

    public string? WaitsFor => HasJoined ? null : _notice.Text;

    public int? LeaderId => _leader is var leader and not NoLeader ? leader : null;

    public int? PresumedLeader => LeaderId;

    public CancellationToken LeaderChange => Volatile.Read(ref _leaderChanged).Token;

    public long Term => Volatile.Read(ref _term);

    public long Elections => Interlocked.Read(ref _elections);

    public bool IsBehind => _proposer.IsBehind;

    public long LastIndexOf(int nodeId) => -1;

    public Task<ProposeAnswer> LeadAsync(Proposal proposal, CancellationToken cancellation) =>
        Task.FromResult(ProposeAnswer.TryAgain);

    public Task<CommandResult?> CommitAsync(Proposal proposal, CancellationToken cancellation) =>
        _proposer.ProposeAsync(proposal, cancellation);

    public void NoteTimeout() => _proposer.NoteTimeout();

    public Task<QuorumStatus?> DescribeAsync(CancellationToken cancellation) =>
        _proposer.AskForStatusAsync(cancellation);

    public async Task ReadBarrierAsync(CancellationToken cancellation)
    {
        await _joined.Task.WaitAsync(cancellation).ConfigureAwait(false);
        await _proposer.BarrierAsync().WaitAsync(cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await _running.ConfigureAwait(false);
        _proposer.Dispose();
        Array.ForEach(_voters, voter => voter.Dispose());
    }

    private async Task RunAsync(Func<Task> loop)
    {
        try
        {
            await loop().ConfigureAwait(false);
        }
        catch (ClusterFormationException refusal)
        {
            _joined.TrySetException(refusal);
        }
        catch (Exception) when (_parts.Ended.IsCancellationRequested)
        {
            // Whoever waits for a read barrier is told.
        }
        catch (Exception error)
        {
            _parts.Fatal("this node cannot follow the metadata", error);
        }
    }

    private async Task FollowAsync()
    {
        await RequireOwnIdAsync().ConfigureAwait(false);
        for (int next = 0, failures = 0; ; )
        {
            var voter = _voters[next];
            var timeout = FirstTimeout * Math.Min(MaxTimeoutFactor, 1 + (failures / _voters.Length));
            try
            {
                var leader = await PollAsync(voter, timeout).ConfigureAwait(false);
                failures = 0;
                _failures.Remove(voter.NodeId);
                if (leader == voter.NodeId)
                {
                    continue;
                }

                next = leader is null ? next + 1 : Array.FindIndex(_voters, other => other.NodeId == leader);
            }
            catch (IOException error)
            {
                _parts.Ended.ThrowIfCancellationRequested();
                (_failures[voter.NodeId], next, failures) = (error, next + 1, failures + 1);
                // The others may still hear from that leader.
                NoteLeader(failures < _voters.Length ? LeaderId : null, Term);
            }

            next %= _voters.Length;
            SayWhyNotJoined();
            await Task.Delay(RetryPause, _parts.Time, _parts.Ended).ConfigureAwait(false);
        }
    }

    /// <returns>The leader that the voter names.</returns>
    private async Task<int?> PollAsync(PeerClient voter, TimeSpan timeout)
    {
        var applier = _parts.Applier;
        var answer = await voter
            .AskAsync<Question, FeedAnswer>(NodeApi.FollowMetadata, new Question(applier.Index), timeout, _parts.Ended)
            .ConfigureAwait(false);
        if (applier.Index > 0 && Math.Abs(answer.Term - Term) >= ClusterRecovery.TermGap / 2)
        {
            throw new InvalidDataException("The cluster was recovered from one voter. Start this node again.");
        }

        NoteLeader(answer.Term < Term ? LeaderId : answer.Leader, Math.Max(Term, answer.Term));
        if (answer.NeedsImage)
        {
            var image = await ImageAnswer.AskAsync(voter, _parts.Ended).ConfigureAwait(false);
            if (image.Last.Index > applier.Index)
            {
                applier.Apply(image.Last.Index, image.ToSnapshot());
                _parts.Events.SnapshotLoaded($"from node {voter.NodeId}", image.Bytes.Length, applier.Image);
            }
        }

        foreach (var entry in answer.Entries)
        {
            applier.Apply(applier.Index + 1, entry);
        }

        if (answer.Leader is not null && applier.Index > 0)
        {
            _joined.TrySetResult();
        }

        return answer.Leader;
    }

    private void NoteLeader(int? leader, long term)
    {
        if (leader == LeaderId && term == Term)
        {
            return;
        }

        if (leader is not null)
        {
            Interlocked.Increment(ref _elections);
        }

        _leader = leader ?? NoLeader;
        Volatile.Write(ref _term, term);
        _ = Interlocked.Exchange(ref _leaderChanged, new CancellationTokenSource()).CancelAsync();
        _parts.Events.LeaderChanged(leader, term);
    }

    // The id may be a slip on a voter's machine, or another process may have this id and address.
    private async Task RequireOwnIdAsync()
    {
        using var self = new PeerClient(_parts, _parts.Options.NodeId, connections: 1);
        await Task.WhenAll(_voters.Append(self).Select(node => StandingReply.AskAsync(_parts, node)))
            .ConfigureAwait(false);
    }

    private void SayWhyNotJoined()
    {
        if (HasJoined)
        {
            return;
        }

        var reasons = string.Join(
            " ",
            _failures.Select(failure => $"Node {failure.Key}: {failure.Value.Message.TrimEnd('.')}.")
        );
        if (_failures.Values.Count(failure => failure is NodeMismatchException) > _voters.Length / 2)
        {
            throw new ClusterFormationException($"Node {_parts.Options.NodeId} does not fit the voters. {reasons}");
        }

        _notice.Say($"the leader of the voters. {reasons}".TrimEnd());
    }
}
