using System.Globalization;
using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>
/// Keeps the trail from taking the last bytes of the broker's disk, which checkpoints need. On a disk that is nearly full, the trail may write a few MiB more. So an operator can
/// still delete topics at first. Used by the writer's thread.
/// </summary>
internal sealed class DiskAllowance(IFiles files, AuditOptions options)
{
    private const int MaxBytes = 8 << 20;

    private long? _shortSince;

    /// <param name="written">The bytes that this process has written to the trail.</param>
    /// <exception cref="StorageFullException">The allowance is used up.</exception>
    public void Require(long written)
    {
        if (options.SparedDisk is not var (folder, minFree) || files.FreeBytes(folder) >= minFree || files.FileSystemOf(folder) != files.FileSystemOf(options.Folder))
        {
            _shortSince = null;
        }
        else if (written - (_shortSince ??= written) >= Math.Min(MaxBytes, minFree / 2))
        {
            throw new StorageFullException(string.Create(CultureInfo.InvariantCulture, $"The disk is full: less than {minFree} bytes are free in {folder}, and the broker needs them for its records."));
        }
    }
}
