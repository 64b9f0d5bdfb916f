using FlyMQ.Base.Files;

namespace FlyMQ.TestKit.Disks;

/// <summary>Another file, for tests that have something happen when it is written or flushed.</summary>
internal abstract class ForwardedFile(IFile file) : IFile
{
    public long Length => file.Length;

    public long LastWriteMs => file.LastWriteMs;

    protected IFile Inner => file;

    public virtual int Read(Span<byte> destination, long position) => file.Read(destination, position);

    public virtual int? TryReadDirect(Span<byte> pages, long position) => file.TryReadDirect(pages, position);

    public virtual void Write(ReadOnlySpan<byte> source, long position) => file.Write(source, position);

    public virtual void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) => file.Write(sources, position);

    // Through the other write, so that a test that watches or refuses writes gets both kinds.
    public virtual bool TryWriteDirect(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) => false;

    public virtual void DropFromCache(long position, long length) => file.DropFromCache(position, length);

    public virtual void StartWriteBack(long position, long length) => file.StartWriteBack(position, length);

    public virtual void AwaitWriteBack(long position, long length) => file.AwaitWriteBack(position, length);

    public virtual void Flush() => file.Flush();

    public virtual void ConfirmSync(string synced) => file.ConfirmSync(synced);

    public virtual void Truncate(long length) => file.Truncate(length);

    public FilePlace PlaceOf(string path) => file.PlaceOf(path);

    public bool IsLastReference() => file.IsLastReference();

    public void Preallocate(long length) => file.Preallocate(length);

    public virtual void Dispose() => file.Dispose();
}
