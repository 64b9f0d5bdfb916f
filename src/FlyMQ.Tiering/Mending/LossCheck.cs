using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Mending;

/// <summary>Compares some partitions with the bucket now, and reports what it lacks, so that their leaders mend it. Any node.</summary>
internal sealed class LossCheck(NodeTiers tiers)
{
    private const int LooksAtOnce = 32;
    private const int Attempts = 3;

    private readonly TierParts _parts = tiers.Parts;

    /// <summary>Only the records below a partition's offset here matter.</summary>
    public IReadOnlyDictionary<TopicIdPartition, Offset> Below { get; init; } =
        new Dictionary<TopicIdPartition, Offset>();

    /// <summary>The loss that the quorum knows among the records that matter.</summary>
    public TierLoss? KnownLossOf(TopicIdPartition id) =>
        _parts.Image() is var image
        && image.Tiers?.Losses.GetValueOrDefault(id) is { } loss
        && loss.Matters(image)
        && !(Below.TryGetValue(id, out var below) && below <= loss.Start)
            ? loss
            : null;

    /// <summary>Returns when the quorum knows all losses.</summary>
    /// <exception cref="ObjectStoreException">They are unknown.</exception>
    public async Task RunAsync(IEnumerable<TopicIdPartition> partitions, CancellationToken cancellation)
    {
        // Objects that another bucket lacks are no loss.
        if (!await tiers.OwnsBucketAsync().ConfigureAwait(false))
        {
            throw Refused($"The bucket of node {_parts.NodeId} lacks the cluster's last catalog, or has a stranger's.");
        }

        foreach (var piece in partitions.Where(id => KnownLossOf(id) is null).Chunk(LooksAtOnce))
        {
            cancellation.ThrowIfCancellationRequested();
            var found = await Task.WhenAll(piece.Select(FindAsync)).ConfigureAwait(false);
            if (
                found.OfType<TierLoss>().ToList() is [_, ..] losses
                && !await tiers.TryReportAsync([.. losses]).ConfigureAwait(false)
            )
            {
                throw Refused("The bucket lacks objects, and the metadata quorum does not take the report.");
            }
        }
    }

    private static ObjectStoreException Refused(string message) => new(ObjectFault.Refused, message);

    private async Task<TierLoss?> FindAsync(TopicIdPartition id)
    {
        for (var attempt = 1; _parts.Image().PointerOrNull(id) is { } pointer; attempt++)
        {
            var inventory = await new Inventory(tiers.Bucket, id, pointer)
            {
                UpTo = Below.GetValueOrDefault(id, pointer.End),
            }
                .TakeAsync()
                .ConfigureAwait(false);
            if (inventory.Lost is not [var first, ..])
            {
                return null;
            }

            // A later pointer may have let the sweep take the objects.
            var now = _parts.Image().PointerOrNull(id);
            if (attempt == Attempts || (now?.Revision, now?.Start) == (pointer.Revision, pointer.Start))
            {
                var name = _parts.Image().TopicOrNull(id.TopicId)?.Name ?? KafkaUuid.ToText(id.TopicId);
                _parts.Events.Lacks(name, id.Partition, inventory.Lost.Length, first.Key);
                return inventory.ToLoss(id, LossStage.Found, []);
            }
        }

        return null;
    }
}
