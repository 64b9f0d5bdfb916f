using System.Globalization;
using FlyMQ.Base.Files;

namespace FlyMQ.Hosting.Options;

/// <summary>
/// Lowers defaults on a small disk. Otherwise the reserve or the journal would leave no room for records, and clients could make the audit trail fill the disk. A value that the operator has
/// set is never changed.
/// </summary>
public static class DiskDefaults
{
    private const long Mebi = 1 << 20;

    /// <summary>Every key whose default follows the disk. The default is the disk's size divided by <c>Part</c>, unless the key's own default is less.</summary>
    public static IReadOnlyList<(OptionKey Key, int Part)> Shares { get; } =
    [
        (StorageKeys.MinFreeBytes, 8),
        (StorageKeys.JournalFileBytes, 32),
        // Only whole segments are deleted.
        (TopicKeys.Defaults.Single(key => key.KafkaName == "log.segment.bytes"), 8),
        (AuditKeys.RetentionBytes, 16),
        // Retention deletes only archives, so the current file has to be smaller than the whole.
        (AuditKeys.RotateBytes, 64),
    ];

    /// <summary>The lowered defaults, as settings for the keys that have none.</summary>
    /// <param name="diskBytesOf">Returns the size of a folder's disk. The audit trail may have one of its own.</param>
    /// <param name="values">The values that the operator has set.</param>
    public static List<OptionSetting> Of(Func<string, long?> diskBytesOf, IReadOnlyDictionary<OptionKey, object?> values)
    {
        var dataDir = new OptionValues(values).Get(BrokerKeys.DataDir);
        return
        [
            .. from share in Shares
               let diskBytes = diskBytesOf(share.Key.Section == AuditKeys.Section.Name ? AuditKeys.FolderIn(dataDir) : dataDir) ?? long.MaxValue
               let bytes = Math.Max(1, diskBytes / share.Part / Mebi) * Mebi
               where !values.ContainsKey(share.Key) && bytes < Convert.ToInt64(share.Key.DefaultValue, CultureInfo.InvariantCulture)
               select new OptionSetting(share.Key, bytes.ToString(CultureInfo.InvariantCulture), $"default for a disk of {diskBytes / Mebi} MiB"),
        ];
    }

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

            return DiskSpace.Of(existing.FullName).TotalBytes is > 0 and var bytes ? bytes : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The start reports what is wrong with the folder.
            return null;
        }
    }
}
