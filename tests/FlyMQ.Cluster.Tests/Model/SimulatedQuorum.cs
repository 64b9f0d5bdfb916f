using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// Stands for Raft: one order of commands over the real state machine and encoding. A proposal may be lost, or take
/// effect long after its sender has given up or died.
/// </summary>
internal sealed class SimulatedQuorum(SimulatedCluster cluster)
{
    public const int ProposalTimeoutMs = 1500;

    private const int TickMs = 100;

    private const int AbstainsMs = 2000;

    private readonly World _world = cluster.World;
    private readonly Dictionary<Node, long> _abstainsUntilMs = [];

    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    /// <summary>The committed state of the run's one topic; null before its creation, and its last state after its deletion.</summary>
    public TopicImage? Topic { get; private set; }

    public Node? Leader { get; private set; }

    /// <summary>False lets a single node commit. More can then happen while two nodes are away.</summary>
    public bool NeedsMajority { get; set; }

    /// <summary>The nodes whose proposals wait on their way.</summary>
    public HashSet<int> HoldsProposalsOf { get; } = [];

    /// <summary>The nodes that learn of no further command.</summary>
    public HashSet<int> HoldsImagesOf { get; } = [];

    /// <summary>Every proposal of a node, in the order of their sending.</summary>
    public List<Proposal> Proposals { get; } = [];

    /// <summary>True from <see cref="GoBackTo"/> until a script ends it. Nothing is held to the ledgers meanwhile.</summary>
    public bool HasGoneBack { get; set; }

    private bool Commits => Leader is { DiskHangs: false };

    /// <summary>Whether a node gets what is committed now.</summary>
    public bool Feeds(int node) =>
        Commits && KnowsLeader(node) && !cluster.Nodes[node - 1].DiskHangs && !HoldsImagesOf.Contains(node);

    public bool KnowsLeader(int node) => Leader is { } leader && CanLead(leader) && CanCall(leader.Id, node);

    /// <summary>Stands for <c>IMetadataQuorum.StepDown</c>.</summary>
    public void StepDown(Node node)
    {
        _abstainsUntilMs[node] = _world.NowMs + AbstainsMs;
        if (Leader == node)
        {
            _world.Count(Happening.ControllerStepsDown);
            _world.Tell($"Node {node.Id} steps down.");
            Depose();
        }
    }

    public void Tick()
    {
        if (Leader is not null && !CanLead(Leader))
        {
            Depose();
        }
        else if (Leader is null && _world.Any(cluster.Nodes) is var candidate && CanWin(candidate))
        {
            Leader = candidate;
            _world.Count(Happening.NewController);
            _world.Tell($"Node {candidate.Id} leads the quorum.");
        }

        PokeThoseBehind();
        _world.After(TickMs, Tick);
    }

    public void Depose() => Leader = null;

    /// <summary>Forgets the later commands, as a backup or a voter that was behind does. No node may run.</summary>
    public void GoBackTo(ClusterImage earlier)
    {
        // What is on its way has no quorum to arrive at.
        Depose();
        _world.Run(ProposalTimeoutMs);
        (Image, Topic, HasGoneBack) = (earlier, earlier.TopicOrNull(cluster.OwnTopicId), true);
        cluster.Invariants.ForgetLeaders();
    }

    public Proposal Propose(BrokerProcess sender, MetadataCommand command)
    {
        var proposal = new Proposal(command);
        Proposals.Add(proposal);
        var deadlineMs = _world.NowMs + ProposalTimeoutMs;
        // Proposals are few, so they meet trouble more often than other messages.
        if (!_world.Chance(20 * _world.LostShare))
        {
            _world.After(_world.Chance(20 * _world.SlowShare) ? _world.Random.Next(3000) : _world.Delay(10), Arrive);
        }

        return proposal;

        void Arrive()
        {
            var isHeld = HoldsProposalsOf.Contains(sender.Machine);
            if (!isHeld && Reaches(sender.Machine))
            {
                (proposal.Result, proposal.Version) = (Commit(command), Image.Version);
                sender.Poke();
            }
            else if (isHeld || (sender.IsAlive && _world.NowMs < deadlineMs))
            {
                _world.After(TickMs / 2, Arrive);
            }
        }
    }

    public CommandResult Commit(MetadataCommand command)
    {
        Assert.Null(CommandCodec.TryEncode(command, ImageLimits.Plenty, out var bytes));
        var before = Image;
        var isUnfenced = cluster.Settings.Fault == PlantedFault.IgnoresUploadFence && command is CommitTier;
        var judged = isUnfenced ? before with { Tiers = before.Tiers! with { Fence = 0 } } : before;
        (Image, var result) = MetadataStateMachine.Apply(judged, CommandCodec.Decode(bytes));
        Image = isUnfenced ? Image with { Tiers = before.Tiers } : Image;
        Topic = Image.TopicOrNull(cluster.OwnTopicId) ?? Topic;
        if (Image.Version != before.Version)
        {
            _world.Tell($"Version {Image.Version}: {Describe.Command(command)} {Describe.Topic(Topic)}");
            cluster.Invariants.OnCommitted(before, command, result);
            (HasGoneBack ? null : cluster.Tiers)?.OnCommitted(before, command, result);
            PokeThoseBehind();
        }

        return result;
    }

    private void PokeThoseBehind()
    {
        foreach (var process in cluster.Processes)
        {
            if (process.Image.Version < Image.Version && !process.IsPaused)
            {
                process.Poke();
            }
        }
    }

    // A node proposes only to a leader that it has heard of.
    private bool Reaches(int node) => Commits && KnowsLeader(node) && CanCall(node, Leader!.Id);

    private bool CanWin(Node node) =>
        CanLead(node) && !node.DiskHangs && _world.NowMs >= _abstainsUntilMs.GetValueOrDefault(node);

    private bool CanLead(Node node) =>
        node.IsRunning
        && (
            !NeedsMajority
            || cluster.Nodes.Any(other =>
                other != node && other.IsRunning && !other.DiskHangs && CanCall(node.Id, other.Id)
            )
        );

    private bool CanCall(int caller, int called) =>
        !NeedsMajority || cluster.Network.CanCall(caller, called, Traffic.Raft);
}
