using FlyMQ.Base.Clocks;
using FlyMQ.Cluster.Tests.Model.Mirroring;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Replication;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging;
using Xunit.Sdk;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// One life of a broker. It takes the steps of <c>BrokerLifecycle</c> and <c>Replicas</c>, in their order.
/// </summary>
internal sealed class BrokerProcess : Actor
{
    private const int UpkeepMs = 200;
    private const int HandoverMs = 3000;
    private const int MinInSyncReplicas = 2;

    public BrokerProcess(SimulatedCluster cluster, Node node)
        : base(cluster.World, node.Id)
    {
        (Cluster, Node, Disk, DirectoryId) = (cluster, node, node.Disk, node.DirectoryId);
        (Clock, Log) = (new SteadyClock(new ActorClock(this, node), hasPeers: true), new StoryLog(World, node.Id));
        Configs = new ConfigResolver(
            node.Id,
            new Dictionary<string, string> { ["min.insync.replicas"] = $"{MinInSyncReplicas}" }
        );
        (Logs, Local) = (new StoreLoops(this), new HostedPartitions(this));
        (Fetches, Control) = (new FetchLoops(this), new ControlLoops(this));
        Tiering = cluster.Tiers is { } checks ? new TierLoops(this, checks, cluster.Settings.Tiering!) : null;
        Mirroring = cluster.Source is { } source ? new MirrorLoops(this, source) : null;
        Start(FollowMetadata());
        Start(Join());
    }

    public SimulatedCluster Cluster { get; }

    public Node Node { get; }

    public SimulatedDisk Disk { get; }

    public SteadyClock Clock { get; }

    public ILogger Log { get; }

    public ConfigResolver Configs { get; }

    public StoreLoops Logs { get; }

    public HostedPartitions Local { get; }

    public FetchLoops Fetches { get; }

    public ControlLoops Control { get; }

    /// <summary>Null without a bucket.</summary>
    public TierLoops? Tiering { get; }

    /// <summary>Null without a mirror.</summary>
    public MirrorLoops? Mirroring { get; }

    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    /// <summary>−1 before the registration.</summary>
    public long BrokerEpoch { get; private set; } = -1;

    /// <summary>The logs are checked, and the cluster knows which of them are of no use.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Clients can connect.</summary>
    public bool Serves { get; private set; }

    public bool IsLeaving { get; private set; }

    public Guid DirectoryId { get; }

    /// <summary>Proposes commands one after the other, up to the first that fails.</summary>
    /// <param name="onFailure">Called when a command was refused or has timed out.</param>
    public IEnumerable<Wait> Propose(IEnumerable<MetadataCommand> commands, Action onFailure)
    {
        foreach (var command in commands)
        {
            var proposal = Cluster.Quorum.Propose(this, command);
            yield return Wait.Until(() => Shows(proposal), SimulatedQuorum.ProposalTimeoutMs);
            if (!Shows(proposal) || !proposal.Result!.IsOk)
            {
                onFailure();
                yield break;
            }
        }
    }

    /// <summary>Proposes a command once, for code that awaits.</summary>
    public Task<CommandResult> ProposeAsync(MetadataCommand command)
    {
        var (proposal, outcome) = (Cluster.Quorum.Propose(this, command), new TaskCompletionSource<CommandResult>());
        Start(Await());
        return outcome.Task;

        IEnumerable<Wait> Await()
        {
            yield return Wait.Until(() => Shows(proposal), SimulatedQuorum.ProposalTimeoutMs);
            outcome.SetResult(Shows(proposal) ? proposal.Result! : new CommandResult(ErrorCode.RequestTimedOut));
        }
    }

    /// <summary>Proposes a command again and again, until it has an outcome.</summary>
    public IEnumerable<Wait> Insist(MetadataCommand command, Action<CommandResult> then)
    {
        Proposal proposal;
        do
        {
            proposal = Cluster.Quorum.Propose(this, command);
            yield return Wait.Until(() => Shows(proposal), SimulatedQuorum.ProposalTimeoutMs);
        } while (!Shows(proposal));
        then(proposal.Result!);
    }

    /// <summary>A controlled shutdown.</summary>
    public void Stop()
    {
        if (Serves && !IsLeaving)
        {
            IsLeaving = true;
            Start(Leave());
        }
    }

    public void Exit(string how, bool losesPower)
    {
        if (!IsAlive)
        {
            return;
        }

        World.Tell($"Node {Machine} {how}.");
        End(closesConnections: !losesPower);
        Cluster.Processes.Remove(this);
        Logs.GiveBackMemory();
        if (losesPower)
        {
            Disk.LosePower();
        }
        else
        {
            Disk.Kill();
        }

        if (Node.Process == this)
        {
            Node.OnExit(losesPower);
        }
    }

    protected override void Take(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e) when (Disk.IsOff && e is not XunitException)
        {
            World.Details?.Tell($"Node {Machine} fails with its disk: {e.Message}");
        }

        if (Disk.IsOff)
        {
            World.Count(Happening.CrashInsideWrite);
            Exit(
                Node.CrashLosesPower ? "loses power inside a write" : "is killed inside a write",
                Node.CrashLosesPower
            );
        }
        else if (IsAlive)
        {
            Cluster.Invariants.Check(this);
        }
    }

    private bool Shows(Proposal proposal) => Image.Version >= proposal.Version;

    private IEnumerable<Wait> FollowMetadata()
    {
        var quorum = Cluster.Quorum;
        while (true)
        {
            yield return Wait.Until(() => quorum.Image.Version > Image.Version && quorum.Feeds(Machine));
            var committed = quorum.Image;
            yield return Wait.For(World.Chance(20 * World.SlowShare) ? World.Random.Next(2000) : World.Delay(10));
            (var before, Image) = (Image, committed);
            if (!ReferenceEquals(before.Brokers, Image.Brokers))
            {
                OnBrokersChanged();
            }
        }
    }

    private void OnBrokersChanged()
    {
        Control.BeatNow();
        if (BrokerEpoch >= 0 && Image.Brokers[Machine].Epoch != BrokerEpoch)
        {
            World.Count(Happening.ReplacedProcessEnds);
            Exit("finds that another process has registered", losesPower: false);
        }
    }

    private IEnumerable<Wait> Join()
    {
        var barrier = Cluster.Quorum.Image.Version;
        yield return Wait.Until(() => Image.Version >= barrier);
        Logs.Open();
        yield return Wait.Until(() => Logs.IsOpen);
        Start(Control.Decide());
        var registration = new RegisterBroker(
            World.NewId(),
            Machine,
            Logs.Incarnation,
            [],
            Rack: null,
            StartFenced: true
        )
        {
            DirectoryId = Cluster.Settings.Fault == PlantedFault.EmptyReplicaStaysInSync ? Guid.Empty : DirectoryId,
            MinInSyncReplicas = MinInSyncReplicas,
            MayHaveLostRecords =
                Logs.HasCrashed
                && Cluster.Settings.Fault
                    is not (PlantedFault.UncleanStopUntold or PlantedFault.EmptyReplicaStaysInSync),
        };
        Start(Insist(registration, result => BrokerEpoch = result.Value));
        yield return Wait.Until(() => BrokerEpoch >= 0);
        After(0, OnBrokersChanged);
        Control.StartHeartbeats();
        Local.Start();
        yield return Wait.Until(() => Local.IsIdle);
        Assert.False(new LogScrubber(Local.Partitions.All).Scrub(long.MaxValue));
        var generations = new GenerationLoop(this);
        var upkeep = new ReplicaUpkeep(Machine, Local.Partitions, Logs.Store, Cluster.Settings.MaxLagMs, World.NewId)
        {
            SlowReplicaMs = Cluster.Settings.StepsAside ? Cluster.Settings.Controller.SlowReplicaMs : 0,
            AwaitsGeneration = generations.AdvanceSoon,
        };
        while (true)
        {
            var hasFailed = false;
            foreach (var wait in Propose(upkeep.Plan(Image, BrokerEpoch), () => hasFailed = true))
            {
                yield return wait;
            }

            if (!hasFailed && !IsReady)
            {
                BecomeReady();
                Start(generations.Run());
            }

            yield return Wait.For(UpkeepMs);
        }
    }

    private void BecomeReady()
    {
        World.Tell($"Node {Machine} is ready under epoch {BrokerEpoch}.");
        IsReady = true;
        Node.IsHarmed &= Node.Process != this;
        Fetches.Start();
        Tiering?.Start();
        Mirroring?.Start();
        Control.BeatNow();
        Start(OpenListeners());
    }

    private IEnumerable<Wait> OpenListeners()
    {
        yield return Wait.Until(() => Image.Brokers[Machine].IsActive);
        Serves = true;
    }

    private IEnumerable<Wait> Leave()
    {
        var sessionMs = Cluster.Settings.Controller.SessionTimeoutMs;
        var catchingUp = Local.Partitions.All.Select(partition => partition.BeginLeaving(sessionMs)).ToList();
        yield return Wait.Until(() => catchingUp.TrueForAll(wait => wait.IsCompleted));
        var endMs = World.NowMs + HandoverMs;
        var command = new ChangeBrokerState(
            World.NewId(),
            Machine,
            BrokerEpoch,
            Fenced: true,
            InControlledShutdown: true
        );
        var proposal = Cluster.Quorum.Propose(this, command);
        yield return Wait.Until(() => Shows(proposal), HandoverMs);
        var image = Image;
        yield return Wait.Until(
            () => Local.Version >= image.Version && Control.HaveAllApplied(image),
            Math.Max(0, endMs - World.NowMs)
        );
        foreach (var partition in Local.Partitions.All)
        {
            partition.Close();
        }

        Logs.CloseCleanly();
        World.Count(Happening.CleanStop);
        Exit("has stopped", losesPower: false);
    }
}
