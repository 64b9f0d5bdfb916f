using FlyMQ.Base.Files;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;
using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Opens a process's log store, and stands for the journal's writer and the settler.</summary>
internal sealed class StoreLoops(BrokerProcess process)
{
    private readonly World _world = process.World;
    private readonly ClusterSettings _settings = process.Cluster.Settings;

    private long? _probeBeganMs;

    public LogStore Store { get; private set; } = null!;

    public bool IsOpen => Store is not null;

    public LogConfig Config =>
        field ??= LogConfig.Default with
        {
            SegmentBytes = _settings.SegmentBytes,
            IndexIntervalBytes = 400,
            RetentionMs = -1,
            Compaction = _settings.Compaction,
        };

    public GenerationFile Generation { get; private set; } = null!;

    public Guid Incarnation { get; private set; }

    /// <summary>The last process has not stopped cleanly.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>The age of the health probe's write.</summary>
    public long ProbeMs => _world.NowMs - (_probeBeganMs ?? _world.NowMs);

    private bool HasUnflushed => Store.Progress is var (appended, flushed, _) && appended > flushed;

    public void Open() => process.Start(OpenAndSettle());

    /// <summary>Waits for the flush of all that is appended now.</summary>
    public Wait Flushed(int limitMs)
    {
        var (appended, _, _) = Store.Progress;
        return Wait.Until(() => Store.Progress is var (_, flushed, _) && flushed >= appended, limitMs);
    }

    public void CloseCleanly()
    {
        Store.CloseCleanlyAsync(CancellationToken.None).Done();
        Store.DisposeAsync().Done();
    }

    /// <summary>A store that is abandoned would keep its native memory, which takes gigabytes in thousands of runs.</summary>
    public void GiveBackMemory() => Store?.GiveBackMemory();

    private IEnumerable<Wait> OpenAndSettle()
    {
        var (disk, clock, log) = (process.Disk, process.Clock, process.Log);
        while (process.Node.DiskHangs)
        {
            yield return Wait.For(100);
        }

        var options = new LogStoreOptions
        {
            DataDir = Node.DataDir,
            Threads = false,
            MinFreeBytes = Node.ReserveBytes,
            ChunkBytes = 8 << 10,
            JournalFileBytes = 64 << 10,
            JournalBytes = 256 << 10,
            FlushedTogether = _world.Any(3, 16),
            NewSecret = disk.NewSecret,
            Cleaner = _settings.Cleaner,
        };
        options = _settings.KeepingSeed is { } seed ? options.Keeping(seed) : options;
        disk.Unflushed = _settings.Fault == PlantedFault.KeepsWithoutFlush ? ".kept" : null;
        var replicas = new ReplicaStore(process.Machine, new StartingQuorum(process), disk, Node.DataDir, clock, log);
        HasCrashed = replicas.MayLackRecords;
        Generation = new GenerationFile(disk, Node.DataDir, process.DirectoryId);
        var counting = replicas.CountStartAsync(Generation, isKnownOld: false, default);
        yield return Wait.Until(() => counting.IsCompleted);
        Incarnation = counting.Done();
        var opening = replicas.OpenAsync(
            topicOf => LogStore.Open(disk, options, _ => Config, clock, log, topicOf: topicOf),
            default
        );
        yield return Wait.Until(() => opening.IsCompleted);
        if (opening.Exception?.InnerException is IOException error && disk.WasFull)
        {
            process.Exit($"cannot start: {error.Message}", losesPower: false);
            yield break;
        }

        Store = opening.Done();
        process.Start(Flush());
        process.Start(Probe());
        if (_settings.Compaction is not null)
        {
            process.Start(new CleanerLoop(process, Store).Run());
        }

        while (Store.Failure is null)
        {
            yield return Wait.For(_world.Random.Next(100, 700));
            Settle();
        }

        Assert.True(disk.WasFull, $"The store of node {process.Machine} has failed by itself: {Store.Failure}");
        _world.Count(Happening.StoreFailure);
        // The health check asks for a restart once the disk has room.
        do
        {
            yield return Wait.For(500);
        } while (disk.Capacity != long.MaxValue);
        process.Exit("is restarted for its failed store", losesPower: false);
    }

    private IEnumerable<Wait> Flush()
    {
        while (Store.Failure is null)
        {
            yield return Wait.Until(() => HasUnflushed);
            yield return Wait.For(
                Store.LacksRoom ? 100 : 1 + _world.Delay(_settings.FlushMs) + process.Node.ExtraFlushMs
            );
            if (process.Node is { HoldsFlushes: false, DiskHangs: false })
            {
                Store.FlushOnce();
            }
        }
    }

    private IEnumerable<Wait> Probe()
    {
        while (_settings.StepsAside)
        {
            _probeBeganMs = _world.NowMs;
            do
            {
                yield return Wait.For(process.Node.DiskHangs ? 100 : process.Node.ExtraFlushMs);
            } while (process.Node.DiskHangs);
            _probeBeganMs = null;
            yield return Wait.For(1000);
        }
    }

    private void Settle()
    {
        // The settler's steps may flush the journal too.
        if (Store.Failure is not null || process.Node.DiskHangs || process.Node.ExtraFlushMs > 0)
        {
            return;
        }

        try
        {
            Store.SettleOnce();
            Store.WatchSpaceOnce();
            Store.CountRecordsOnce();
            Store.PrepareJournalOnce();
            Store.DeleteLeftFoldersOnce();
            Collect();
            if (_world.Chance(_settings.RetentionShare))
            {
                ApplyRetention();
            }
            else if (Store.LacksRoom || _world.Chance(_settings.CheckpointShare))
            {
                Store.CheckpointOnce();
            }
        }
        catch (StorageShortageException e)
        {
            _world.Tell($"The settler of node {process.Machine} tries again: {e.Message}");
        }
    }

    private void Collect()
    {
        var freed = process.Disk.FreedRanges;
        Store.CollectOnce();
        if (process.Disk.FreedRanges > freed && Store.Metrics.KeptBytes > 0)
        {
            _world.Count(Happening.KeptBatchesFreed);
        }
    }

    private void ApplyRetention()
    {
        foreach (var log in Store.Logs)
        {
            var keptSinceMs = process.Cluster.Ledgers[log.Id.Partition].AllowRetention();
            log.Config = Config with { RetentionMs = _world.NowMs - keptSinceMs };
            if (log.ApplyRetention() > 0)
            {
                _world.Count(Happening.Retention);
                _world.Tell(
                    $"Node {process.Machine}: retention starts partition {log.Id.Partition} at {log.StartOffset}."
                );
            }
        }
    }
}
