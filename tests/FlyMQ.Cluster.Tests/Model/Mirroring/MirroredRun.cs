using System.Buffers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Mirroring;

/// <summary>What a seed with a mirrored topic adds to a <see cref="RandomRun"/>: the source's life, and a promotion.</summary>
internal sealed class MirroredRun(SimulatedCluster cluster)
{
    public static readonly Guid MirrorId = new(3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 3);

    private const int SettlesMs = 60_000;

    private readonly World _world = cluster.World;
    private readonly SimulatedSource _source = cluster.Source!;

    // The partitions whose source has deleted records that the ledger lacked.
    private readonly HashSet<int> _outrun = [];

    private MirroredTopic? Mark => cluster.Quorum.Topic!.Mirror;

    /// <param name="repeat">Takes the longest pause, and a step.</param>
    public void Begin(Action<int, Action> repeat, int lastsMs)
    {
        foreach (var log in _source.Logs)
        {
            for (var left = _world.Any(0, 5, 60); left > 0; left--)
            {
                log.Write();
            }

            log.Compact(_world.Any(0, 0.5));
            log.DeleteBelow(_world.Any(log.Start, new Offset(_world.Random.NextInt64(log.End.Value + 1)), log.End));
            var writesAfterMs = _world.Any(0, 0, 3000);
            _world.After(writesAfterMs, () => repeat(_world.Any(40, 200), log.Write));
        }

        Array.ForEach(cluster.Ledgers, ledger => ledger.AllowDeletion(_source.Logs[ledger.Partition].Start));
        repeat(_world.Any(300, 2000), () => AtSource((log, _) => log.Compact(0.3), unlessCut: true));
        repeat(_world.Any(1000, 100_000), () => AtSource(Delete, unlessCut: true));
        repeat(_world.Any(800, 4000), () => AtSource((_, ledger) => _source.ChangeLeader(ledger.Partition)));
        repeat(_world.Any(3000, 100_000), () => _source.DownUntilMs = _world.NowMs + _world.Random.Next(2000));
        repeat(4000, _source.EvictSessions);
        repeat(_world.Any(2000, 100_000), () => Update(isPaused: _world.Chance(0.3), _world.Any(0, 0, 3000)));
        repeat(300, Probe);
        // A proof needs the last batch on both sides, so only logs that keep it are cut.
        if (cluster.Settings is { RetentionShare: 0, Compaction: null, Tiering: null } && _world.Chance(0.4))
        {
            _world.After(_world.Random.Next(lastsMs), () => AtSource(Cut));
        }

        if (_world.Chance(0.5))
        {
            _world.After(_world.Random.Next(lastsMs), Promote);
        }

        if (_world.Chance(0.5))
        {
            cluster.Quorum.Commit(
                new SaveMirroredTopics(_world.NewId(), MirrorId, true, [new(cluster.Quorum.Topic!.Id, [])])
            );
            repeat(_world.Any(500, 5000), Save);
        }
    }

    /// <summary>Ends all faults. The source stands still. All has to be copied, or to have stopped for a reason.</summary>
    public void Finish()
    {
        _source.DownUntilMs = 0;
        Update(isPaused: false, throttle: 0);
        cluster.Mend();
        if (Mark is { IsPromoting: false })
        {
            Await(
                () =>
                {
                    Save();
                    return cluster.Ledgers.All(IsCopiedOrStopped);
                },
                "The copy neither reaches its source nor stops"
            );
            Promote();
        }

        Await(() => Mark is null, "The promotion does not end");
        _world.Run(1000);
        cluster.Recover();
        Array.ForEach(cluster.Ledgers, ledger => ledger.Copies!.EndWithdrawal());
        foreach (var process in cluster.Processes)
        {
            Array.ForEach(cluster.Ledgers, ledger => ledger.Copies!.CheckCommitted(process));
        }
    }

    private void AtSource(Action<SourceLog, Ledger> change, bool unlessCut = false)
    {
        var ledger = _world.Any(cluster.Ledgers);
        if (_source.Logs[ledger.Partition] is var log && !(unlessCut && log.WasCut))
        {
            change(log, ledger);
        }
    }

    private void Delete(SourceLog log, Ledger ledger)
    {
        var below = _world.Chance(0.05) ? log.End : Offset.Min(log.End, ledger.End - _world.Any(0, 1, 5, 20));
        if (below > log.Start && below > ledger.End)
        {
            _outrun.Add(ledger.Partition);
        }

        log.DeleteBelow(below);
        ledger.AllowDeletion(log.Start);
    }

    private void Cut(SourceLog log, Ledger ledger)
    {
        log.Cut(_world.Any(1, 2, 8));
        // The log often grows beyond its former end before anybody looks.
        for (var left = _world.Any(0, 20); left > 0; left--)
        {
            log.Write();
        }
    }

    private void Update(bool isPaused, int throttle)
    {
        var mirror = cluster.Quorum.Image.Mirrors.Values.Single();
        var settings = mirror.Settings with { IsPaused = isPaused, ThrottleBytesPerSecond = throttle };
        cluster.Quorum.Commit(new UpdateMirror(_world.NewId(), MirrorId, mirror.Revision, settings));
    }

    /// <summary>Takes what the leaders have as the savepoint. The source's transactions span no partitions.</summary>
    private void Save()
    {
        var topic = cluster.Quorum.Topic!;
        var moved =
            from ledger in cluster.Ledgers
            from process in cluster.Processes
            where process.Machine == topic.Partitions[ledger.Partition].Leader
            let view = process.Local.Open[ledger.Partition]?.View
            where view is { IsLeader: true }
            select (ledger.Partition, CopiedTransactions.StableIn(view).Value, view.HighWatermark.Value);
        if (Mark is { IsPromoting: false, Savepoint: not null })
        {
            cluster.Quorum.Commit(new SaveMirroredTopics(_world.NewId(), MirrorId, true, [new(topic.Id, [.. moved])]));
        }
    }

    private void Promote()
    {
        Array.ForEach(cluster.Ledgers, ledger => _ = HasStopped(ledger));
        var savepoint = Mark is { IsPromoting: false } mark ? mark.Savepoint : null;
        foreach (var ledger in savepoint is null ? [] : cluster.Ledgers)
        {
            ledger.Copies!.WithdrawnFrom = new Offset(savepoint![ledger.Partition].End);
        }

        cluster.Quorum.Commit(
            new PromoteMirroredTopics(_world.NewId(), MirrorId, [], IsWhole: true)
            {
                Kept = savepoint is null ? null : [],
                SavepointRevision = savepoint?.Revision ?? 0,
            }
        );
        // The producers' records have no keys.
        Array.ForEach(cluster.Settings.Compaction is null ? cluster.Ledgers : [], ProduceWhenPromoted);
    }

    private void ProduceWhenPromoted(Ledger ledger)
    {
        if (Mark?[ledger.Partition].IsPromoted == false)
        {
            _world.After(20, () => ProduceWhenPromoted(ledger));
            return;
        }

        cluster.Producers.Add(new Producer(cluster, ledger, id: 10 + ledger.Partition, acks: -1));
    }

    /// <summary>No node takes a producer's batch before the quorum has the promotion.</summary>
    private void Probe()
    {
        var (process, ledger) = (_world.Any(cluster.Nodes).Process, _world.Any(cluster.Ledgers));
        process.After(0, () =>
        {
            ledger.Copies!.CheckCommitted(process);
            if (Mark?[ledger.Partition].IsPromoted == false && process.Local.Open[ledger.Partition] is { } partition)
            {
                using var builder = new RecordBatchBuilder();
                var batch = builder.Append(World.StartUnixMs + _world.NowMs, [1], [2]).Build();
                Assert.False(partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(1)).IsStored);
            }
        });
    }

    private bool IsCopiedOrStopped(Ledger ledger)
    {
        var (log, leader) = (_source.Logs[ledger.Partition], cluster.Quorum.Topic!.Partitions[ledger.Partition]);
        var view = leader.HasLeader ? cluster.LeaderOf(ledger).Process.Local.Open[ledger.Partition]?.View : null;
        return HasStopped(ledger)
            || (
                ledger.End == log.End
                && (log.Batches.Count == 0 || ledger.Copies!.Last == log.Last)
                && (view?.LogStartOffset >= log.Start || Mark?[ledger.Partition].Warning == MirroredPartition.Unproven)
            );
    }

    private bool HasStopped(Ledger ledger)
    {
        if (cluster.Settings.Compaction is not null && Mark?[ledger.Partition].Warning == MirroredPartition.Unproven)
        {
            ledger.Fail("A compacted copy has gone on without a proof.");
        }

        if (Mark?[ledger.Partition].Stop is not { } stop)
        {
            return false;
        }

        var (isJust, happening) = stop.Kind switch
        {
            MirrorStopKind.LogCut => (_source.Logs[ledger.Partition].WasCut, Happening.StopAtCut),
            MirrorStopKind.RecordsDeleted => (_outrun.Contains(ledger.Partition), Happening.StopAtDeletion),
            _ => (false, default),
        };
        if (!isJust)
        {
            ledger.Fail($"Stopped without a reason: {stop.Text}");
        }

        _world.Count(happening);
        return true;
    }

    private void Await(Func<bool> isDone, string failure)
    {
        for (var endMs = _world.NowMs + SettlesMs; !isDone(); _world.Run(100))
        {
            var ends = cluster.Ledgers.Select(ledger => $"{ledger.End} of {_source.Logs[ledger.Partition].End}");
            var views = cluster.Processes.SelectMany(p => p.Local.Open.Select(each => $"{p.Machine}: {each?.View}"));
            if (_world.NowMs > endMs)
            {
                Assert.Fail($"{failure}: {string.Join(", ", ends)}.\n{string.Join('\n', views)}");
            }
        }
    }
}
