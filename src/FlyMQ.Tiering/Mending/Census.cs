using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// The sweep's counterpart: finds the objects that the newest catalog needs and the bucket lacks, and reports them to
/// the quorum. It lists the cluster's objects once, and has the keys of one partition in memory.
/// </summary>
/// <param name="catalog">The image in the catalog that has just been announced.</param>
internal sealed class Census(NodeTiers tiers, ClusterImage catalog)
{
    private const int LossesOfCommand = 1000;

    private readonly Bucket _bucket = tiers.BucketFor(TierWork.Check);
    private readonly List<TierLoss> _reports = [];

    private readonly HashSet<TopicIdPartition> _left =
    [
        .. from topic in catalog.TopicsWithTrash
        from pointer in topic.Pointers.Index()
        where pointer.Item.HasRecords
        select new TopicIdPartition(topic.Id, pointer.Index),
    ];

    public async Task RunAsync()
    {
        try
        {
            await CompareListedAsync().ConfigureAwait(false);
            foreach (var partition in _left.ToList())
            {
                await CompareAsync(partition, new PartitionListing()).ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Check, e);
        }

        _reports.AddRange(
            from loss in catalog.Tiers!.Losses.Values
            where !loss.Matters(tiers.Parts.Image())
            orderby loss.Id.TopicId, loss.Id.Partition
            select loss with
            {
                Stage = LossStage.Found,
            }
        );
        await ReportAsync().ConfigureAwait(false);
    }

    private async Task CompareListedAsync()
    {
        var (current, listing) = (default(TopicIdPartition), new PartitionListing());
        for (ObjectPage? page = null; page?.HasMore != false && _left.Count > 0; )
        {
            page = await _bucket.ListAsync(_bucket.Keys.Topics, page?.Objects[^1].Key).ConfigureAwait(false);
            foreach (var stored in page.Objects)
            {
                // A listing has a partition's keys together.
                if (_bucket.Keys.OwnerOrNull(stored.Key) is var (partition, _) && partition != current)
                {
                    await CompareAsync(current, listing).ConfigureAwait(false);
                    (current, listing) = (partition, new PartitionListing());
                }

                listing.Add(_bucket.Keys, stored);
            }
        }

        await CompareAsync(current, listing).ConfigureAwait(false);
    }

    private async Task CompareAsync(TopicIdPartition partition, PartitionListing listing)
    {
        if (!_left.Remove(partition))
        {
            return;
        }

        try
        {
            var pointer = catalog.PointerOrNull(partition)!;
            var isWhole =
                pointer.Sources.IsEmpty
                && !catalog.Tiers!.Losses.ContainsKey(partition)
                && await new Inventory(_bucket, partition, pointer).TakeAsync(listing).ConfigureAwait(false)
                    is { Lost: [] };
            if (!isWhole)
            {
                await CompareAnewAsync(partition).ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Check, e);
            await _bucket.ProbeAsync().ConfigureAwait(false);
        }

        await (_reports.Count < LossesOfCommand ? Task.CompletedTask : ReportAsync()).ConfigureAwait(false);
    }

    // The partition may have been mended since the catalog, or no longer need the objects.
    private async Task CompareAnewAsync(TopicIdPartition partition)
    {
        var known = tiers.Parts.Image().Tiers!.Losses.GetValueOrDefault(partition);
        var isDeleted = tiers.Parts.Image().TopicOrNull(partition.TopicId) is null;
        // A leader looks after a loss that is known.
        if (tiers.Parts.Image().PointerOrNull(partition) is not { } pointer || (known is not null && !isDeleted))
        {
            return;
        }

        var suspects = known?.Suspects ?? [];
        var inventory = await new Inventory(_bucket, partition, pointer) { Suspects = suspects }
            .TakeAsync()
            .ConfigureAwait(false);
        if (inventory.Lost is [var first, ..])
        {
            tiers.Parts.Events.Lacks(NameOf(partition), partition.Partition, inventory.Lost.Length, first.Key);
        }

        if (known is not null || !inventory.Lost.IsEmpty)
        {
            _reports.Add(inventory.ToLoss(partition, LossStage.Found, suspects));
        }
    }

    private string NameOf(TopicIdPartition partition) =>
        (catalog.TopicOrNull(partition.TopicId) ?? catalog.Tiers!.Trash.Find(partition.TopicId)!.Topic).Name;

    // After a failure the next census finds them again.
    private async Task ReportAsync()
    {
        foreach (var some in _reports.Chunk(LossesOfCommand))
        {
            await tiers.TryReportAsync([.. some]).ConfigureAwait(false);
        }

        _reports.Clear();
    }
}
