using System.Collections;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Kept;

/// <summary>
/// Clears what lies between the batches of a kept file, to the byte: deleted batches, and small ones that were copied to
/// their segments and may be deleted there. The small ones are looked for once. An odd length of the file says that this is done.
/// </summary>
internal static class KeptGaps
{
    private const int Page = ChunkPool.PageSize;

    /// <param name="gaps">The ranges that no segment refers to.</param>
    /// <param name="copiedPages">The pages with records that are not kept. Null if an earlier process wrote the file.</param>
    /// <param name="hasChanged">The file is known to have new gaps.</param>
    /// <returns>False if something is left for a later call.</returns>
    public static bool TryClear(
        IFile file,
        List<(long Position, long Length)> gaps,
        BitArray? copiedPages,
        bool hasChanged
    )
    {
        var (length, isDone) = (file.Length, true);
        var isNew = length % 2 == 0;
        if (isNew && SharedPagesOf(gaps).Where(MayHaveRecords).ToList() is [_, ..] parts)
        {
            isDone = file.TryFreeRanges(parts);
            file.Flush();
        }

        isDone &= file.TryFreeRanges(gaps.Where(gap => PageAbove(gap.Position) + Page <= gap.Position + gap.Length));
        if (isNew || hasChanged)
        {
            file.Flush();
        }

        if (isNew && isDone)
        {
            file.Truncate(length + 1);
        }

        return isDone;

        // Most parts hold only the padding of a flush and the header of the next batch, and a write for each would be costly.
        bool MayHaveRecords((long Position, long Length) part)
        {
            if (copiedPages is not null)
            {
                return IsCopied(part.Position) || IsCopied(part.Position + part.Length - 1);
            }

            Span<byte> bytes = stackalloc byte[(int)part.Length];
            return bytes[..file.Read(bytes, part.Position)].ContainsAnyExcept((byte)0);
        }

        bool IsCopied(long position) => position / Page < copiedPages.Length && copiedPages[(int)(position / Page)];
    }

    // The parts of gaps that share a page with a batch. A gap begins with a record's header, and ends with the next one's.
    private static IEnumerable<(long Position, long Length)> SharedPagesOf(List<(long Position, long Length)> gaps) =>
        from gap in gaps
        where gap.Length > 2 * JournalRecord.HeaderSize
        let end = gap.Position + gap.Length
        let first = Math.Min(PageAbove(gap.Position), end - JournalRecord.HeaderSize)
        let last = Math.Max(first, end & -Page)
        from part in new[] { (gap.Position, first - gap.Position), (last, end - JournalRecord.HeaderSize - last) }
        where part.Item2 > 0
        select part;

    private static long PageAbove(long position) => (position + Page - 1) & -Page;
}
