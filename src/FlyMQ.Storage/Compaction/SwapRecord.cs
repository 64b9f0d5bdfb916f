using System.Buffers.Binary;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The content of a <see cref="SwapFile"/>: lists of 64-bit numbers, little-endian, each between its count and its
/// checksum. The first commits the swap. The second has the segments' lengths, and earlier releases pass over it.
/// A third follows if a segment has kept batches, with a <see cref="KeptSummary"/> for each.
/// </summary>
/// <param name="Progress">The cleaner's state after the swap.</param>
/// <param name="Base">The base offset of the new segment.</param>
/// <param name="End">The base offset of the next. The old segments between the two are deleted.</param>
/// <param name="NotesBelow">The notes replace the checkpoint's below this offset, which may be several swaps old.</param>
internal sealed record SwapRecord(
    CleanerProgress Progress,
    Offset Base,
    Offset End,
    Offset NotesBelow,
    IReadOnlyList<SegmentNote> Notes
)
{
    private const int HeadNumbers = CleanerProgress.Numbers + 3;
    private const int NoteNumbers = 4;

    /// <summary>The bytes of a record with so many notes.</summary>
    public static int SizeWith(int notes) =>
        SizeOf(HeadNumbers + (notes * NoteNumbers)) + SizeOf(notes) + SizeOf(notes * KeptSummary.Numbers);

    /// <returns>Null unless the first list was written whole.</returns>
    public static SwapRecord? Decode(ReadOnlySpan<byte> bytes)
    {
        if (DecodeList(bytes) is not { Length: >= HeadNumbers } numbers)
        {
            return null;
        }

        bytes = bytes[SizeOf(numbers.Length)..];
        var lengths = DecodeList(bytes) ?? [];
        var kept = (lengths.Length > 0 ? DecodeList(bytes[SizeOf(lengths.Length)..]) : null) ?? [];
        var offsets = numbers.AsSpan(CleanerProgress.Numbers);
        var notes = numbers[HeadNumbers..]
            .Chunk(NoteNumbers)
            .Select(
                (n, i) =>
                    new SegmentNote(
                        new(n[0]),
                        n[1],
                        n[2],
                        n[3],
                        i < lengths.Length ? lengths[i] : -1,
                        KeptSummary.From(kept.AsSpan(Math.Min(kept.Length, i * KeptSummary.Numbers)))
                    )
            );
        return new SwapRecord(
            CleanerProgress.From(numbers.AsSpan(..CleanerProgress.Numbers)),
            new(offsets[0]),
            new(offsets[1]),
            new(offsets[2]),
            [.. notes]
        );
    }

    public byte[] Encode()
    {
        long[] numbers =
        [
            .. Progress.ToNumbers()[..CleanerProgress.Numbers],
            Base.Value,
            End.Value,
            NotesBelow.Value,
            .. Notes.SelectMany(n => (long[])[n.Base.Value, n.Records, n.UntimedAppendMs, n.MaxTimestampMs]),
        ];
        var kept = Notes.Any(n => n.Kept is not null)
            ? EncodeList([.. Notes.SelectMany(n => KeptSummary.ToNumbers(n.Kept))])
            : [];
        return [.. EncodeList(numbers), .. EncodeList([.. Notes.Select(n => n.Bytes)]), .. kept];
    }

    /// <summary>The log's line in an older checkpoint, as it would be after this swap.</summary>
    public LogCheckpoint Over(LogCheckpoint line) =>
        line with
        {
            Notes = [.. Notes, .. line.Notes.Where(note => note.Base >= NotesBelow)],
            Cleaner = Progress,
        };

    private static int SizeOf(int numbers) => (numbers + 2) * sizeof(long);

    private static long[]? DecodeList(ReadOnlySpan<byte> bytes)
    {
        // The count includes the checksum.
        if (
            !BinaryPrimitives.TryReadInt64LittleEndian(bytes, out var count)
            || count <= 0
            || count >= bytes.Length / sizeof(long)
        )
        {
            return null;
        }

        bytes = bytes.Slice(sizeof(long), (int)count * sizeof(long));
        var numbers = new long[count];
        for (var i = 0; i < numbers.Length; i++)
        {
            numbers[i] = BinaryPrimitives.ReadInt64LittleEndian(bytes[(i * sizeof(long))..]);
        }

        return numbers[^1] == Crc32C.Compute(bytes[..^sizeof(long)]) ? numbers[..^1] : null;
    }

    private static byte[] EncodeList(long[] numbers)
    {
        var bytes = new byte[SizeOf(numbers.Length)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, numbers.Length + 1);
        for (var i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan((i + 1) * sizeof(long)), numbers[i]);
        }

        BinaryPrimitives.WriteInt64LittleEndian(
            bytes.AsSpan(^sizeof(long)),
            Crc32C.Compute(bytes.AsSpan(sizeof(long)..^sizeof(long)))
        );
        return bytes;
    }
}
