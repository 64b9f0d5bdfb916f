using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Metadata.Raft.Voting;

/// <summary>Brings a starting node into the quorum, and says whom it waits for meanwhile.</summary>
/// <remarks>
/// A folder without the voter's mark may be a wiped one, whose node has voted and acknowledged before. Its old
/// promises are at most the higher term of the two others. Its old acknowledgements lie before any entry that it
/// proposes now. So it takes that term, follows until such an entry is applied here, and only then votes. This holds
/// for one lost folder at a time.
/// </remarks>
internal sealed class Formation(VoterParts parts, RaftEngine engine, Proposer proposer)
{
    private const string Leader = "the election of a leader";

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>An ordinary start ends before the first line.</summary>
    private static readonly TimeSpan SayAfter = TimeSpan.FromSeconds(2),
        RepeatEvery = TimeSpan.FromSeconds(30);

    private readonly int _self = parts.Options.NodeId;
    private volatile string? _waitsFor = "the other nodes";
    private (string? Text, long At) _said;

    public string? WaitsFor => _waitsFor is { } whom ? $"Node {_self} waits for {whom}" : null;

    private StandingAnswer Own => new(parts.Log.Term, parts.Log.State.IsVoter, parts.ClusterId);

    /// <summary>Completes when this node votes, and its image shows all that was committed before its start.</summary>
    /// <exception cref="ClusterFormationException">This node's options or folder do not fit the others.</exception>
    public async Task RunAsync()
    {
        QuorumWire.Serve<Question, StandingAnswer>(parts, NodeApi.Standing, (_, _) => new(Own));
        _said.At = parts.Time.GetTimestamp();
        using PeerClient self = new(parts, _self, 1),
            first = new(parts, parts.Network.Peers[0], 1),
            second = new(parts, parts.Network.Peers[1], 1);
        try
        {
            await JoinAsync(self, first, second).ConfigureAwait(false);
        }
        catch (ClusterFormationException)
        {
            engine.Standing = Standing.Unknown;
            throw;
        }

        if (!parts.Log.State.IsVoter)
        {
            await BecomeVoterAsync().ConfigureAwait(false);
            parts.Events.Admitted(parts.Applier.Index);
        }

        (engine.HasJoined, _waitsFor) = (true, null);
    }

    private async Task JoinAsync(PeerClient self, PeerClient first, PeerClient second)
    {
        // Two processes with one id would cast its vote twice. The one that its address does not lead to gives way.
        _ = await AskAsync(self).ConfigureAwait(false);
        if (parts.Log.State.IsVoter || !parts.Options.Has(Guards.Wiped))
        {
            engine.Standing = Standing.Voter;
        }

        Task? barrier = null;
        while (true)
        {
            barrier ??= engine.Standing == Standing.Unknown ? null : proposer.BarrierAsync();
            var round = RoundAsync(self, first, second, mayAdmit: barrier is null);
            if (await Task.WhenAny(barrier ?? round, round).ConfigureAwait(false) == barrier)
            {
                await barrier.ConfigureAwait(false);
                return;
            }

            await round.ConfigureAwait(false);
        }
    }

    private async Task RoundAsync(PeerClient self, PeerClient first, PeerClient second, bool mayAdmit)
    {
        var replies = (await Task.WhenAll(AskAsync(first), AskAsync(second), AskAsync(self)).ConfigureAwait(false))[
            ..2
        ];
        parts.Ended.ThrowIfCancellationRequested();
        if (replies.All(reply => reply.IsMismatch))
        {
            throw new ClusterFormationException($"Node {_self} fits neither of the other nodes. {Sentences(replies)}");
        }

        if (mayAdmit && await TryAdmitAsync(replies).ConfigureAwait(false))
        {
            return;
        }

        Say(Obstacle(replies));
        await Task.Delay(AskEvery, parts.Time, parts.Ended).ConfigureAwait(false);
    }

    private async Task<bool> TryAdmitAsync(Reply[] replies)
    {
        if (replies is not [{ Answer: { } a }, { Answer: { } b }])
        {
            return false;
        }

        if (a.IsNew && b.IsNew && Own.IsNew)
        {
            await BecomeVoterAsync().ConfigureAwait(false);
            parts.Events.Formed(string.Join(", ", parts.Options.VoterIds));
            return true;
        }

        if (!a.IsVoter || !b.IsVoter || AreOfTwoClusters(a, b) || (a.IsNew && b.IsNew))
        {
            return false;
        }

        await parts.Log.RaiseTermAsync(Math.Max(a.Term, b.Term)).ConfigureAwait(false);
        engine.Standing = Standing.CatchingUp;
        parts.Events.CatchingUp();
        return true;
    }

    private async Task BecomeVoterAsync()
    {
        await parts.Log.ChangeStateAsync(state => state with { IsVoter = true }).ConfigureAwait(false);
        engine.Standing = Standing.Voter;
    }

    private string Obstacle(Reply[] replies)
    {
        if (replies is not [{ Answer: { } a } first, { Answer: { } b } second])
        {
            var away = replies.Where(reply => reply.Answer is null).ToList();
            return $"{string.Join(" and ", away.Select(reply => $"node {reply.NodeId}"))}. {Sentences(away)}";
        }

        if (AreOfTwoClusters(a, b))
        {
            return $"nodes of one cluster. The data folder of node {first.NodeId} belongs to cluster "
                + $"{KafkaUuid.ToText(a.ClusterId)}, and that of node {second.NodeId} to {KafkaUuid.ToText(b.ClusterId)}.";
        }

        (int Id, StandingAnswer Is)[] nodes = [(_self, Own), (first.NodeId, a), (second.NodeId, b)];
        var used = nodes.Where(node => !node.Is.IsNew).Select(node => node.Id).Order().ToList();
        var empty = nodes.Where(node => !node.Is.IsVoter).Select(node => node.Id).Order().ToList();
        if (used.Count > 0 && empty.Count >= 2)
        {
            return $"a second node with the cluster's metadata. The nodes {string.Join(", ", empty)} have none, and the "
                + $"data folder of node {string.Join(", ", used)} has belonged to a cluster. "
                + "A new cluster needs three empty data folders.";
        }

        return engine.Leader is { IsRemote: true } leader ? $"the metadata from node {leader.NodeId}" : Leader;
    }

    private void Say(string whom)
    {
        if (engine.HasJoined)
        {
            return;
        }

        _waitsFor = whom;
        if (parts.Time.GetElapsedTime(_said.At) >= (whom == _said.Text ? RepeatEvery : SayAfter))
        {
            _said = (whom, parts.Time.GetTimestamp());
            parts.Events.Waiting(_self, whom);
        }
    }

    private static bool AreOfTwoClusters(StandingAnswer a, StandingAnswer b) =>
        a.ClusterId != Guid.Empty && b.ClusterId != Guid.Empty && a.ClusterId != b.ClusterId;

    private static string Sentences(IEnumerable<Reply> replies) =>
        string.Join(" ", replies.Select(reply => $"Node {reply.NodeId}: {reply.Failure!.TrimEnd('.')}."));

    private async Task<Reply> AskAsync(PeerClient client)
    {
        try
        {
            var answer = await client
                .AskAsync<Question, StandingAnswer>(NodeApi.Standing, new Question(), Timeout, parts.Ended)
                .ConfigureAwait(false);
            return parts.IsForeign(answer.ClusterId)
                ? new Reply(
                    client.NodeId,
                    null,
                    QuorumWire.OtherCluster(answer.ClusterId, parts.ClusterId),
                    IsMismatch: true
                )
                : new Reply(client.NodeId, answer, null, IsMismatch: false);
        }
        catch (NodeMismatchException mismatch) when (mismatch.HasWrongOwnId)
        {
            throw new ClusterFormationException($"This process cannot be node {_self}: {mismatch.Message}.");
        }
        catch (IOException error)
        {
            return new Reply(client.NodeId, null, error.Message, error is NodeMismatchException);
        }
    }

    /// <param name="IsMismatch">The node runs, but its options or its folder do not fit this node's.</param>
    private sealed record Reply(int NodeId, StandingAnswer? Answer, string? Failure, bool IsMismatch);
}
