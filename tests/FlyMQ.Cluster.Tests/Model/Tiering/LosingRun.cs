using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>
/// Adds a bucket that loses objects to a <see cref="TieredRun"/>, and copies of the cluster beside it. It loses only
/// what can be saved, so every record has to stay. <see cref="TierChecks"/> compares each mended range with the ledger.
/// </summary>
internal sealed class LosingRun(SimulatedCluster cluster)
{
    private const int SettlesMs = 600_000;
    private const int KeptBytes = 1_000_000;

    private readonly World _world = cluster.World;
    private readonly TierChecks _checks = cluster.Tiers!;
    private readonly List<SimulatedCopy> _copies = [];

    private SimulatedBucket Bucket => _checks.Bucket;

    private bool IsWhole => cluster.Ledgers.SelectMany(_checks.KeysOf).All(Bucket.Objects.ContainsKey);

    /// <summary>Manifests, pages and indexes go while nodes and the bucket fail.</summary>
    /// <param name="repeat">Takes the longest pause, and a step.</param>
    public void Begin(Action<int, Action> repeat)
    {
        repeat(_world.Any(500, 2000), LoseList);
        repeat(6000, () => StartCopy(_world.Any(CopyKind.Backup, CopyKind.Recovery)));
    }

    /// <summary>The cluster is whole. Records go that some replica still has, just before local retention wants their files.</summary>
    public void Finish()
    {
        Bucket.Mend();
        _checks.Retention = static (_, config) => config;
        // The operator may be about to switch tiering on again, with other limits.
        _world.Run(2000);
        cluster.SwitchTiering(isOn: true, KeptBytes);
        AwaitMended();
        StartCopy(CopyKind.Snapshot);
        // Local retention has to give up its wishes first. No look protects a file against a loss that follows it.
        _world.Run(8000);
        Produce();
        foreach (var ledger in cluster.Ledgers)
        {
            LoseLocalRanges(ledger);
        }

        cluster.SwitchTiering(isOn: true);
        AwaitMended();
        Await(() => _copies.TrueForAll(copy => copy.HasYielded), "A copy does not find its original");
        _copies.ForEach(copy => copy.Stop());
        Produce();
    }

    private void StartCopy(CopyKind kind)
    {
        // A copy from before the first catalog has nobody to yield to.
        if (cluster.Quorum.Image.Tiers?.Catalog is not null)
        {
            _world.Tell($"A copy starts beside the cluster: {kind}.");
            _copies.Add(new SimulatedCopy(cluster, kind));
        }
    }

    // One at a time, because only the manifest and the index know where a cleaned range ends.
    private void LoseList()
    {
        string[] lists =
        [
            .. _checks.KeysOf(_world.Any(cluster.Ledgers)).Where(key => Path.GetExtension(key) != ".data"),
        ];
        if (lists.Length > 0 && IsWhole)
        {
            Lose(_world.Chance(0.4) ? lists[0] : _world.Any(lists));
        }
    }

    private void LoseLocalRanges(Ledger ledger)
    {
        // The cleaner frees the files of what it has cleaned, and a look at the bucket may just have allowed that.
        if (_checks.Tables is not null || _checks.PointerOf(ledger) is not { HasRecords: true })
        {
            return;
        }

        var starts = cluster.Processes.Select(p => p.Local.Open[ledger.Partition]?.Log.StartOffset ?? ledger.End);
        var (from, id, share) = (starts.Min(), SimulatedCluster.IdOf(ledger.Partition), _world.Any(0.1, 1));
        foreach (var (range, _, _) in _checks.RangesOf(ledger).Where(r => r.Entry.Base >= from && _world.Chance(share)))
        {
            Lose(_checks.Keys.Of(id, range.Base, range.Id, ObjectKind.Data));
        }

        if (_world.Chance(0.3))
        {
            Lose(_checks.KeysOf(ledger)[0]);
        }
    }

    private void Lose(string key)
    {
        _world.Tell($"The bucket loses {key}.");
        Bucket.Lose(key);
    }

    /// <summary>Each partition takes a batch with acks=all, and all replicas get it.</summary>
    private void Produce()
    {
        cluster.Recover();
        foreach (var ledger in cluster.Ledgers)
        {
            var process = cluster.LeaderOf(ledger).Process;
            var batch = ledger.Make(producerId: 1_000_000 + ledger.End.Value, 0, 0, 0, 1, acks: -1);
            var request = new ProduceRequest(ledger, batch, SettlesMs);
            process.Enter(() => request.Handle(process, process.Local.Open[ledger.Partition]!, 1, 0, () => { }));
            Await(() => request.Error is not null, "A write gets no answer");
            Assert.Equal(ErrorCode.None, request.Error);
        }

        cluster.Recover();
    }

    private void AwaitMended() =>
        Await(() => IsWhole && !TierLoss.In(cluster.Quorum.Image).Any(), "The bucket is not mended");

    private void Await(Func<bool> isDone, string finding)
    {
        for (var endMs = _world.NowMs + SettlesMs; !isDone(); _world.Run(50))
        {
            if (_world.NowMs > endMs)
            {
                Assert.Fail($"{finding}: {string.Join(", ", TierLoss.In(cluster.Quorum.Image))}");
            }
        }
    }
}
