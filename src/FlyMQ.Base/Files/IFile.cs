using System.Runtime.InteropServices;

namespace FlyMQ.Base.Files;

/// <summary>An open file. Reads may run beside a write; writes are the caller's to order.</summary>
public interface IFile : IDisposable
{
    long Length { get; }

    /// <summary>When the file was written to last, by the file system's clock; ms since 1970.</summary>
    long LastWriteMs { get; }

    /// <returns>Bytes read: fewer than asked for only at the end of the file.</returns>
    int Read(Span<byte> destination, long position);

    /// <summary>Reads past the page cache (O_DIRECT), where the file system can. Linux first writes the dirty pages of the range.</summary>
    /// <param name="pages">Whole pages of aligned memory.</param>
    /// <param name="position">The beginning of a page.</param>
    /// <returns>Bytes read: fewer than asked for at the end of the file. Null if the file cannot be read that way now, whatever the reason is.</returns>
    int? TryReadDirect(Span<byte> pages, long position) => null;

    /// <summary>Sends bytes to a socket without a copy (sendfile).</summary>
    /// <returns>Bytes sent: fewer than asked for when the socket has no room for more, or something is wrong with either. Reading and sending the next bytes tells which.</returns>
    int SendTo(SafeHandle socket, long position, int count) => 0;

    void Write(ReadOnlySpan<byte> source, long position);

    /// <summary>One gathering write.</summary>
    void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position);

    /// <summary>
    /// The same past the page cache (O_DIRECT), where the file system can. It returns when the disk has taken the bytes, and the next read of them waits for the disk. Only a <see cref="Flush"/> makes
    /// them safe.
    /// </summary>
    /// <returns>False if the file cannot be written that way now. Some of the bytes may be written then, and the caller writes all of them through the cache.</returns>
    bool TryWriteDirect(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) => false;

    /// <summary>Lets the operating system reuse the memory of a range that is on the disk. The next read of it waits for the disk. Does nothing where the system cannot.</summary>
    /// <param name="position">The beginning of the range.</param>
    /// <param name="length">Its length; 0 for the rest of the file.</param>
    void DropFromCache(long position, long length)
    {
    }

    /// <summary>Lets the operating system begin to read a range into its cache. Does nothing where the system cannot.</summary>
    public void ReadAhead(long position, long length)
    {
    }

    /// <summary>
    /// Lets the operating system begin to write a range to the disk, so that a later <see cref="Flush"/> has less left to do. Does nothing where the system cannot. Waits for nothing and promises nothing.
    /// </summary>
    /// <param name="position">The beginning of the range.</param>
    /// <param name="length">Its length; 0 for the rest of the file.</param>
    /// <exception cref="IOException">Something of the file could not be written. Later flushes may not report it.</exception>
    void StartWriteBack(long position, long length);

    /// <summary>Returns when a range is written that <see cref="StartWriteBack"/> began with, or at once where the system cannot wait. Without a flush that is no promise either: the disk may have it in its cache.</summary>
    /// <exception cref="IOException">Something of the file could not be written. No later flush reports it again.</exception>
    void AwaitWriteBack(long position, long length);

    /// <summary>
    /// fdatasync. After an exception nothing that was written since the last successful flush may be believed to be on disk, and a second
    /// call must not be made. Linux also flushes a file that was opened only for reading.
    /// </summary>
    void Flush();

    /// <summary>
    /// The second half of a flush of many files. <see cref="IFiles.SyncAll"/> comes first and writes them all, but only the open files are sure to report what could not be written. This asks for such an
    /// error, without a flush of its own. It flushes the file where the file system does not report errors that way, or where the file is on another one.
    /// </summary>
    /// <param name="synced">The path that <see cref="IFiles.SyncAll"/> was called with. The disk's cache is only empty after a later <see cref="Flush"/> of any file there.</param>
    void ConfirmSync(string synced);

    void Truncate(long length);

    /// <summary>Moves the end of the file behind a range that is never written, and takes no room for that.</summary>
    public void AppendHole(long position, long length) => Truncate(position + length);

    /// <summary>True if another handle in any process has the file. False where the system cannot tell.</summary>
    public bool HasOtherHandles() => false;

    /// <summary>Asks whether a path still names this file: another program may have moved, replaced or deleted it.</summary>
    FilePlace PlaceOf(string path);

    /// <summary>True if the file has no name left, and no other handle in any process. False where the system cannot tell.</summary>
    bool IsLastReference() => false;

    /// <summary>Gives the room of ranges back to the file system, where <see cref="IFiles.CanFreeRanges"/>. They then read as zeros, and the length stays.</summary>
    /// <remarks>Parts of pages are overwritten, which only a <see cref="Flush"/> makes durable. A range whose whole pages are a hole already is left as it is.</remarks>
    /// <returns>False if the file has a second name or another handle in any process, a socket still has bytes of a range, or the disk has no room for the change. Some ranges may be freed then.</returns>
    /// <exception cref="IOException">Also if the file belongs to another user.</exception>
    bool TryFreeRanges(IEnumerable<(long Position, long Length)> ranges) => false;

    /// <summary>Reserves room (fallocate, keeping the length); does nothing where the file system cannot.</summary>
    void Preallocate(long length);
}
