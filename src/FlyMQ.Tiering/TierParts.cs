using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Tiering;

/// <summary>
/// All that tiering needs of its node. The classes of this project start no thread and set no timer. They go on where
/// these parts complete their tasks, so the cluster's simulation runs them as they are.
/// </summary>
public sealed record TierParts
{
    public required int NodeId { get; init; }

    /// <summary>Called at each use of the bucket. Null on a node whose settings name none.</summary>
    public required Func<IObjectStore>? Store { get; init; }

    /// <summary>Stands before all keys. May be empty.</summary>
    public required string Prefix { get; init; }

    public required TieringOptions Options { get; init; }

    public required ProducerOptions Producers { get; init; }

    /// <summary>The limits of the log cleaner as they are now.</summary>
    public Func<CleanerOptions> Cleaner { get; init; } = static () => new CleanerOptions();

    /// <summary>Without it, catalogs lack the values that topics inherit.</summary>
    public ConfigResolver? Configs { get; init; }

    /// <summary>How long ago this node has got a record, in ms, also if that was before its start. 0 if it does not know.</summary>
    public Func<TopicIdPartition, Offset, long> AgeMsOf { get; init; } = static (_, _) => 0;

    public required Func<ClusterImage> Image { get; init; }

    /// <inheritdoc cref="IMetadataQuorum.ProposeAsync"/>
    public required Func<MetadataCommand, Task<CommandResult>> ProposeAsync { get; init; }

    /// <summary>Runs work that reads files.</summary>
    public required Func<Action, Task> OnDiskAsync { get; init; }

    /// <summary>Replaces a partition's log by an empty one, unless that leader epoch is over.</summary>
    public required Action<Partition, LeaderEpoch> Discard { get; init; }

    /// <summary>Waits for so many milliseconds, or until <see cref="Stopping"/> is cancelled.</summary>
    public required Func<int, Task> PauseAsync { get; init; }

    /// <summary>The image version at which the node's folder was first seen at another place than before; else null.</summary>
    public long? MovedAt { get; init; }

    public required TimeProvider Time { get; init; }

    public required Func<Guid> NewId { get; init; }

    public required TieringEvents Events { get; init; }

    /// <summary>Ends the calls of the bucket when the node stops.</summary>
    public CancellationToken Stopping { get; init; }

    public long MonotonicMs() => (long)Time.GetElapsedTime(0).TotalMilliseconds;
}
