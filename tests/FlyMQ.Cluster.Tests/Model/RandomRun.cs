using FlyMQ.Cluster.Tests.Model.Mirroring;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>One seed: clients and faults at random for a while, then the cluster has to recover.
/// After that one node fails alone, and the others have to go on.</summary>
internal sealed class RandomRun
{
    private const int FaultyMs = 12_000;

    private readonly SimulatedCluster _cluster;
    private readonly ConfigResource _configured;

    // The fewest replicas that a move asks for; null in a run without moves.
    private readonly int? _leastReplicas;
    private int _minInSync = 2;
    private bool _hasEnded;

    /// <param name="compacts">The topic is compacted, and has transactions.</param>
    /// <param name="tiers">The topic is tiered.</param>
    /// <param name="mirrors">The topic is copied from a source, and then promoted.</param>
    public RandomRun(
        int seed,
        List<string> story,
        PlantedFault fault = PlantedFault.None,
        bool checksElectable = true,
        bool compacts = false,
        bool tiers = false,
        bool mirrors = false
    )
    {
        World = new World(seed, story);
        var mayMove = tiers || fault == PlantedFault.None;
        _leastReplicas = seed % 2 == 1 && mayMove ? World.Any(1, 2, 3) : null;
        var usual = new ClusterSettings();
        var settings = usual with
        {
            Nodes = _leastReplicas is null ? 3 : 4,
            Partitions = World.Any(1, 2, 2),
            SegmentBytes = World.Any(700, 2000, 5000),
            MaxLagMs = World.Any(500, 1500, 4000),
            FlushMs = World.Any(3, 15, 60),
            CheckpointShare = World.Any(0.03, 0.1, 0.4),
            RetentionShare = World.Any(0, 0, 0.2),
            Controller = usual.Controller with { BalancesLeaders = World.Chance(0.7) },
            StepsAside = World.Chance(0.8),
            // Odd seeds move replicas, so half of each kind keep batches. Compacted logs never do.
            KeepingSeed =
                fault == PlantedFault.KeepsWithoutFlush || (fault == PlantedFault.None && seed % 4 >= 2 && !compacts)
                    ? seed
                    : null,
            Fault = fault,
            ChecksElectable = checksElectable,
        };
        settings = tiers ? TieredRun.Tiered(settings, World) : settings;
        settings = compacts ? Compacted(settings) : settings;
        _cluster = new SimulatedCluster(World, mirrors ? settings with { Mirrors = true, Keys = 0 } : settings);
        _configured = World.Any(ConfigResource.Topic(SimulatedCluster.TopicName), ConfigResource.AllBrokers);
    }

    private RandomRun(SimulatedCluster cluster)
    {
        World = cluster.World;
        _cluster = cluster;
        _configured = ConfigResource.Topic(SimulatedCluster.TopicName);
    }

    public World World { get; }

    /// <summary>The cluster is lost after its faults, and another restores its tiered topic.</summary>
    public bool Restores { get; init; }

    /// <summary>The bucket of a tiered topic loses objects, and copies of the cluster start beside it.</summary>
    public bool LosesObjects { get; init; }

    // An unverified replica may be the harmed one.
    private bool IsHarmed =>
        _cluster.Nodes.Any(node => node.IsHarmed) || _cluster.Quorum.Topic!.Partitions.Any(p => !p.Unverified.IsEmpty);

    public void Go()
    {
        Run();
        _cluster.Processes.ForEach(process => process.Logs.GiveBackMemory());
    }

    private void Run()
    {
        (World.SlowShare, World.LostShare) = (World.Any(0, 0.0005, 0.003), World.Any(0, 0.0003, 0.002));
        (_cluster.Quorum.NeedsMajority, _cluster.ReadBytes) = (World.Chance(0.5), World.Any(600, int.MaxValue));
        _cluster.DownMs = () => World.Random.Next(World.Any(50, 800, 3000));
        if (_cluster.Settings.Mirrors)
        {
            Mirror();
            return;
        }

        foreach (var ledger in _cluster.Ledgers)
        {
            _cluster.Producers.Add(new Producer(_cluster, ledger, id: 10 + ledger.Partition, acks: -1));
        }

        _cluster.Producers.Add(new Producer(_cluster, _cluster.Ledgers[0], id: 20, acks: 1));
        var longestCalmMs = World.Any(600, 1200, 2500);
        Repeat(longestCalmMs, Strike);
        Repeat(3000, TakeSnapshot);
        Repeat(200, () => AtAnyNode((process, ledger) => process.After(0, () => Readers.Read(process, ledger))));
        var isCompacted = _cluster.Settings.Compaction is not null;
        var tiered = _cluster.Tiers is null ? null : new TieredRun(_cluster);
        tiered?.Begin(Repeat);
        var losing = LosesObjects ? new LosingRun(_cluster) : null;
        losing?.Begin(Repeat);
        Repeat(
            isCompacted || tiered is not null ? World.Any(3000, 100_000, 100_000) : World.Any(500, 1500, 100_000),
            () => AtAnyNode(Delete)
        );
        if (_cluster.Settings.Keys > 0)
        {
            AddTransactions();
        }

        if (_leastReplicas is { } least)
        {
            _cluster.Throttle(World.Any("leader", "follower"), World.Any(20_000, 1_000_000));
            Repeat(World.Any(400, 1500, 4000), () => Move(least));
        }

        // A producer that begins in the midst of it is unknown to all replicas.
        World.After(World.Random.Next(FaultyMs - 1000), () =>
            _cluster.Producers.Add(new Producer(_cluster, World.Any(_cluster.Ledgers), id: 30, acks: -1))
        );
        World.Run(FaultyMs);
        _hasEnded = true;
        if (Restores)
        {
            new RestoredRun(_cluster).Go(tiered!, static heir => new RandomRun(heir).Disturb());
            return;
        }

        _cluster.Recover();
        if (tiered is not null)
        {
            losing?.Finish();
            tiered.Finish();
            _cluster.Recover();
            tiered.Delete();
        }
        else if (_cluster.Settings is { StepsAside: true, Fault: PlantedFault.None })
        {
            FailAlone();
        }
    }

    private void Disturb()
    {
        (World.SlowShare, World.LostShare) = (World.Any(0, 0.003), World.Any(0, 0.002));
        _cluster.DownMs = () => World.Random.Next(World.Any(50, 800, 3000));
        Repeat(World.Any(150, 1200), Strike);
        World.Run(World.Any(500, 3000));
        _hasEnded = true;
    }

    private void Mirror()
    {
        var run = new MirroredRun(_cluster);
        var tiered = _cluster.Tiers is null ? null : new TieredRun(_cluster);
        run.Begin(Repeat, FaultyMs);
        tiered?.Begin(Repeat);
        Repeat(World.Any(600, 1200, 2500), Strike);
        Repeat(3000, TakeSnapshot);
        Repeat(200, () => AtAnyNode((process, ledger) => process.After(0, () => Readers.Read(process, ledger))));
        if (_leastReplicas is { } least)
        {
            Repeat(World.Any(400, 1500, 4000), () => Move(least));
        }

        World.Run(FaultyMs);
        _hasEnded = true;
        run.Finish();
        tiered?.Finish();
    }

    private ClusterSettings Compacted(ClusterSettings settings) =>
        settings with
        {
            Compaction = new CompactionConfig
            {
                MinDirtyRatio = World.Any(0, 0, 0.4),
                MaxLagMs = World.Any(700, long.MaxValue),
                DeleteRetentionMs = World.Any(0, 200, 1000),
            },
            Keys = World.Any(4, 15, 60),
            Cleaner = new CleanerOptions { KeyMapBytes = World.Any(500, 1 << 20, 1 << 20) },
            // A cleaned segment is as old as the records that it has left, so the ledger cannot say what retention may take.
            RetentionShare = 0,
        };

    private void AddTransactions()
    {
        foreach (var id in (int[])[40, 41])
        {
            var ledger = World.Any(_cluster.Ledgers);
            _cluster.TransactionalProducers.Add(new TransactionalProducer(_cluster, ledger, id, World.Chance(0.6)));
        }

        Repeat(500, () => AtAnyNode((process, ledger) => process.After(0, () => TableCheck.Run(process, ledger))));
        Repeat(20, () => InterruptCopy(isAimed: false));
        Repeat(4, () => InterruptCopy(isAimed: true));
        _cluster.ReadBytes = World.Any(_cluster.ReadBytes, 150);
    }

    // Chance alone would seldom have a replica get the records of a transaction from one leader, and go on with another.
    // An aimed interruption waits for a transaction whose marker another replica may have removed.
    private void InterruptCopy(bool isAimed)
    {
        var ledger = World.Any(_cluster.Ledgers);
        var state = _cluster.Quorum.Topic!.Partitions[ledger.Partition];
        var isInTransaction = state.Incomplete.Any(id =>
            _cluster.Nodes[id - 1].Process is { IsAlive: true } process
            && process.Local.Open[ledger.Partition]?.View is { } view
            && view.LastStableOffset < view.HighWatermark
            && (!isAimed || _cluster.Processes.Exists(p => RemovedBelow(p) > view.EndOffset))
        );
        var strikes = isInTransaction && (isAimed || World.Chance(0.1));
        if (strikes && state.HasLeader && _cluster.LeaderOf(ledger).IsRunning)
        {
            World.Count(Happening.InterruptedCopy);
            _cluster.LeaderOf(ledger).Kill();
        }

        Offset? RemovedBelow(BrokerProcess process) => process.Local.Open[ledger.Partition]?.Log.MarkersRemovedBelow;
    }

    private void FailAlone()
    {
        _cluster.SetMinInSync(ConfigResource.Topic(SimulatedCluster.TopicName), 2);
        _cluster.Throttle("leader", 1_000_000);
        _cluster.Throttle("follower", 1_000_000);
        foreach (var ledger in _cluster.Ledgers)
        {
            if (_cluster.Quorum.Topic!.Partitions[ledger.Partition].Replicas.Length < 3)
            {
                _cluster.Move(ledger.Partition, 1, 2, 3);
            }
        }

        // The last of the earlier faults end by themselves.
        World.Run(2500);
        _cluster.Recover();
        var node = World.Any(
            _cluster.Quorum.Leader ?? _cluster.Nodes[0],
            _cluster.LeaderOf(_cluster.Ledgers[0]),
            World.Any(_cluster.Nodes)
        );
        var other = World.Any(Array.FindAll(_cluster.Nodes, each => each != node));
        new ProgressCheck(_cluster).Run(World.Any(Enum.GetValues<SingleFault>()), node, other);
        _cluster.Recover();
    }

    private void Repeat(int longestPauseMs, Action step) => World.After(World.Random.Next(longestPauseMs), () =>
        {
            if (!_hasEnded)
            {
                step();
                Repeat(longestPauseMs, step);
            }
        });

    private void AtAnyNode(Action<BrokerProcess, Ledger> ask)
    {
        if (World.Any(_cluster.Nodes).Process is { Serves: true } process)
        {
            ask(process, World.Any(_cluster.Ledgers));
        }
    }

    private void Delete(BrokerProcess process, Ledger ledger)
    {
        var before = Math.Max(0, ledger.KeptFrom(out _).Value - World.Any(0, 1, 2, 10));
        process.Start(Readers.Delete(process, ledger, new Offset(before)));
    }

    // A cancellation may leave one replica in sync, and the cluster may not know yet that it has lost records.
    private void Move(int leastReplicas)
    {
        if (!IsHarmed)
        {
            int[] ids = [.. _cluster.Nodes.Select(node => node.Id)];
            World.Random.Shuffle(ids);
            var count = World.Chance(0.2) ? 0 : World.Random.Next(leastReplicas, 4);
            _cluster.Move(World.Any(_cluster.Ledgers).Partition, [.. ids.Take(count)]);
        }
    }

    private void Strike()
    {
        var leader = World.Any(_cluster.Quorum.Topic!.Partitions).Leader;
        var node = leader > 0 && World.Chance(0.4) ? _cluster.Nodes[leader - 1] : World.Any(_cluster.Nodes);
        var (process, lastsMs) = (node.Process, World.Random.Next(100, 4000));
        switch (World.Random.Next(130))
        {
            case < 10:
                node.Kill();
                break;
            case < 20:
                node.LosePower();
                break;
            case < 24:
                Array.ForEach(_cluster.Nodes, each => each.LosePower());
                break;
            case < 34:
                node.CrashAfter(World.Random.Next(World.Any(10, 100)), losesPower: World.Chance(0.6));
                break;
            case < 42:
                World.Tell($"Node {node.Id} pauses for {lastsMs} ms.");
                process.Pause();
                World.After(lastsMs, process.Resume);
                break;
            case < 62:
                Cut(node, lastsMs);
                break;
            case < 69:
                Fill(node, lastsMs);
                break;
            case < 85:
                Harm(node, lastsMs);
                break;
            case < 90:
                process.Stop();
                node.CopiesFolderAtExit = World.Chance(0.7);
                break;
            case < 94:
                _cluster.Quorum.Depose();
                break;
            case < 100:
                ChangeMinInSync();
                break;
            case < 106:
                World.Tell($"The disk of node {node.Id} hangs for {lastsMs} ms.");
                node.DiskHangs = true;
                World.After(lastsMs, () => node.DiskHangs = false);
                break;
            case < 110:
                World.Tell($"The disk of node {node.Id} is slow for {lastsMs} ms.");
                node.ExtraFlushMs = World.Any(300, 800, 3000);
                World.After(lastsMs, () => node.ExtraFlushMs = 0);
                break;
            case < 117:
                Block(node, lastsMs);
                break;
            case < 120:
                World.Tell($"The clock of node {node.Id} jumps for {lastsMs} ms.");
                node.ClockOffsetMs = World.Any(-1, 1) * Node.ClockJumpMs;
                World.After(lastsMs, () => node.ClockOffsetMs = 0);
                break;
            default:
                Harm(node, lastsMs);
                break;
        }
    }

    private void Cut(Node node, int lastsMs)
    {
        var others = _cluster.Nodes.Where(other => other != node).Select(other => other.Id).ToArray();
        int[] peers = World.Any<int[]>(others, [World.Any(others)], [.. others, Network.Clients], [Network.Clients]);
        var (outward, inward) = World.Any((true, true), (true, true), (true, false), (false, true));
        var traffic = World.Chance(0.3) ? Traffic.Fetch | Traffic.FetchAnswer : Traffic.All;
        var links = peers.Where(_ => outward).Select(peer => (From: node.Id, To: peer)).ToList();
        links.AddRange(peers.Where(_ => inward).Select(peer => (peer, node.Id)));
        World.Tell($"{traffic} is cut for {lastsMs} ms: {string.Join(' ', links)}.");
        links.ForEach(link => _cluster.Network.Cut(link.From, link.To, traffic));
        World.After(lastsMs, () => links.ForEach(link => _cluster.Network.Mend(link.From, link.To, traffic)));
    }

    private void Block(Node node, int lastsMs)
    {
        var others = _cluster.Nodes.Where(other => other != node).Select(other => other.Id).ToArray();
        var isInbound = World.Chance(0.5);
        var links = World
            .Any<int[]>(others, [World.Any(others)])
            .Select(peer => isInbound ? (Caller: peer, Called: node.Id) : (Caller: node.Id, Called: peer))
            .ToList();
        World.Tell($"Calls are blocked for {lastsMs} ms: {string.Join(' ', links)}.");
        links.ForEach(link => _cluster.Network.Block(link.Caller, link.Called));
        World.After(lastsMs, () => links.ForEach(link => _cluster.Network.Unblock(link.Caller, link.Called)));
    }

    private void TakeSnapshot()
    {
        if (World.Any(_cluster.Nodes) is { Process: { IsAlive: true, IsReady: true }, HasSnapshot: false } node)
        {
            node.TakeSnapshot();
        }
    }

    // The disk is down to its reserve, or another program takes that too.
    private void Fill(Node node, int lastsMs)
    {
        var disk = node.Disk;
        var freeBytes = World.Chance(0.6) ? Node.ReserveBytes * 3 / 4 : World.Random.Next(20_000);
        World.Tell($"Node {node.Id} has {freeBytes} bytes free for {lastsMs} ms.");
        disk.Capacity = disk.UsedBytes + freeBytes;
        World.After(lastsMs, () => disk.Capacity = long.MaxValue);
    }

    // The promise holds while another replica that may be elected keeps its folder. With min.insync.replicas=1 the ISR
    // may shrink to the harmed one before the cluster knows.
    private void Harm(Node node, int lastsMs)
    {
        var hasOthers = _cluster.Quorum.Topic!.Partitions.All(p => p.Isr.Union(p.Eligible).Any(id => id != node.Id));
        if (!hasOthers || _minInSync < 2 || _leastReplicas == 1 || IsHarmed)
        {
            return;
        }

        var (kind, partition, process) = (World.Random.Next(100), World.Any(_cluster.Ledgers).Partition, node.Process);
        // A process that has yet to register would take the id back, and the next start would lose a second folder.
        if (kind < 10 && process.IsReady)
        {
            process.Pause();
            World.After(lastsMs, process.Resume);
            node.Replace();
            return;
        }

        process.Exit("goes down", losesPower: World.Chance(0.5));
        node.Disk.LosePowerAfter(-1);
        if (World.Chance(0.4))
        {
            Array.ForEach(_cluster.Nodes, each => each.LosePower());
        }

        var segments = node.FilesOf(partition, ".log");
        if (node.HasSnapshot && World.Chance(0.5))
        {
            node.RestoreSnapshot();
        }
        else if (World.Chance(0.3))
        {
            node.FlipBitInLastJournalWrite();
        }
        else if (kind < 35 || segments.Length == 0)
        {
            node.Wipe();
        }
        else if (kind < 50)
        {
            node.RemoveLog(partition);
        }
        else if (kind < 75)
        {
            node.FlipBit(World.Any([.. segments, .. node.FilesOf(partition, ".places")]));
        }
        else
        {
            node.Shorten(World.Any(segments), bytes => World.Random.Next(bytes.Length));
        }
    }

    private void ChangeMinInSync()
    {
        var replicas = _minInSync == 2 ? World.Any(1, 3) : World.Any(1, 2, 2, 3);
        if (replicas > 1 || !IsHarmed)
        {
            _cluster.SetMinInSync(_configured, _minInSync = replicas);
        }
    }
}
