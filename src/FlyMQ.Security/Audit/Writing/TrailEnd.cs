using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>The end of a trail's file, as the last process left it.</summary>
/// <param name="Length">The length up to the end of the last whole line. A kill or a power failure may have torn what follows.</param>
/// <param name="Head">The last line; null when there is none.</param>
/// <param name="LastDay">The UTC date of the last line, as it is written there.</param>
/// <param name="IsSigned">The last line is a checkpoint.</param>
/// <param name="IsUnreadable">The disk cannot read a part of the file's end. The length is then the whole file's, and the last line is known only if it comes after that part.</param>
internal sealed record TrailEnd(long Length, ChainHead? Head, string LastDay = "", bool IsSigned = false, bool IsUnreadable = false)
{
    /// <summary>Bytes at the end of a file that one write may have written: no more than these can be torn.</summary>
    public const int MaxTornBytes = TrailWriter.MaxBatchBytes + (3 * LineWriter.MaxBytes);

    private const int DayPosition = 58, DayLength = 10, TimeLength = 27, PageBytes = 4096;

    /// <summary>The time of the last line.</summary>
    public DateTimeOffset LastTime { get; private init; }

    /// <summary>The time of a line's event; the earliest of all times if the line is damaged.</summary>
    public static DateTimeOffset TimeOf(ReadOnlySpan<byte> line) =>
        line.Length > DayPosition + TimeLength
        && DateTimeOffset.TryParse(System.Text.Encoding.ASCII.GetString(line.Slice(DayPosition, TimeLength)), System.Globalization.CultureInfo.InvariantCulture, out var time)
            ? time
            : DateTimeOffset.MinValue;

    public static TrailEnd Read(IFile file)
    {
        var length = file.Length;
        var start = Math.Max(0, length - MaxTornBytes);
        var bytes = new byte[length - start];
        try
        {
            return Read(bytes.AsSpan(0, file.Read(bytes, start)), length, start);
        }
        catch (IOException)
        {
            return Read(ReadBehindUnreadable(file, bytes, start), length, start) with { Length = length, IsUnreadable = true };
        }
    }

    private static ReadOnlySpan<byte> ReadBehindUnreadable(IFile file, byte[] bytes, long start)
    {
        var end = bytes.Length;
        try
        {
            while (end > 0)
            {
                var page = (int)Math.Max(0, ((start + end - 1) / PageBytes * PageBytes) - start);
                file.Read(bytes.AsSpan(page, end - page), start + page);
                end = page;
            }
        }
        catch (IOException)
        {
            // Found it.
        }

        return bytes.AsSpan(end);
    }

    private static TrailEnd Read(ReadOnlySpan<byte> read, long length, long start)
    {
        // Pages that did not reach the disk are read as zeros, which no line contains. Whole lines after them were not acknowledged.
        var torn = read.IndexOf((byte)0);
        var end = read[..(torn < 0 ? read.Length : torn)].LastIndexOf((byte)'\n') + 1;
        if (end == 0 && start > 0)
        {
            // More is damaged than a write can tear. The trail goes on in another file, and this one stays as it is.
            return new TrailEnd(length, Head: null);
        }

        // A damaged line is for the verification to find. The chain goes on from the last one that has a number.
        for (var rest = read[..end]; rest.Length > 0;)
        {
            var line = rest[..^1];
            var begin = line.LastIndexOf((byte)'\n') + 1;
            line = line[begin..];
            if (ChainSeal.TryRead(line, out var seal))
            {
                var day = line.Length > DayPosition + DayLength ? System.Text.Encoding.ASCII.GetString(line.Slice(DayPosition, DayLength)) : "";
                return new TrailEnd(start + end, seal.Head, day, line.IndexOf("\"type\":\"audit.checkpoint\""u8) is >= 0 and < DayPosition + 40) { LastTime = TimeOf(line) };
            }

            rest = rest[..begin];
        }

        return new TrailEnd(start + end, Head: null);
    }
}
