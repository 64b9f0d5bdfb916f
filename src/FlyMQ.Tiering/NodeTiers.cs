using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering;

/// <summary>
/// A node's replicas of tiered partitions, and what they share. The one thread that has the partitions follow the image
/// calls <see cref="Configure"/> and <see cref="Forget"/>. Any thread may call the rest.
/// </summary>
public sealed class NodeTiers(TierParts parts)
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
        parts.Image().Tiers is { Stranger: not null, Catalog: null }
            ? "This cluster is a copy, or has no catalog of its own, and the bucket is another's with this id."
        : parts.Image().Tiers?.Stranger is not null
            ? "Another cluster with this id has written a catalog to the bucket."
        : MayBeCopy
            ? "This node's data folder has moved. It waits a few minutes for a sign that its original still runs."
        : parts.Store is null && Logs().Length > 0 ? "This node has tiered partitions, and its settings name no bucket."
        : null;

    /// <summary>Says how many records wait for an operator in the partitions that this node leads; null if none do.</summary>
    public string? HoldWarning { get; set; }

    /// <summary>The node's folder has moved, and no controller of this cluster has earned the bucket since.</summary>
    public bool MayBeCopy =>
        parts.MovedAt is { } movedAt
        && parts.Image().Tiers is { } known
        && Math.Max(known.Catalog?.Version ?? 0, known.Fence) <= movedAt;

    /// <summary>The bucket is this cluster's, as far as the image tells.</summary>
    public bool MayWrite => parts.Image().Tiers is { Catalog: not null, Stranger: null } && !MayBeCopy;

    /// <summary>This process has seen the cluster's catalog in its bucket, so its settings name the right one.</summary>
    public bool HasFoundBucket
    {
        get => _hasFoundBucket;
        set => _hasFoundBucket = value;
    }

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

    /// <summary>Whether the bucket lists the cluster's last catalog now, and no stranger's.</summary>
    /// <exception cref="ObjectStoreException"/>
    public async Task<bool> OwnsBucketAsync()
    {
        var listed = await ListLastCatalogsAsync().ConfigureAwait(false);
        var isOwn = MayWrite && listed.Count > 0 && !listed.Exists(parts.Image().Tiers!.IsStranger);
        _hasFoundBucket |= isOwn;
        return isOwn;
    }

    /// <summary>The catalogs from the announced one's version on.</summary>
    /// <exception cref="ObjectStoreException"/>
    public async Task<List<ObjectId>> ListLastCatalogsAsync()
    {
        List<ObjectId> catalogs = [];
        var keys = Bucket.Keys;
        var after = parts.Image().Tiers!.Catalog is { } known ? $"{keys.Catalogs}{known.Version:D20}" : null;
        ObjectPage page;
        do
        {
            page = await Bucket.ListAsync(keys.Catalogs, after).ConfigureAwait(false);
            catalogs.AddRange(page.Objects.Select(found => keys.CatalogOrNull(found.Key)).OfType<ObjectId>());
            after = page.HasMore ? page.Objects[^1].Key : null;
        } while (page.HasMore);
        return catalogs;
    }

    /// <summary>False also while the cluster's level has no such reports.</summary>
    public async Task<bool> TryReportAsync(params ImmutableArray<TierLoss> losses) =>
        MetadataVersions.Of(parts.Image()) >= MetadataVersions.Backups
        && (await parts.ProposeAsync(new ReportLosses(parts.NewId(), losses)).ConfigureAwait(false)).IsOk;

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
