using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Replication;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Stands for the broker's <c>Generations</c>. No run lasts as long as its interval.</summary>
internal sealed class GenerationLoop(BrokerProcess process)
{
    private bool _isAwaited;

    public void AdvanceSoon() => _isAwaited = true;

    public IEnumerable<Wait> Run()
    {
        var upkeep = new GenerationUpkeep(process.Machine, process.Local.Partitions, Advance, process.World.NewId);
        while (true)
        {
            yield return Wait.Until(() => _isAwaited && !process.Node.DiskHangs);
            _isAwaited = false;
            if (Begin(upkeep) is { } command)
            {
                var hasFailed = false;
                foreach (var wait in process.Propose([command], () => hasFailed = _isAwaited = true))
                {
                    yield return wait;
                }

                if (!hasFailed)
                {
                    upkeep.Confirm();
                }
            }

            yield return Wait.For(process.Cluster.Settings.Controller.HeartbeatIntervalMs);
        }
    }

    private FolderGeneration Advance() =>
        process.Cluster.Settings.Fault == PlantedFault.GenerationStandsStill
            ? process.Logs.Generation.Found
            : process.Logs.Generation.Advance();

    private AdvanceGeneration? Begin(GenerationUpkeep upkeep)
    {
        try
        {
            return upkeep.Begin(process.BrokerEpoch);
        }
        catch (StorageFullException)
        {
            _isAwaited = true;
            return null;
        }
    }
}
