using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>The files of a trail in the order of their lines.</summary>
internal static class TrailFiles
{
    /// <summary>The first lines of a file that are searched for one that is intact, to learn where the file belongs.</summary>
    private const int LinesToSearch = 100;

    /// <summary>
    /// Paths of all files that hold lines. Their order comes from the numbers of their lines, not from their names, so that files which logrotate has renamed are in their place. A
    /// file without any intact line comes last.
    /// </summary>
    public static IReadOnlyList<string> InOrder(IFiles files, string folder)
    {
        var names = files.List(folder).Where(f => !f.IsFolder && f.Length > 0 && TrailNames.HoldsLines(f.Name)).Select(f => f.Name).ToHashSet(StringComparer.Ordinal);
        // The broker died after it had compressed an archive, and before it deleted the original.
        names.RemoveWhere(n => names.Contains(n + TrailNames.Compressed));
        return [.. names.Select(n => Path.Combine(folder, n)).Select(p => (Path: p, First: FirstSeqOf(files, p))).OrderBy(f => f.First).ThenBy(f => f.Path, StringComparer.Ordinal).Select(f => f.Path)];
    }

    /// <summary>The last line that can be read; the chain's start when there is none.</summary>
    public static ChainHead LastLine(IFiles files, string folder)
    {
        foreach (var path in InOrder(files, folder).Reverse())
        {
            var head = ChainHead.Start;
            using var lines = TrailLines.Open(files, path);
            while (TryNext(lines))
            {
                if (ChainSeal.TryRead(lines.Line.Span, out var seal))
                {
                    head = seal.Head;
                }
            }

            if (head.Seq > 0)
            {
                return head;
            }
        }

        return ChainHead.Start;
    }

    private static long FirstSeqOf(IFiles files, string path)
    {
        using var lines = TrailLines.Open(files, path);
        for (var i = 0; i < LinesToSearch && TryNext(lines); i++)
        {
            if (ChainSeal.TryRead(lines.Line.Span, out var seal) && seal.IsIntact)
            {
                return seal.Seq - i;
            }
        }

        return long.MaxValue;
    }

    // What the disk cannot read prevents neither a new line nor an order of the files. Whoever reads the lines themselves gets the error.
    public static bool TryNext(TrailLines lines)
    {
        try
        {
            return Next(lines);
        }
        catch (IOException)
        {
            return false;
        }
    }

    // A damaged archive ends where it cannot be read any further.
    public static bool Next(TrailLines lines)
    {
        try
        {
            return lines.MoveNext();
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
