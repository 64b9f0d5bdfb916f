using System.Globalization;

namespace FlyMQ.Hosting.Options;

/// <summary>
/// Lowers the defaults of the audit trail on a small disk. Otherwise clients could make the trail fill the disk, and no deletion of records would make room again. A value that the operator has
/// set is never changed.
/// </summary>
internal static class DiskDefaults
{
    private const long Mebi = 1 << 20;

    // Retention deletes only archives, so the current file has to be smaller than the whole.
    private static readonly (OptionKey<long> Key, int Part)[] Shares = [(AuditKeys.RetentionBytes, 16), (AuditKeys.RotateBytes, 64)];

    /// <summary>The lowered defaults, as settings for the keys that have none.</summary>
    /// <param name="diskBytes">The size of the trail's disk.</param>
    /// <param name="values">The values that the operator has set.</param>
    public static List<OptionSetting> Of(long diskBytes, IReadOnlyDictionary<OptionKey, object?> values) =>
    [
        .. from share in Shares
           let bytes = Math.Max(1, diskBytes / share.Part / Mebi) * Mebi
           where !values.ContainsKey(share.Key) && bytes < share.Key.Default
           select new OptionSetting(share.Key, bytes.ToString(CultureInfo.InvariantCulture), $"default for a disk of {diskBytes / Mebi} MiB"),
    ];

    /// <summary>The size of the disk that a folder is on, or will be on once it is created. Null if the system does not tell.</summary>
    public static long? DiskBytesOf(string folder)
    {
        try
        {
            var existing = new DirectoryInfo(folder);
            while (existing is { Exists: false, Parent: { } parent })
            {
                existing = parent;
            }

            return new DriveInfo(existing.FullName).TotalSize is > 0 and var bytes ? bytes : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The start reports what is wrong with the folder.
            return null;
        }
    }
}
