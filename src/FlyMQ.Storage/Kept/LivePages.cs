using System.Collections;
using FlyMQ.Files;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Kept;

/// <summary>The pages of some kept files that segments refer to.</summary>
/// <param name="generations">The files, ascending.</param>
internal sealed class LivePages(long[] generations)
{
    private const int EntriesOfRead = 170;

    private readonly BitArray?[] _pages = new BitArray?[generations.Length];
    private readonly int[] _counts = new int[generations.Length];
    private readonly bool[] _isDoubtful = new bool[generations.Length];
    private readonly byte[] _buffer = new byte[EntriesOfRead * PlaceEntry.Size];

    /// <summary>The number of a file's pages that are needed. Null if a damaged or lost entry may refer to any of them.</summary>
    public int? CountOf(int file) => _isDoubtful[file] ? null : _counts[file];

    /// <summary>Adds the entries of a <c>.places</c> file.</summary>
    public void Mark(IFile places)
    {
        if (PlaceEntry.Read(places, 0)?.Place.Generation > generations[^1])
        {
            return;
        }

        // Damage at the end is what a crash has torn. No reader looks at it either.
        long? later = null;
        var isDamaged = false;
        foreach (var read in Backwards(places))
        {
            if (read is not { } entry)
            {
                isDamaged = true;
                continue;
            }

            if (isDamaged && later is not null)
            {
                Doubt(entry.Place.Generation, later.Value);
            }

            if (entry.Place.Generation < generations[0])
            {
                return;
            }

            (later, isDamaged) = (entry.Place.Generation, false);
            Mark(entry);
        }

        if (isDamaged && later is not null)
        {
            Doubt(0, later.Value);
        }
    }

    /// <summary>Protects the files of some generations whole.</summary>
    public void Doubt(long first, long last)
    {
        for (var file = 0; file < generations.Length; file++)
        {
            _isDoubtful[file] |= generations[file] >= first && generations[file] <= last;
        }
    }

    /// <summary>The runs of pages that nothing refers to.</summary>
    /// <param name="file">Its index.</param>
    /// <param name="length">Its length.</param>
    public IEnumerable<(long Position, long Length)> DeadRanges(int file, long length)
    {
        var (pages, dead) = (_pages[file] ?? new BitArray(0), 0L);
        for (var page = 0; page < pages.Length; page++)
        {
            if (pages[page])
            {
                var live = (long)page * ChunkPool.PageSize;
                if (dead < live)
                {
                    yield return (dead, live - dead);
                }

                dead = live + ChunkPool.PageSize;
            }
        }

        if (dead < length)
        {
            yield return (dead, length - dead);
        }
    }

    private IEnumerable<PlaceEntry?> Backwards(IFile places)
    {
        for (var end = places.Length / PlaceEntry.Size; end > 0; end -= EntriesOfRead)
        {
            var first = Math.Max(0, end - EntriesOfRead);
            // A truncation may have shortened the file since.
            var read = places.Read(_buffer.AsSpan(0, (int)(end - first) * PlaceEntry.Size), first * PlaceEntry.Size);
            for (var i = (read / PlaceEntry.Size) - 1; i >= 0; i--)
            {
                yield return PlaceEntry.Decode(_buffer.AsSpan(i * PlaceEntry.Size));
            }
        }
    }

    private void Mark(PlaceEntry entry)
    {
        if (Array.BinarySearch(generations, entry.Place.Generation) is not (>= 0 and var file))
        {
            return;
        }

        var last = (int)(((long)entry.Place.Position + entry.Length - 1) / ChunkPool.PageSize);
        var pages = _pages[file] ??= new BitArray(0);
        pages.Length = Math.Max(pages.Length, last + 1);
        for (var page = entry.Place.Position / ChunkPool.PageSize; page <= last; page++)
        {
            _counts[file] += pages[page] ? 0 : 1;
            pages[page] = true;
        }
    }
}
