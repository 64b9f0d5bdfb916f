using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>
/// The simulated cluster under a script: one partition on A, B and C, in this order of preference, with two in sync.
/// The script fences and elects; the controller takes over when it ends. The invariants are checked all the while.
/// </summary>
public abstract class Scenario : IDisposable
{
    private const int PatienceMs = 20_000;

    private readonly List<string> _story = [];
    private long _producers;

    internal SimulatedCluster Cluster { get; private set; } = null!;

    internal World World => Cluster.World;

    internal SimulatedQuorum Quorum => Cluster.Quorum;

    internal Ledger Ledger => Cluster.Ledgers[0];

    internal Node A => Cluster.Nodes[0];

    internal Node B => Cluster.Nodes[1];

    internal Node C => Cluster.Nodes[2];

    internal PartitionImage State => Quorum.Topic!.Partitions[0];

    /// <summary>Leader, ISR, eligible and incomplete replicas. A is 1, B is 2, C is 3.</summary>
    internal string Roles => Describe.Partition(State);

    public void Dispose()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', _story));
        GC.SuppressFinalize(this);
    }

    internal static Partition Of(Node node) => node.Process.Local.Open[0]!;

    internal static Offset EndOf(ProduceRequest write) => write.Outcome.Required;

    /// <summary>Ends when the topic's creation is committed.</summary>
    internal void Create(ClusterSettings? settings = null, int seed = 1) =>
        Cluster = new SimulatedCluster(new World(seed, _story), settings ?? new ClusterSettings());

    /// <returns>A first batch, which all replicas know to be committed.</returns>
    internal ProduceRequest Begin(ClusterSettings? settings = null)
    {
        Create(settings);
        Cluster.RunsController = false;
        Until(() => Cluster.Processes.TrueForAll(process => process.Local.Open[0] is not null));
        var first = Commit(A);
        Until(() => Cluster.Nodes.All(node => Of(node).View.HighWatermark == EndOf(first)));
        return first;
    }

    internal void Until(Func<bool> isDone) =>
        Assert.True(World.RunUntil(isDone, PatienceMs), $"The script waits in vain: {Roles}.");

    internal Batch NewBatch(short acks = -1, int records = 1) => Ledger.Make(++_producers, 0, 0, 0, records, acks);

    internal ProduceRequest Send(Node node, Batch? batch = null, int waitsAfterMs = 0)
    {
        var request = new ProduceRequest(Ledger, batch ?? NewBatch(), 10 * PatienceMs);
        node.Process.Enter(() => request.Handle(node.Process, Of(node), connection: 1, waitsAfterMs, () => { }));
        return request;
    }

    internal ErrorCode AnswerTo(ProduceRequest request)
    {
        Until(() => request.Error is not null);
        return request.Error!.Value;
    }

    /// <summary>Ends in the moment of the acknowledgement.</summary>
    internal ProduceRequest Commit(Node node, Batch? batch = null)
    {
        var request = Send(node, batch);
        Assert.Equal(ErrorCode.None, AnswerTo(request));
        return request;
    }

    /// <summary>A batch with acks=1, which is on the node's disk afterwards.</summary>
    internal ProduceRequest Write(Node node) => Commit(node, NewBatch(acks: 1));

    internal void Fence(Node node) => SetState(node, fenced: true);

    internal void Unfence(Node node) => SetState(node, fenced: false);

    internal void SetState(Node node, bool fenced, bool inControlledShutdown = false) =>
        Decide(
            new ChangeBrokerState(
                World.NewId(),
                node.Id,
                Quorum.Image.Brokers[node.Id].Epoch,
                fenced,
                inControlledShutdown
            )
        );

    internal void Elect(bool unclean = false) =>
        Decide(new ElectLeaders(World.NewId(), unclean, [SimulatedCluster.IdOf(0)]));

    /// <summary>Starts a node that is down, and waits until it has checked its logs. It stays fenced.</summary>
    internal void Restart(Node node)
    {
        node.Start();
        Until(() => node.Process.IsReady);
        AwaitImages();
    }

    /// <summary>Holds a node's fetches, and lets those end that wait at a leader.</summary>
    internal void HoldFetchesOf(params Node[] nodes)
    {
        foreach (var (node, leader) in nodes.SelectMany(_ => Cluster.Nodes, (node, leader) => (node, leader)))
        {
            Cluster.Network.Cut(node.Id, leader.Id, Traffic.Fetch);
        }

        World.Run(2 * FetchLoops.LongestWaitMs);
    }

    internal void ReleaseFetchesOf(Node node) =>
        Array.ForEach(Cluster.Nodes, leader => Cluster.Network.Mend(node.Id, leader.Id, Traffic.Fetch));

    /// <summary>A follower does not apply such an answer until <see cref="ReleaseAnswers"/>.</summary>
    /// <returns>Tells whether it has got one.</returns>
    internal Func<bool> HoldAnswers(Node follower, Func<ReplicaAnswer, bool> which)
    {
        var hasHeld = false;
        Cluster.HoldsAnswer = (node, answer) => node == follower && which(answer) && (hasHeld = true);
        return () => hasHeld;
    }

    internal void ReleaseAnswers() => Cluster.HoldsAnswer = null;

    /// <summary>Holds a leader's proposals, and waits for one that asks for an ISR after something is done.</summary>
    internal Proposal HoldProposalOf(Node leader, Action cause)
    {
        var earlier = Quorum.Proposals.Count;
        Quorum.HoldsProposalsOf.Add(leader.Id);
        cause();
        Until(() => Quorum.Proposals.Skip(earlier).Any(proposal => proposal.Command is AlterPartition));
        return Quorum.Proposals.Skip(earlier).First(proposal => proposal.Command is AlterPartition);
    }

    /// <summary>Ends all faults. Every replica must then have exactly these batches.</summary>
    internal void Finish(params IEnumerable<ProduceRequest> kept)
    {
        Cluster.Recover();
        Assert.Equal(kept.Select(write => write.Batch), Ledger.Committed);
    }

    private void Decide(MetadataCommand command)
    {
        Assert.True(Quorum.Commit(command).IsOk);
        AwaitImages();
    }

    private void AwaitImages()
    {
        var version = Quorum.Image.Version;
        Until(() =>
            Cluster.Processes.TrueForAll(p => p.Local.Version >= version || Quorum.HoldsImagesOf.Contains(p.Machine))
        );
    }
}
