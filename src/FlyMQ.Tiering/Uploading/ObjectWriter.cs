using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// Writes the objects of one <see cref="TierChange"/>. They all have the version of the image at its beginning, so a
/// later fence refuses the change. Its methods throw <see cref="ObjectStoreException"/>.
/// </summary>
internal sealed class ObjectWriter(NodeTiers tiers, Bucket bucket, TopicIdPartition partition)
{
    private const int ChangesOfSweep = 8;

    private readonly long _version = tiers.Parts.Image().Version;
    private readonly long _endMs = tiers.Parts.MonotonicMs() + (tiers.Parts.Options.SweepIntervalMs / ChangesOfSweep);

    /// <summary>The change should take no further range. With a slow bucket, each would else be refused by the next fence.</summary>
    public bool IsLate => tiers.Parts.MonotonicMs() > _endMs;

    public ObjectId NewId() => new(_version, tiers.Parts.NewId());

    public Task PutRangeAsync(RangeObjects range) =>
        Task.WhenAll(
            PutAsync(range.Entry.Base, range.Entry.Id, ObjectKind.Data, range.Data),
            PutAsync(range.Entry.Base, range.Entry.Id, ObjectKind.Index, range.Index)
        );

    public async Task<ManifestEntry> PutPageAsync(ImmutableArray<ManifestEntry> ranges)
    {
        var id = NewId();
        var bytes = ObjectFrame.Encode(ObjectKind.Page, id, ranges, ManifestEntry.WriteAll);
        await PutAsync(ranges[0].Base, id, ObjectKind.Page, bytes).ConfigureAwait(false);
        return ManifestEntry.OfPage(id, ranges, bytes.Length);
    }

    /// <summary>Moves the older ranges into pages if there are many, and then writes the manifest.</summary>
    public async Task<(ObjectId Id, int Bytes)> PutManifestAsync(Manifest manifest)
    {
        var (entries, size) = (manifest.Entries, tiers.Parts.Options.RangesOfPage);
        for (var pages = entries.Count(entry => entry.IsPage); entries.Length - pages > size; pages++)
        {
            var page = await PutPageAsync(entries.Slice(pages, size)).ConfigureAwait(false);
            entries = entries.RemoveRange(pages, size).Insert(pages, page);
        }

        var id = NewId();
        var bytes = ObjectFrame.Encode(ObjectKind.Manifest, id, manifest with { Entries = entries }, Manifest.Write);
        await PutAsync(manifest.End, id, ObjectKind.Manifest, bytes).ConfigureAwait(false);
        return (id, bytes.Length);
    }

    private async Task PutAsync(Offset offset, ObjectId id, ObjectKind kind, ReadOnlyMemory<byte> bytes) =>
        await bucket.PutAsync(bucket.Keys.Of(partition, offset, id, kind), bytes).ConfigureAwait(false);
}
