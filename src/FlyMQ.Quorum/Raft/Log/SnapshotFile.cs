using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>The newest snapshot: an encoded image, then the index and term of its last entry, then a CRC-32C.</summary>
internal static class SnapshotFile
{
    public const string Name = "snapshot",
        Unfinished = Name + ".tmp";

    private const int TrailerBytes = 20,
        TermAt = 8,
        CrcAt = 16;

    /// <summary>Replaces the snapshot. It is durable when this returns.</summary>
    /// <exception cref="StorageShortageException">Either snapshot is there, and the log is still needed.</exception>
    public static void Write(IFiles files, string folder, LogPosition position, ReadOnlyMemory<byte> image)
    {
        var trailer = new byte[TrailerBytes];
        BinaryPrimitives.WriteInt64LittleEndian(trailer, position.Index);
        BinaryPrimitives.WriteInt64LittleEndian(trailer.AsSpan(TermAt), position.Term);
        BinaryPrimitives.WriteUInt32LittleEndian(trailer.AsSpan(CrcAt), CrcOf(image.Span, trailer));
        var unfinished = Path.Combine(folder, Unfinished);
        try
        {
            files.Delete(unfinished);
            using (var file = files.Open(unfinished, FileOpenMode.CreateNew))
            {
                file.Write([image, trailer], 0);
                file.Flush();
            }

            files.Rename(unfinished, Path.Combine(folder, Name));
        }
        catch (StorageShortageException)
        {
            files.Delete(unfinished);
            throw;
        }

        files.SyncFolder(folder);
    }

    /// <returns>Null when there is none.</returns>
    /// <exception cref="LogDamagedException">The file does not match its checksum.</exception>
    public static (LogPosition Position, ReadOnlyMemory<byte> Image)? Read(IFiles files, string folder)
    {
        var path = Path.Combine(folder, Name);
        if (!files.FileExists(path))
        {
            return null;
        }

        var bytes = AtomicFile.Read(files, path);
        var image = bytes.AsMemory(0, Math.Max(0, bytes.Length - TrailerBytes));
        var trailer = bytes.AsSpan(image.Length);
        if (image.IsEmpty || BinaryPrimitives.ReadUInt32LittleEndian(trailer[CrcAt..]) != CrcOf(image.Span, trailer))
        {
            throw new LogDamagedException(path, "does not match its checksum");
        }

        var index = BinaryPrimitives.ReadInt64LittleEndian(trailer);
        return (new LogPosition(index, BinaryPrimitives.ReadInt64LittleEndian(trailer[TermAt..])), image);
    }

    private static uint CrcOf(ReadOnlySpan<byte> image, ReadOnlySpan<byte> trailer) =>
        Crc32C.Compute(image) ^ Crc32C.Compute(trailer[..CrcAt]);
}
