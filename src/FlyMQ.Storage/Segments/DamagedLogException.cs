namespace FlyMQ.Storage.Segments;

/// <summary>Bytes that were on disk for sure are not those that were written, or the disk cannot read them.</summary>
/// <param name="path">The file.</param>
/// <param name="position">The position of the batch.</param>
/// <param name="isUnread">The disk could not read it. That may pass, for example when a path to the disk fails over.</param>
/// <param name="more">Further sentences, each after a space.</param>
public sealed class DamagedLogException(string path, long position, bool isUnread = false, string more = "")
    : IOException($"{path} {(isUnread ? "cannot be read" : "is damaged")} at byte {position}.{more}")
{
    public bool IsUnread => isUnread;

    public string FilePath => path;

    public long Position => position;
}
