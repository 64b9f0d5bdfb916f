using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Takes this node's proposals to whichever node leads, and tries again when the leader changes. A command may reach
/// the log twice that way, and its id makes it count once. Safe to call from any thread.
/// </summary>
internal sealed class Proposer : IDisposable
{
    /// <summary>The proposals that may be at the leader together. Each needs a connection.</summary>
    private const int Connections = 8;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly VoterParts _parts;
    private readonly ILeadership _leadership;
    private readonly Dictionary<int, PeerClient> _clients;
    private Task _lastBarrier = Task.CompletedTask;
    private bool _hasBarrierBegun = true;

    /// <summary>A barrier that began after the last timeout of a proposal.</summary>
    private volatile Task _afterTimeout = Task.CompletedTask;

    public Proposer(VoterParts parts, ILeadership leadership)
    {
        (_parts, _leadership) = (parts, leadership);
        _clients = parts.Options.OtherVoters.ToDictionary(id => id, id => new PeerClient(parts, id, Connections));
        QuorumWire.Serve<ProposeRequest, ProposeAnswer>(parts, NodeApi.Propose, OnProposeAsync);
    }

    /// <inheritdoc cref="IVoter.IsBehind"/>
    public bool IsBehind => !_afterTimeout.IsCompleted;

    public void NoteTimeout() => _afterTimeout = BarrierAsync();

    /// <inheritdoc cref="IVoter.CommitAsync"/>
    public async Task<CommandResult?> ProposeAsync(Proposal proposal, CancellationToken cancellation)
    {
        // Most timeouts end with an election, and the barrier passes right after it. So proposals wait for it.
        await _afterTimeout.WaitAsync(cancellation).ConfigureAwait(false);
        return await CommitAsync(proposal, cancellation).ConfigureAwait(false);
    }

    /// <returns>Null if no other node answers as the leader.</returns>
    public async Task<QuorumStatus?> AskForStatusAsync(CancellationToken cancellation)
    {
        if (_leadership.PresumedLeader is not { } leader || !_clients.TryGetValue(leader, out var client))
        {
            return null;
        }

        try
        {
            var answer = await client
                .AskAsync<Question, StatusAnswer>(NodeApi.QuorumStatus, new Question(), StatusTimeout, cancellation)
                .ConfigureAwait(false);
            return answer.Status;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Completes when this node's image shows the proposal, or a leader has refused it.</summary>
    public async Task<CommandResult> CommitAsync(Proposal proposal, CancellationToken cancellation)
    {
        while (true)
        {
            // The token is taken first, so that no change is missed.
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _leadership.LeaderChange);
            var (index, result) = await TryAsync(proposal, attempt.Token).ConfigureAwait(false);
            // A barrier is vital, so a leader refuses it only if no room is left at all.
            if (result is not null && (result.IsOk || !proposal.Command.IsEmpty))
            {
                await _parts.Applier.WaitForAsync(index, cancellation).ConfigureAwait(false);
                return result;
            }

            // Without a leader there is nothing to ask, and a new one ends the pause.
            var pause = _leadership.PresumedLeader is null ? Timeout.InfiniteTimeSpan : RetryPause;
            await Task.Delay(pause, _parts.Time, attempt.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            if (
                proposal.MayTakeEffect
                && !proposal.Command.IsEmpty
                && _parts.Applier.Image.Recent.Find(proposal.CommandId) is { } applied
            )
            {
                return applied;
            }

            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// Completes when an empty entry that was proposed after this call is applied here. All callers that arrive
    /// during one barrier share the next.
    /// </summary>
    public Task BarrierAsync()
    {
        lock (_lock)
        {
            if (_hasBarrierBegun)
            {
                _hasBarrierBegun = false;
                _lastBarrier = BarrierAfterAsync(_lastBarrier);
            }

            return _lastBarrier;
        }
    }

    public void Dispose()
    {
        foreach (var client in _clients.Values)
        {
            client.Dispose();
        }
    }

    private async Task BarrierAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_lock)
        {
            _hasBarrierBegun = true;
        }

        await CommitAsync(Proposal.Barrier(), _parts.Ended).ConfigureAwait(false);
    }

    private async Task<ProposeAnswer> TryAsync(Proposal proposal, CancellationToken attempt)
    {
        if (_leadership.PresumedLeader is not { } leader)
        {
            return ProposeAnswer.TryAgain;
        }

        try
        {
            proposal.MayTakeEffect = true;
            if (leader == _parts.Options.NodeId)
            {
                return await LeadAsync(proposal, attempt).ConfigureAwait(false);
            }

            var request = new ProposeRequest(proposal.Command, proposal.IsVital);
            var timeout = TimeSpan.FromMilliseconds(_parts.Options.ProposalTimeoutMs);
            return await _clients[leader]
                .AskAsync<ProposeRequest, ProposeAnswer>(NodeApi.Propose, request, timeout, attempt)
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            // The engine's own requests report a node that is away.
            return ProposeAnswer.TryAgain;
        }
    }

    // Without the guard a reader gets what the engine's barrier gives: the commit index, which is stale on a new
    // leader.
    private Task<ProposeAnswer> LeadAsync(Proposal proposal, CancellationToken cancellation) =>
        proposal.Command.IsEmpty && !_parts.Options.Has(Guards.Read)
            ? Task.FromResult(new ProposeAnswer(_parts.Log.CommitIndex, CommandResult.Ok))
            : _leadership.LeadAsync(proposal, cancellation);

    private async ValueTask<ProposeAnswer> OnProposeAsync(INodePeer peer, ProposeRequest request)
    {
        using var span = MetadataSpans.StartReplica(request.Command.Span);
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(
            peer.Closed,
            _leadership.LeaderChange,
            _parts.Ended
        );
        try
        {
            var proposal = new Proposal(Guid.Empty, request.Command, request.IsVital);
            return _leadership.PresumedLeader == _parts.Options.NodeId
                ? await LeadAsync(proposal, attempt.Token).ConfigureAwait(false)
                : ProposeAnswer.TryAgain;
        }
        catch (OperationCanceledException)
        {
            return ProposeAnswer.TryAgain;
        }
    }
}
