using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Transactions;

/// <summary>
/// The first entries of a file of aborted transactions, in the order of their markers. An entry is big-endian: producer
/// id, first offset, marker, last stable offset, and the CRC-32C of these. Immutable, so any thread may search it.
/// </summary>
/// <param name="First">The marker of the first entry. It names the file.</param>
/// <param name="Last">The marker of the last entry. Bytes behind that entry mean nothing.</param>
public sealed record AbortIndex(AbortIndexes Folder, Offset First, Offset Last, long Count)
{
    public const int EntrySize = 36;

    /// <summary>Stands in the place of the sequence in an entry of a producer snapshot that names such a file.</summary>
    public const int SnapshotEntry = -5;

    private const int ChecksumAt = 32;
    private const int EntriesOfRead = 112;

    public static byte[] Encode(ReadOnlySpan<AbortedTransaction> transactions)
    {
        var bytes = new byte[transactions.Length * EntrySize];
        var entry = bytes.AsSpan();
        foreach (var aborted in transactions)
        {
            BinaryPrimitives.WriteInt64BigEndian(entry, aborted.ProducerId);
            BinaryPrimitives.WriteInt64BigEndian(entry[8..], aborted.FirstOffset.Value);
            BinaryPrimitives.WriteInt64BigEndian(entry[16..], aborted.LastOffset.Value);
            BinaryPrimitives.WriteInt64BigEndian(entry[24..], aborted.LastStableOffset.Value);
            BinaryPrimitives.WriteUInt32BigEndian(entry[ChecksumAt..], Crc32C.Compute(entry[..ChecksumAt]));
            entry = entry[EntrySize..];
        }

        return bytes;
    }

    /// <summary>Whether the file is the one that a snapshot has named. Only its two ends are read.</summary>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    public bool IsThere()
    {
        try
        {
            using var file = Folder.OpenToRead(First);
            return EntryAt(file, 0).LastOffset == First && EntryAt(file, Count - 1).LastOffset == Last;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return false;
        }
    }

    /// <summary>Adds those that overlap a range of offsets to a list.</summary>
    /// <returns>False if later transactions may overlap it too.</returns>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    /// <exception cref="IOException">The file is missing or damaged. The next start builds it again.</exception>
    public bool Search(Offset from, Offset upTo, List<AbortedTransaction> found)
    {
        try
        {
            return SearchFile(from, upTo, found);
        }
        catch (IOException e) when (e is not (StorageShortageException or FileNotFoundException))
        {
            // A start looks only at the ends of a file.
            Folder.Delete(First);
            throw;
        }
    }

    /// <summary>Adds a transaction to a list if it begins below an offset.</summary>
    /// <returns>True if every later one begins at that offset or after it.</returns>
    public static bool Collect(in AbortedTransaction aborted, Offset upTo, List<AbortedTransaction> found)
    {
        if (aborted.FirstOffset < upTo)
        {
            found.Add(aborted);
        }

        return aborted.LastStableOffset >= upTo;
    }

    private bool SearchFile(Offset from, Offset upTo, List<AbortedTransaction> found)
    {
        using var file = Folder.OpenToRead(First);
        var (next, high) = (0L, from <= First ? 0 : Count);
        while (high - next > EntriesOfRead / 2)
        {
            var middle = next + ((high - next) / 2);
            (next, high) = EntryAt(file, middle).LastOffset < from ? (middle + 1, high) : (next, middle);
        }

        Span<byte> buffer = stackalloc byte[EntriesOfRead * EntrySize];
        for (; next < Count; next += EntriesOfRead)
        {
            var entries = buffer[..((int)Math.Min(EntriesOfRead, Count - next) * EntrySize)];
            Read(file, entries, next);
            for (; !entries.IsEmpty; entries = entries[EntrySize..])
            {
                var aborted = Decode(entries);
                if (aborted.LastOffset >= from && Collect(aborted, upTo, found))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private AbortedTransaction EntryAt(IFile file, long index)
    {
        Span<byte> entry = stackalloc byte[EntrySize];
        Read(file, entry, index);
        return Decode(entry);
    }

    private void Read(IFile file, Span<byte> entries, long index)
    {
        if (file.Read(entries, index * EntrySize) < entries.Length)
        {
            throw new IOException($"{Folder.PathOf(First)} is too short.");
        }
    }

    private AbortedTransaction Decode(ReadOnlySpan<byte> entry) =>
        BinaryPrimitives.ReadUInt32BigEndian(entry[ChecksumAt..]) == Crc32C.Compute(entry[..ChecksumAt])
            ? new AbortedTransaction(
                BinaryPrimitives.ReadInt64BigEndian(entry),
                new Offset(BinaryPrimitives.ReadInt64BigEndian(entry[8..])),
                new Offset(BinaryPrimitives.ReadInt64BigEndian(entry[16..])),
                new Offset(BinaryPrimitives.ReadInt64BigEndian(entry[24..]))
            )
            : throw new IOException($"{Folder.PathOf(First)} is damaged.");
}
