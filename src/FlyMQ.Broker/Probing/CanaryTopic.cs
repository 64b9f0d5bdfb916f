using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Probing;

/// <summary>
/// The canary's topic: one partition with a log like any other. It belongs to this node and is not in the cluster's metadata, so no client can see or change it. Owned by the canary's loop.
/// </summary>
internal sealed class CanaryTopic(ILogStore logs, int segmentBytes, TimeProvider time, ILogger logger)
{
    // Its records have no part in the disk's reserve, and are refused when those of clients are.
    private readonly LogConfig _config = new() { SegmentBytes = segmentBytes, RetentionBytes = 0 };

    // The id of the next log that is created. An attempt that has failed may have left its folder, which only the same id can take over.
    private Guid _nextId = Guid.NewGuid();

    /// <summary>The only partitions that the canary's requests find.</summary>
    public PartitionSet Partitions { get; } = new();

    /// <summary>Null until it is opened.</summary>
    public Partition? Partition { get; private set; }

    /// <summary>Opens the partition, and creates its log if there is none. A damaged log is replaced, because it says nothing about those of clients.</summary>
    /// <exception cref="IOException">The log cannot be created or read.</exception>
    public async ValueTask<Partition> OpenAsync()
    {
        var log = Partition?.Log ?? logs.Logs.FirstOrDefault(l => l.Topic == TopicNames.Canary);
        if (log is { FenceReason: not null } && logs.Failure is null)
        {
            Close();
            await logs.DeleteAsync([log.Id]).ConfigureAwait(false);
            log = null;
        }

        if (Partition is null)
        {
            // Only its folder may take the reserve. Otherwise a disk with room for produces, but for no new log, would make the broker unready.
            log ??= (await logs.CreateAsync(TopicNames.Canary, [new TopicIdPartition(_nextId, 0)], _config with { MayUseReserve = true }).ConfigureAwait(false))[0];
            // The journal may still have records of this log when its successor is created.
            _nextId = Guid.NewGuid();
            log.Config = _config;
            Partition = new Partition(log, new PartitionRules(), new ProducerOptions(), time, logger);
            Partitions.Add(Partition);
        }

        return Partition.Lead(new LeaderEpoch(0)) ? Partition : throw new IOException("There is no file handle to open the canary's log with.");
    }

    public void Close()
    {
        if (Partition is { } partition)
        {
            Partitions.Remove(partition);
            partition.Close();
            Partition = null;
        }
    }
}
