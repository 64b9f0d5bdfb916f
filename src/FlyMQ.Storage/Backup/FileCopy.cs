using System.Buffers;
using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Backup;

internal static class FileCopy
{
    private const int PieceBytes = 1 << 20;

    /// <summary>Writes the first bytes of a file to a new one, without a flush.</summary>
    /// <param name="length">At most so many. The broker may cut off bytes that no checkpoint covers.</param>
    public static void Write(IFiles files, IFile source, long length, string target, BatchCheck? check = null)
    {
        using var copy = files.Open(target, FileOpenMode.CreateNew);
        using var buffer = MemoryPool<byte>.Shared.Rent(PieceBytes);
        for (long position = 0; position < length; position += PieceBytes)
        {
            var piece = buffer.Memory.Span[..(int)Math.Min(PieceBytes, length - position)];
            var read = source.Read(piece, position);
            check?.Add(piece[..read]);
            copy.Write(piece[..read], position);
            if (read < piece.Length)
            {
                return;
            }
        }
    }
}
