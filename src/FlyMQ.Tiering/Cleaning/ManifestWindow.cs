using System.Collections.Immutable;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>
/// The part of a manifest that one step of the cleaner may replace: a page, or the ranges after the pages. It takes in
/// the page before it if that has room, so pages that have shrunk are joined. Its methods throw
/// <see cref="ObjectStoreException"/>.
/// </summary>
internal sealed class ManifestWindow
{
    private readonly ImmutableArray<ManifestEntry> _before;
    private readonly ImmutableArray<ManifestEntry> _after;
    private readonly int _rangesOfPage;

    private ManifestWindow(
        Manifest manifest,
        int first,
        int end,
        IEnumerable<ManifestEntry> ranges,
        int rangesOfPage
    ) =>
        (_before, _after, Ranges, _rangesOfPage) = (
            manifest.Entries[..first],
            manifest.Entries[end..],
            [.. ranges],
            rangesOfPage
        );

    public ImmutableArray<ManifestEntry> Ranges { get; }

    /// <param name="entry">One of the manifest's, which reaches beyond the start.</param>
    /// <param name="start">Ranges below it are left out, because they may have been swept.</param>
    public static async Task<ManifestWindow> OpenAsync(
        NodeTiers tiers,
        TopicIdPartition partition,
        Manifest manifest,
        ManifestEntry entry,
        Offset start
    )
    {
        var (entries, size) = (manifest.Entries, tiers.Parts.Options.RangesOfPage);
        var pages = entries.Count(each => each.IsPage);
        var first = Math.Min(entries.IndexOf(entry), pages);
        var ranges = entry.IsPage ? await RangesOfAsync(entry).ConfigureAwait(false) : [];
        var end = first + 1 < pages ? first + 1 : entries.Length;
        ranges = end < entries.Length ? ranges : ranges.AddRange(entries[pages..]);
        if (
            first > 0
            && await RangesOfAsync(entries[first - 1]).ConfigureAwait(false) is var earlier
            && earlier.Length < size
        )
        {
            (first, ranges) = (first - 1, earlier.AddRange(ranges));
        }

        return new ManifestWindow(manifest, first, end, ranges, size);

        async Task<ImmutableArray<ManifestEntry>> RangesOfAsync(ManifestEntry page) =>
            (await tiers.Bucket.GetPageAsync(partition, page).ConfigureAwait(false)).RemoveAll(range =>
                range.End <= start
            );
    }

    /// <returns>The manifest's entries, with other ranges in the window.</returns>
    public async Task<ImmutableArray<ManifestEntry>> ReplaceAsync(
        ImmutableArray<ManifestEntry> ranges,
        ObjectWriter writer
    )
    {
        if (_after.IsEmpty)
        {
            return _before.AddRange(ranges);
        }

        var entries = _before;
        foreach (var page in ranges.Chunk(_rangesOfPage))
        {
            entries = entries.Add(await writer.PutPageAsync([.. page]).ConfigureAwait(false));
        }

        return entries.AddRange(_after);
    }
}
