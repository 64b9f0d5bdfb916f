using FlyMQ.Base.Clocks;
using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;

namespace FlyMQ.Replication;

/// <summary>Replication on one node: serves followers, fetches from leaders, keeps in-sync sets true, and checks its logs.</summary>
public sealed class Replicas
{
    /// <summary>A start checks this many seconds' worth of its logs before the node serves.</summary>
    private const int SecondsScrubbedAtStart = 4;

    private const int ScrubsPerSecond = 4;

    private static readonly TimeSpan UpkeepInterval = TimeSpan.FromMilliseconds(200);

    // Threads of their own, because clients can keep those that read files for them busy.
    private readonly WorkThreads _threads;
    private readonly IMetadataQuorum _metadata;
    private readonly PartitionSet _partitions;
    private readonly ReplicaFetchers _fetchers;
    private readonly ReplicaUpkeep _upkeep;
    private readonly Generations _generations;
    private readonly TimeProvider _time;
    private readonly ReplicationEvents _events;

    public Replicas(
        INodeNetwork nodes,
        IMetadataQuorum metadata,
        ILogStore logs,
        PartitionSet partitions,
        LocalPartitions local,
        ReplicaUpkeep upkeep,
        Generations generations,
        ControllerOptions options,
        Action<int, bool> fetched,
        TimeProvider time,
        ReplicationEvents events
    )
    {
        (_metadata, _partitions, _upkeep, _time, _events) = (metadata, partitions, upkeep, time, events);
        _generations = generations;
        _threads = new WorkThreads("flymq-replica", (2 * nodes.Peers.Length) + 1);
        _fetchers = new ReplicaFetchers(nodes, metadata, options, fetched, logs, local.Discard, _threads, time, events);
        local.Assigned += _fetchers.OnAssigned;
        nodes.Serve(NodeApi.ReplicaFetch, new ReplicaFetchServer(partitions, metadata, _threads, time).HandleAsync);
    }

    /// <summary>Called once the partitions are open. When it returns, the logs found damaged cannot be elected.</summary>
    public async Task StartAsync(Job job, long brokerEpoch, long scrubBytesPerSecond, CancellationToken cancellation)
    {
        var scrubber = new LogScrubber(scrubBytesPerSecond > 0 ? _partitions.All : []);
        await _threads.EnterAsync();
        scrubber.Scrub(Math.Min(scrubBytesPerSecond, int.MaxValue) * SecondsScrubbedAtStart);
        await Task.Yield();
        while (!await TryUpkeepAsync(brokerEpoch, cancellation).ConfigureAwait(false))
        {
            await Task.Delay(UpkeepInterval, _time, cancellation).ConfigureAwait(false);
        }

        _fetchers.Start(job, brokerEpoch);
        job.Start("upkeep of in-sync replicas", ending => UpkeepAsync(brokerEpoch, ending));
        job.Start("count of generations", ending => _generations.RunAsync(brokerEpoch, _threads, ending));
        job.Start("check of logs", ending => ScrubAsync(scrubber, scrubBytesPerSecond, ending));
    }

    /// <summary>Lets the followers catch up before this node hands over, so that no record of acks=1 is lost.</summary>
    public Task BeginLeavingAsync(int timeoutMs) =>
        Task.WhenAll(_partitions.All.Select(partition => partition.BeginLeaving(timeoutMs)));

    /// <inheritdoc cref="WorkThreads.End"/>
    public void EndThreads() => _threads.End();

    private async Task UpkeepAsync(long brokerEpoch, CancellationToken ending)
    {
        while (true)
        {
            await Task.Delay(_time.UntilNextTick(UpkeepInterval), _time, ending).ConfigureAwait(false);
            await TryUpkeepAsync(brokerEpoch, ending).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryUpkeepAsync(long brokerEpoch, CancellationToken cancellation)
    {
        foreach (var command in _upkeep.Plan(_metadata.Image, brokerEpoch))
        {
            var result = await _metadata.ProposeAsync(command, cancellation).ConfigureAwait(false);
            if (!result.IsOk)
            {
                _events.NotCommitted(result.Message ?? result.Error.ToString());
                return false;
            }

            Log(command, result);
        }

        return true;
    }

    private void Log(MetadataCommand command, CommandResult result)
    {
        if (command is WithdrawReplicas withdrawn)
        {
            _events.Withdrawn(withdrawn.Partitions.Length, withdrawn.Trouble);
        }
        else if (command is ReportLogs reported)
        {
            _events.ReportedLogs(reported.Logs.Length);
        }
        else if (command is ReplaceLeaders replaced)
        {
            _events.HandedOverUnserved(replaced.Partitions.Length);
        }
        else if (command is AlterPartition altered)
        {
            var made = altered.Changes.Zip(result.Items).Where(c => c.Second.Error == ErrorCode.None).ToList();
            if (made is [var (change, item), ..])
            {
                _events.IsrChanged(made.Count, item.Name, change.Partition, string.Join(',', change.NewIsr.Order()));
            }
        }
    }

    private async Task ScrubAsync(LogScrubber scrubber, long bytesPerSecond, CancellationToken ending)
    {
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(1.0 / ScrubsPerSecond), _time, ending).ConfigureAwait(false);
            await _threads.EnterAsync();
        } while (scrubber.Scrub(Math.Max(1, bytesPerSecond / ScrubsPerSecond)));
        _events.Scrubbed();
    }
}
