using FlyMQ.Base.Files;
using FlyMQ.Storage;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Stands for the thread of a process's <c>LogCleaner</c>. Each process has a pace of its own.</summary>
internal sealed class CleanerLoop(BrokerProcess process, LogStore store)
{
    private readonly World _world = process.World;
    private bool _hasLackedRoom;

    public IEnumerable<Wait> Run()
    {
        var longestPauseMs = _world.Any(200, 600, 3000);
        while (store.Failure is null)
        {
            yield return Wait.For(_world.Random.Next(50, longestPauseMs));
            // Only then does the ledger have all that the node has committed.
            if (process.IsReady && store.Failure is null && process.Node is { DiskHangs: false, ExtraFlushMs: 0 })
            {
                Checkpoint();
                yield return Wait.For(_world.Delay(5));
                Clean();
            }
        }
    }

    private void Checkpoint()
    {
        try
        {
            if (_world.Chance(0.6) && store.Logs.Any(log => log.CleanUpTo < log.HighWatermark))
            {
                store.CheckpointOnce();
            }
        }
        catch (StorageShortageException e)
        {
            _world.Tell($"The cleaner of node {process.Machine} gets no checkpoint: {e.Message}");
        }
    }

    private void Clean()
    {
        var before = store
            .Logs.Where(log => log.Cleaning is not null)
            .Select(log => (Log: log, log.Cleaning!.Passes, log.MarkersRemovedBelow))
            .ToList();
        if (store.Failure is null)
        {
            store.CleanOnce();
        }

        foreach (var (log, passes, markersRemovedBelow) in process.Disk.IsOff ? [] : before)
        {
            var ledger = process.Cluster.Ledgers[log.Id.Partition];
            _hasLackedRoom |= process.Disk.WasFull || process.Disk.Capacity != long.MaxValue;
            if (log.Cleaning!.Failure is { } failure && !_hasLackedRoom && log.FenceReason is null)
            {
                ledger.Fail($"The cleaner of node {process.Machine} fails: {failure}");
            }

            if (log.MarkersRemovedBelow > markersRemovedBelow)
            {
                _world.Count(Happening.MarkerGone);
            }

            if (log.Cleaning.Passes > passes)
            {
                _world.Tell(
                    $"Node {process.Machine} cleans partition {ledger.Partition} up to {log.CleanUpTo}, "
                        + $"and its markers up to {log.MarkersRemovedBelow}."
                );
                TableCheck.Run(process, ledger);
                if (process.Local.Open[ledger.Partition]?.Remote is not null)
                {
                    _world.Count(Happening.CleanedWithoutUploads);
                }
            }
        }
    }
}
