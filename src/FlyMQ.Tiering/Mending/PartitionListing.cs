using System.Globalization;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Mending;

/// <param name="Offset">The base of a range or a page, or the end of a manifest.</param>
/// <param name="IsOfSource">Only the source of a restore has it.</param>
internal readonly record struct ListedObject(ObjectId Id, ObjectKind Kind, Offset Offset, long Bytes, bool IsOfSource);

/// <summary>The objects that a partition's folder and the folders of its sources list.</summary>
internal sealed class PartitionListing
{
    private const int OffsetDigits = 20;

    private readonly Dictionary<(ObjectId, ObjectKind), ListedObject> _objects = [];

    public IEnumerable<ListedObject> Objects => _objects.Values;

    /// <summary>Lists at least the objects whose keys have an offset from one up to another.</summary>
    /// <exception cref="ObjectStoreException"/>
    public static async Task<PartitionListing> OfAsync(
        Bucket bucket,
        TopicIdPartition partition,
        TierPointer pointer,
        Offset from,
        Offset upTo
    )
    {
        var listing = new PartitionListing();
        // The partition's own folder comes last: a source may go once it is copied, and a read tries the copy first.
        foreach (var source in pointer.Sources.Reverse().Append(new(TierSource.Here, partition.TopicId)))
        {
            var keys = source.Root == TierSource.Here ? bucket.Keys : new ObjectKeys(source.Root);
            var folder = keys.FolderOf(new TopicIdPartition(source.TopicId, partition.Partition));
            var (after, last) = ($"{folder}{from.Value:D20}", $"{folder}{upTo.Value:D20}");
            for (var hasMore = true; hasMore; )
            {
                var page = await bucket.ListAsync(folder, after).ConfigureAwait(false);
                foreach (var stored in page.Objects)
                {
                    listing.Add(keys, stored, isOfSource: folder != bucket.Keys.FolderOf(partition));
                    after = stored.Key;
                }

                hasMore = page.HasMore && string.CompareOrdinal(after, last) < 0;
            }
        }

        return listing;
    }

    /// <summary>Leaves out a key that this release would not write.</summary>
    public void Add(ObjectKeys keys, StoredObject stored, bool isOfSource = false)
    {
        var name = stored.Key.AsSpan(stored.Key.LastIndexOf('/') + 1);
        if (
            keys.OwnerOrNull(stored.Key) is var (_, id)
            && name.IndexOf('-') == OffsetDigits
            && long.TryParse(name[..OffsetDigits], NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            && Enum.TryParse<ObjectKind>(name[(name.LastIndexOf('.') + 1)..], ignoreCase: true, out var kind)
        )
        {
            _objects[(id, kind)] = new ListedObject(id, kind, new Offset(offset), stored.Bytes, isOfSource);
        }
    }

    /// <summary>−1 if the object is not there.</summary>
    public long BytesOf(ObjectId id, ObjectKind kind) =>
        _objects.TryGetValue((id, kind), out var found) ? found.Bytes : -1;
}
