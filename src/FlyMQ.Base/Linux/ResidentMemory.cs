#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>The memory of this process, as Linux counts it.</summary>
internal static class ResidentMemory
{
    private const string Path = "/proc/self/statm";

    // It stays open, because clients may take all file handles.
    private static readonly SafeFileHandle? Pages = File.Exists(Path) ? File.OpenHandle(Path) : null;

    /// <summary>False on a system without <c>/proc</c>.</summary>
    public static bool CanMeasure => Pages is not null;

    public static long Bytes
    {
        get
        {
            Span<byte> line = stackalloc byte[256];
            return OwnPages(line[..RandomAccess.Read(Pages!, line, fileOffset: 0)]) * Environment.SystemPageSize;
        }
    }

    /// <summary>The resident pages, less those of files. The system takes the latter back when it needs them.</summary>
    /// <param name="line">The numbers of all pages, of resident ones, of resident ones of files, and more.</param>
    internal static long OwnPages(ReadOnlySpan<byte> line)
    {
        Span<long> numbers = stackalloc long[3];
        for (var i = 0; i < numbers.Length; i++)
        {
            var end = line.IndexOf((byte)' ');
            numbers[i] = long.Parse(line[..end], CultureInfo.InvariantCulture);
            line = line[(end + 1)..];
        }

        return numbers[1] - numbers[2];
    }
}
