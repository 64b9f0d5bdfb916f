using System.Collections.Immutable;
using FlyMQ.Cluster.Tests.Model.Mirroring;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// Nodes with one topic, their network and their quorum, and the ledgers that they are held to.
/// </summary>
internal sealed class SimulatedCluster
{
    public const string TopicName = "orders";

    public static readonly Guid TopicId = new(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    private const int RecoveryMs = 90_000;

    /// <param name="heritage">With one, the topic is restored instead of created.</param>
    public SimulatedCluster(World world, ClusterSettings settings, Heritage? heritage = null)
    {
        (World, Settings, Network) = (world, settings, new Network(world));
        (Quorum, Invariants) = (new SimulatedQuorum(this), new Invariants(this));
        Tiers = settings.Tiering is null ? null : new TierChecks(this);
        Ledgers = heritage?.Ledgers
            ?? [.. Enumerable.Range(0, settings.Partitions).Select(index => new Ledger(world, index, settings.Keys))];
        Source = settings.Mirrors ? new SimulatedSource(world, settings) : null;
        foreach (var ledger in settings.Mirrors ? Ledgers : [])
        {
            ledger.Copies = new CopiedHistory(this, ledger, Source!.Logs[ledger.Partition]);
        }

        Nodes = [.. Enumerable.Range(1, settings.Nodes).Select(id => new Node(this, id))];
        heritage?.Prepare(this);
        Quorum.Commit(new FinalizeMetadataVersion(world.NewId(), MetadataVersions.Latest));
        Array.ForEach(Nodes, node => node.Start());
        Quorum.Tick();
        Assert.True(
            world.RunUntil(() => Processes.TrueForAll(p => p.Serves), RecoveryMs),
            "The cluster does not form."
        );
        if (heritage is not null)
        {
            heritage.Restore(this);
            return;
        }

        var replicas = Ledgers.Select(l =>
            Enumerable.Range(l.Partition, 3).Select(i => 1 + (i % 3)).ToImmutableArray()
        );
        var topic = new NewTopic(
            TopicId,
            TopicName,
            false,
            [.. replicas],
            ImmutableSortedDictionary<string, string>.Empty
        );
        if (!settings.Mirrors)
        {
            Assert.True(Quorum.Commit(new CreateTopics(world.NewId(), [topic])).IsOk);
            return;
        }

        var id = MirroredRun.MirrorId;
        Quorum.Commit(new CreateMirror(world.NewId(), id, "old", SimulatedSource.ClusterId, new("", [], TopicName)));
        Quorum.Commit(
            new CreateMirroredTopics(world.NewId(), id, World.StartUnixMs, [new(topic, SimulatedSource.TopicId)])
        );
    }

    public World World { get; }

    public ClusterSettings Settings { get; }

    public Network Network { get; }

    public SimulatedQuorum Quorum { get; }

    public Invariants Invariants { get; }

    /// <summary><see cref="TopicId"/>, unless a restore has given the topic another.</summary>
    public Guid OwnTopicId { get; set; } = TopicId;

    /// <summary>No node starts any more.</summary>
    public bool IsLost { get; set; }

    /// <summary>Null without a bucket.</summary>
    public TierChecks? Tiers { get; }

    /// <summary>Null without a mirror.</summary>
    public SimulatedSource? Source { get; }

    public Node[] Nodes { get; }

    public Ledger[] Ledgers { get; }

    /// <summary>All that are alive, replaced ones too.</summary>
    public List<BrokerProcess> Processes { get; } = [];

    public List<Producer> Producers { get; } = [];

    public List<TransactionalProducer> TransactionalProducers { get; } = [];

    /// <summary>False leaves all fencing and all elections to a script.</summary>
    public bool RunsController { get; set; } = true;

    /// <summary>Says when a process that has ended is started again. Null leaves that to a script.</summary>
    public Func<int>? DownMs { get; set; }

    /// <summary>The most bytes that one read of a log returns. Few make followers catch up in many steps.</summary>
    public int ReadBytes { get; set; } = int.MaxValue;

    /// <summary>Whether a follower has to wait before it applies an answer that begins so.</summary>
    public Func<Node, ReplicaAnswer, bool>? HoldsAnswer { get; set; }

    private bool IsWhole =>
        Processes.Count == Nodes.Length
        && Quorum.Image.Brokers.Values.All(broker => broker is { IsActive: true, IsDemoted: false })
        && Producers.TrueForAll(producer => producer.IsIdle)
        && TransactionalProducers.TrueForAll(producer => producer.IsIdle)
        && Quorum.Topic!.Partitions.All(p =>
            p is { HasLeader: true, IsMoving: false, IsUnderReplicated: false, Eligible: [], Incomplete: [] }
        )
        && Processes.TrueForAll(p => p.Serves && !p.IsLeaving && p.Local.Version == Quorum.Image.Version)
        && Processes.TrueForAll(p =>
            Array.TrueForAll(Ledgers, l =>
                !Hosts(p, l)
                    ? p.Logs.Store.Find(OwnIdOf(l.Partition)) is null
                    : p.Local.Open[l.Partition] is { Log.FenceReason: null, View: var view }
                        && view.HighWatermark == view.EndOffset
                        && view.EndOffset == LeaderOf(l).Process.Local.Open[l.Partition]?.View.EndOffset
            )
        );

    public static TopicIdPartition IdOf(int partition) => new(TopicId, partition);

    public TopicIdPartition OwnIdOf(int partition) => new(OwnTopicId, partition);

    public Node LeaderOf(Ledger ledger) => Nodes[Quorum.Topic!.Partitions[ledger.Partition].Leader - 1];

    public bool Hosts(BrokerProcess process, Ledger ledger) =>
        Quorum.Topic!.Partitions[ledger.Partition].Replicas.Contains(process.Machine);

    /// <param name="target">Empty to cancel.</param>
    public ErrorCode Move(int partition, params ImmutableArray<int> target) =>
        Quorum
            .Commit(new ReassignPartitions(World.NewId(), true, [new(IdOf(partition), target.IsEmpty ? null : target)]))
            .OutcomeOf(0)
            .Error;

    /// <param name="side">"leader" or "follower".</param>
    public void Throttle(string side, int bytesPerSecond, string replicas = "*")
    {
        Set(ConfigResource.AllBrokers, $"{side}.replication.throttled.rate", $"{bytesPerSecond}");
        Set(ConfigResource.Topic(TopicName), $"{side}.replication.throttled.replicas", replicas);
    }

    public void SetMinInSync(ConfigResource resource, int replicas) =>
        Set(resource, "min.insync.replicas", $"{replicas}");

    public void Set(ConfigResource resource, string key, string value)
    {
        var entry = new ConfigEntryChange(key, ConfigOperation.Set, value);
        Quorum.Commit(new AlterConfigs(World.NewId(), [new ConfigChange(resource, ReplaceAll: false, [entry])]));
    }

    public void SwitchTiering(bool isOn, int localBytes = 0)
    {
        Set(ConfigResource.Topic(TopicName), "local.retention.bytes", $"{localBytes}");
        Set(ConfigResource.Topic(TopicName), "remote.log.delete.on.disable", "true");
        Set(ConfigResource.Topic(TopicName), "remote.storage.enable", isOn ? "true" : "false");
    }

    public void DeleteTopic() =>
        Quorum.Commit(new DeleteTopics(World.NewId(), [TopicId]) { TrashAtMs = World.StartUnixMs + World.NowMs });

    public void OnExit(Node node)
    {
        if (DownMs is { } downMs)
        {
            World.After(downMs(), node.Start);
        }
    }

    /// <summary>Ends all faults.</summary>
    public void Mend()
    {
        World.Tell("The faults end.");
        (World.SlowShare, World.LostShare, RunsController, HoldsAnswer, DownMs) = (0, 0, true, null, () => 200);
        Network.MendAll();
        Tiers?.Bucket.Mend();
        Quorum.HoldsImagesOf.Clear();
        Quorum.HoldsProposalsOf.Clear();
        Processes.ToList().ForEach(process => process.Resume());
        Producers.ForEach(producer => producer.MakesBatches = false);
        foreach (var node in Nodes)
        {
            (node.Disk.Capacity, node.HoldsFlushes) = (long.MaxValue, false);
            (node.DiskHangs, node.ExtraFlushMs, node.ClockOffsetMs) = (false, 0, 0);
            node.Disk.LosePowerAfter(-1);
            node.Start();
        }
    }

    /// <summary>Ends all faults. The cluster has to become whole by itself, with every record of the ledgers.</summary>
    public void Recover()
    {
        Mend();
        for (var endMs = World.NowMs + RecoveryMs; !IsWhole; World.Run(100))
        {
            if (World.NowMs > endMs)
            {
                var views = Processes.SelectMany(p =>
                    p.Local.Open.Select(o => $"{p.Machine}: {o?.View} {o?.Log.FenceReason}")
                );
                Assert.Fail(
                    $"The cluster does not recover: {Describe.Topic(Quorum.Topic)}\n{string.Join('\n', views)}"
                );
            }
        }

        Invariants.CheckContents();
    }
}
