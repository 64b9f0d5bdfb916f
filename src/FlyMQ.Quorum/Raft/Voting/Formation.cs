using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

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
    private readonly OldFolderCheck _check = new(parts, engine);

    public bool HasOldFolder => _check.HasFoundOld;

    public string WaitsFor => _notice.Text;

    private StandingAnswer Own
    {
        get
        {
            var state = parts.Log.DurableState;
            return new(parts.Log.Term, state.IsVoter, parts.ClusterId, state.IsSeed) { Last = parts.Log.Last };
        }
    }

    /// <summary>Completes when this node votes, and its image shows all that was committed before its start.</summary>
    /// <exception cref="ClusterFormationException">This node's options or folder do not fit the others.</exception>
    public async Task RunAsync()
    {
        QuorumWire.Serve<Question, StandingAnswer>(parts, NodeApi.Standing, (peer, question) =>
            new(AnswerTo(peer.NodeId, question))
        );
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

    private StandingAnswer AnswerTo(int node, Question question) =>
        Own with
        {
            Callers = parts.Directory.Callers,
            Testimony = question == Testimony.Request ? engine.Witness.About(node) : null,
        };

    private async Task JoinAsync(PeerClient self, PeerClient first, PeerClient second)
    {
        // Two processes with one id would cast its vote twice. The one that its address does not lead to gives way.
        _ = await AskAsync(self).ConfigureAwait(false);
        if (!_seeding.IsSeed && !_check.Applies && (parts.Log.State.IsVoter || !parts.Options.Has(Guards.Wiped)))
        {
            engine.Standing = Standing.Voter;
        }

        Task? barrier = null;
        for (var pause = TimeSpan.Zero; ; )
        {
            barrier = engine.Standing == Standing.Unknown ? null : barrier ?? proposer.BarrierAsync();
            var round = AskAfterAsync(pause, self, first, second);
            if (await Task.WhenAny(barrier ?? round, round).ConfigureAwait(false) == barrier)
            {
                await barrier.ConfigureAwait(false);
                return;
            }

            var hasAdvanced = await TryAdvanceAsync(await round.ConfigureAwait(false), first, second)
                .ConfigureAwait(false);
            pause = hasAdvanced ? TimeSpan.Zero : AskEvery;
        }
    }

    private async Task<StandingReply[]> AskAfterAsync(
        TimeSpan pause,
        PeerClient self,
        PeerClient first,
        PeerClient second
    )
    {
        await Task.Delay(pause, parts.Time, parts.Ended).ConfigureAwait(false);
        return engine.HasJoined
            ? []
            : (await Task.WhenAll(HearAsync(first), HearAsync(second), AskAsync(self)).ConfigureAwait(false))[..2];

        Task<StandingReply> HearAsync(PeerClient other) =>
            StandingReply.AskAsync(parts, other, _check.QuestionFor(other.NodeId));
    }

    private async Task<bool> TryAdvanceAsync(StandingReply[] replies, PeerClient first, PeerClient second)
    {
        parts.Ended.ThrowIfCancellationRequested();
        if (replies.All(reply => reply.IsMismatch))
        {
            throw new ClusterFormationException($"Node {_self} fits neither of the other nodes. {Sentences(replies)}");
        }

        if (_check.Applies)
        {
            await _check.HearAsync(replies).ConfigureAwait(false);
        }

        var mayAdmit = engine.Standing == Standing.Unknown;
        if (mayAdmit && await TrySeedAsync(replies, first, second).ConfigureAwait(false))
        {
            engine.Standing = Standing.Voter;
            return true;
        }

        if (mayAdmit && !_seeding.IsSeed && await TryAdmitAsync(replies).ConfigureAwait(false))
        {
            return true;
        }

        if (await TryVoteAgainAsync(replies).ConfigureAwait(false))
        {
            return true;
        }

        _notice.Say(Obstacle(replies));
        return false;
    }

    private async Task<bool> TryVoteAgainAsync(StandingReply[] replies)
    {
        if (
            replies is not [{ Answer: { } a } first, { Answer: { } b } second]
            || AreOfTwoClusters(a, b)
            || !OldFolderCheck.MayVoteAgain(_self, [(_self, Own), (first.NodeId, a), (second.NodeId, b)])
        )
        {
            return false;
        }

        await _check.AbstainAsync(Math.Max(a.Term, b.Term)).ConfigureAwait(false);
        await BecomeVoterAsync().ConfigureAwait(false);
        parts.Events.VotesAgain();
        return true;
    }

    private Task<bool> TrySeedAsync(StandingReply[] replies, PeerClient first, PeerClient second) =>
        (replies[0].Answer, replies[1].Answer) switch
        {
            var (a, b) when _seeding.IsSeed => _seeding.TryHandOutAsync([a, b]),
            // An old folder has entries of its own, which a copy of the seed would not replace.
            ({ } a, { } b) when AreOfTwoClusters(a, b) || parts.Log.Term > 0 => Task.FromResult(false),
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
            var reason = _check.OutdatedWitness is { } witness
                ? $" Node {witness} has been away too long to tell whether this data folder is an old copy. "
                    + $"If node {away[0].NodeId} is lost, start it with an empty data folder."
                : "";
            return $"{string.Join(" and ", away.Select(reply => $"node {reply.NodeId}"))}. {Sentences(away)}{reason}";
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
