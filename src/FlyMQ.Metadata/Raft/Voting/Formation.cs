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

    private readonly int _self = parts.Options.NodeId;
    private readonly WaitNotice _notice = new(parts);
    private readonly Seeding _seeding = new(parts);

    public string WaitsFor => _notice.Text;

    private StandingAnswer Own
    {
        get
        {
            var state = parts.Log.DurableState;
            return new(parts.Log.Term, state.IsVoter, parts.ClusterId, state.IsSeed);
        }
    }

    /// <summary>Completes when this node votes, and its image shows all that was committed before its start.</summary>
    /// <exception cref="ClusterFormationException">This node's options or folder do not fit the others.</exception>
    public async Task RunAsync()
    {
        QuorumWire.Serve<Question, StandingAnswer>(parts, NodeApi.Standing, (_, _) => new(Own));
        using PeerClient self = new(parts, _self, 1),
            first = new(parts, parts.Options.OtherVoters[0], 1),
            second = new(parts, parts.Options.OtherVoters[1], 1);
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

        engine.HasJoined = true;
    }

    private async Task JoinAsync(PeerClient self, PeerClient first, PeerClient second)
    {
        // Two processes with one id would cast its vote twice. The one that its address does not lead to gives way.
        _ = await AskAsync(self).ConfigureAwait(false);
        if (!_seeding.IsSeed && (parts.Log.State.IsVoter || !parts.Options.Has(Guards.Wiped)))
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

        if (mayAdmit && await TrySeedAsync(replies, first, second).ConfigureAwait(false))
        {
            engine.Standing = Standing.Voter;
            return;
        }

        if (mayAdmit && !_seeding.IsSeed && await TryAdmitAsync(replies).ConfigureAwait(false))
        {
            return;
        }

        if (!engine.HasJoined)
        {
            _notice.Say(Obstacle(replies));
        }

        await Task.Delay(AskEvery, parts.Time, parts.Ended).ConfigureAwait(false);
    }

    private Task<bool> TrySeedAsync(StandingReply[] replies, PeerClient first, PeerClient second) =>
        (replies[0].Answer, replies[1].Answer) switch
        {
            var (a, b) when _seeding.IsSeed => _seeding.TryHandOutAsync([a, b]),
            ({ } a, { } b) when AreOfTwoClusters(a, b) => Task.FromResult(false),
            ({ } a, { } b) when Seeding.MayCopy(a, b) => _seeding.TryCopyAsync(first, a.Term),
            ({ } a, { } b) when Seeding.MayCopy(b, a) => _seeding.TryCopyAsync(second, b.Term),
            _ => Task.FromResult(false),
        };

    private async Task<bool> TryAdmitAsync(StandingReply[] replies)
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

        if (!a.IsVoter || !b.IsVoter || a.IsSeed || b.IsSeed || AreOfTwoClusters(a, b) || (a.IsNew && b.IsNew))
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

    private string Obstacle(StandingReply[] replies)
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
        if (
            nodes.FirstOrDefault(node => node.Is.IsSeed || (node.Id == _self && _seeding.IsSeed)) is
            { Is: not null } seed
        )
        {
            return $"two nodes with empty data folders to copy the metadata of node {seed.Id}";
        }

        var used = nodes.Where(node => !node.Is.IsNew).Select(node => node.Id).Order().ToList();
        var empty = nodes.Where(node => !node.Is.IsVoter).Select(node => node.Id).Order().ToList();
        if (used.Count > 0 && empty.Count >= 2)
        {
            return $"a second node with the cluster's metadata. The nodes {string.Join(", ", empty)} have none, and the "
                + $"data folder of node {string.Join(", ", used)} has belonged to a cluster. "
                + "A new cluster needs three empty data folders. If two are lost for good, see \"flymq cluster recover\".";
        }

        return engine.Leader is { IsRemote: true } leader ? $"the metadata from node {leader.NodeId}" : Leader;
    }

    private static bool AreOfTwoClusters(StandingAnswer a, StandingAnswer b) =>
        a.ClusterId != Guid.Empty && b.ClusterId != Guid.Empty && a.ClusterId != b.ClusterId;

    private static string Sentences(IEnumerable<StandingReply> replies) =>
        string.Join(" ", replies.Select(reply => $"Node {reply.NodeId}: {reply.Failure!.TrimEnd('.')}."));

    private Task<StandingReply> AskAsync(PeerClient client) => StandingReply.AskAsync(parts, client);
}
