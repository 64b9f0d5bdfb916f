using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;

namespace FlyMQ.Replication;

/// <summary>
/// Begins new generations of a running node's folder, and tells its partitions what the quorum has confirmed with them.
/// One loop owns it, and proposes the commands.
/// </summary>
/// <param name="advance">Stores the next generation durably, and returns it.</param>
public sealed class GenerationUpkeep(
    int nodeId,
    PartitionSet partitions,
    Func<FolderGeneration> advance,
    Func<Guid> newId
)
{
    private List<(Partition Partition, ConfirmedLog Log)> _pending = [];

    /// <summary>Writes a file.</summary>
    /// <exception cref="IOException"/>
    public AdvanceGeneration Begin(long brokerEpoch)
    {
        // Before the file is written, so that every copy with the new generation has all this.
        _pending = [];
        foreach (var partition in partitions.Each())
        {
            if (ConfirmedLog.NextOf(partition) is { } log)
            {
                _pending.Add((partition, log));
            }
        }

        return new AdvanceGeneration(newId(), nodeId, brokerEpoch, advance());
    }

    /// <summary>The last command of <see cref="Begin"/> is committed.</summary>
    public void Confirm()
    {
        foreach (var (partition, log) in _pending)
        {
            partition.Confirm(log);
        }

        _pending = [];
    }
}
