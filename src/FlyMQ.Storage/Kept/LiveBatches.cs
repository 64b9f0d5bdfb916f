using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Kept;

/// <summary>The ranges of some kept files that segments refer to.</summary>
/// <param name="generations">The files, ascending.</param>
internal sealed class LiveBatches(long[] generations)
{
    private const int EntriesOfRead = 170;

    private readonly List<(int Position, int Length)>?[] _batches = new List<(int, int)>?[generations.Length];
    private readonly long[] _bytes = new long[generations.Length];
    private readonly bool[] _isDoubtful = new bool[generations.Length];
    private readonly byte[] _buffer = new byte[EntriesOfRead * PlaceEntry.Size];

    /// <summary>The number of entries so far that refer to a missing file between these.</summary>
    public long Missing { get; private set; }

    /// <summary>The bytes of a file that are needed. Null if a damaged or lost entry may refer to any of them.</summary>
    public long? BytesOf(int file) => _isDoubtful[file] ? null : _bytes[file];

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

    /// <summary>The ranges that nothing refers to.</summary>
    /// <param name="file">Its index.</param>
    /// <param name="length">Its length.</param>
    public IEnumerable<(long Position, long Length)> Gaps(int file, long length)
    {
        var dead = 0L;
        foreach (var batch in (_batches[file] ?? []).Order().TakeWhile(batch => batch.Position < length))
        {
            if (dead < batch.Position)
            {
                yield return (dead, batch.Position - dead);
            }

            dead = Math.Max(dead, (long)batch.Position + batch.Length);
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
            Missing += entry.Place.Generation < generations[^1] ? 1 : 0;
            return;
        }

        (_batches[file] ??= []).Add((entry.Place.Position, entry.Length));
        _bytes[file] += entry.Length;
    }
}
