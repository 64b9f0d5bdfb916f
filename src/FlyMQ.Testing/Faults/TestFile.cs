using System.Runtime.InteropServices;
using FlyMQ.Base.Files;

namespace FlyMQ.Testing.Faults;

/// <summary>A file of a <see cref="TestDisk"/>. It is never flushed, and takes only the room of its bytes.</summary>
internal sealed class TestFile(IFile file, Action waitToWrite) : IFile
{
    public long Length => file.Length;

    public long LastWriteMs => file.LastWriteMs;

    public int Read(Span<byte> destination, long position) => file.Read(destination, position);

    public int SendTo(SafeHandle socket, long position, int count) => file.SendTo(socket, position, count);

    public void Write(ReadOnlySpan<byte> source, long position)
    {
        waitToWrite();
        file.Write(source, position);
    }

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
    {
        waitToWrite();
        file.Write(sources, position);
    }

    public void StartWriteBack(long position, long length) { }

    public void AwaitWriteBack(long position, long length) { }

    public void Flush() { }

    public void ConfirmSync(string synced) { }

    public void Preallocate(long length) { }

    public void Truncate(long length) => file.Truncate(length);

    public FilePlace PlaceOf(string path) => file.PlaceOf(path);

    public void Dispose() => file.Dispose();
}
