using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering;

/// <summary>
/// A node's replicas of tiered partitions, and what they share. The one thread that has the partitions follow the image
/// calls <see cref="Configure"/> and <see cref="Forget"/>. Any thread may call the rest.
/// </summary>
internal sealed class NodeTiers(TierParts parts)
{
    private const int Attempts = 6;

    private readonly Lock _gate = new();
    private readonly Dictionary<TopicIdPartition, TieredLog> _logs = [];
    private volatile bool _hasFoundBucket;

    public TierParts Parts => parts;

    public TierCache Cache { get; } = new(parts);

    /// <summary>Only once the cluster has its id.</summary>
    public Bucket Bucket => field ??= new Bucket(parts, new ObjectKeys(parts.Prefix, parts.Image().ClusterId));

    /// <summary>Why this node neither uploads nor deletes tiered records, in a sentence; null if it does.</summary>
    public string? Stoppage =>
        parts.Image().Tiers?.Stranger is not null ? "Another cluster with this id has written a catalog to the bucket."
        : parts.Store is null && Logs().Length > 0 ? "This node has tiered partitions, and its settings name no bucket."
        : null;

    /// <summary>Says how many records wait for an operator in the partitions that this node leads; null if none do.</summary>
    public string? HoldWarning { get; set; }

    /// <summary>The bucket for work in the background. It repeats a call without an answer, and reports each failure.</summary>
    public Bucket BucketFor(TierWork work, Partition? partition = null)
    {
        return new Bucket(parts.Store is null ? null : Patient, Bucket.Keys, parts.Image, parts.Stopping);

        IObjectStore Patient() => new PatientStore(parts.Store(), Attempts, (failure, attempt) =>
            {
                parts.Events.Failed(work, failure, partition);
                return parts.PauseAsync((parts.Options.RetryMs << attempt) / 16);
            });
    }

    /// <summary>Comes before any write. A node whose settings name another bucket would write what no other node finds.</summary>
    /// <exception cref="ObjectStoreException">This node's bucket lacks the announced catalog.</exception>
    public async Task FindBucketAsync()
    {
        if (!_hasFoundBucket)
        {
            await Bucket.FindAsync(parts.Image().Tiers!.Catalog!.Value).ConfigureAwait(false);
            _hasFoundBucket = true;
        }
    }

    public TieredLog[] Logs()
    {
        lock (_gate)
        {
            return [.. _logs.Values];
        }
    }

    public TieredLog? LogOrNull(TopicIdPartition id)
    {
        lock (_gate)
        {
            return _logs.GetValueOrDefault(id);
        }
    }

    /// <summary>Gives a partition its topic's pointer. Called before the partition hears of its role in that image.</summary>
    public void Configure(Partition partition, TopicImage topic, TopicConfig config)
    {
        var known = partition.Remote as TieredLog;
        if (topic.PointerOrNull(partition.Id.Partition) is not { } pointer)
        {
            if (known is not null)
            {
                Forget(partition);
                partition.Remote = null;
            }

            return;
        }

        if (known is null || !pointer.Continues(known.Pointer))
        {
            var log = new TieredLog(partition, this, pointer, config.Tiering!);
            partition.Remote = log;
            lock (_gate)
            {
                _logs[partition.Id] = log;
            }

            if (parts.Store is null && partition.Id.Partition == 0)
            {
                parts.Events.NoBucket(topic.Name);
            }
        }
        else if (!ReferenceEquals(known.Pointer, pointer) || known.Config != config.Tiering)
        {
            known.Update(pointer, config.Tiering!);
            partition.Remote = known;
        }
    }

    /// <summary>The partition closes.</summary>
    public void Forget(Partition partition)
    {
        lock (_gate)
        {
            _logs.Remove(partition.Id);
        }
    }
}
