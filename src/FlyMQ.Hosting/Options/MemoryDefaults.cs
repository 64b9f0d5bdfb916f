using System.Globalization;

namespace FlyMQ.Hosting.Options;

/// <summary>
/// Lowers the defaults of the memory limits on a small machine or in a small container. Each limit gets a share of the memory that the process may have. A value that the operator has set is never
/// changed. Pure.
/// </summary>
internal static class MemoryDefaults
{
    /// <summary>With less memory than this, the shares leave too little for the broker itself.</summary>
    public const long SmallestBytes = 512L << 20;

    /// <summary>With a bucket, the offsets make room for the trash of tiered topics.</summary>
    public const int PartOfOffsetsWithTrash = 20;

    private const long Mebi = 1 << 20;

    /// <summary>Every key whose default follows the memory. The default is the memory divided by <c>Part</c>, unless the key's own default is less.</summary>
    public static IReadOnlyList<(OptionKey Key, int Part)> Shares { get; } =
    [
        (StorageKeys.TailMemoryBytes, 8),
        (StorageKeys.CleanerBufferBytes, 16),
        (NetworkKeys.RequestMemoryBytes, 8),
        (NetworkKeys.SocketRequestMaxBytes, 16),
        (FetchKeys.MaxBytes, 32),
        (GroupKeys.MemberMemoryBytes, 40),
        // Every start loads all offsets. Groups that have committed before may take twice the limit.
        (OffsetKeys.MemoryBytes, 16),
        (TransactionKeys.MemoryBytes, 48),
        (MetricsKeys.MaxBytes, 16),
        (TieringKeys.CacheBytes, 8),
    ];

    /// <summary>The lowered defaults, as settings for the keys that have none.</summary>
    /// <param name="memoryBytes">The memory that the process may have.</param>
    /// <param name="isContainer">True if that is less than the machine has.</param>
    /// <param name="values">The values that the operator has set.</param>
    public static List<OptionSetting> Of(long memoryBytes, bool isContainer, IReadOnlyDictionary<OptionKey, object?> values)
    {
        var settings = new List<OptionSetting>();
        foreach (var (key, part) in Shares)
        {
            var makesRoom = key == OffsetKeys.MemoryBytes && (values.GetValueOrDefault(TieringKeys.Url) ?? values.GetValueOrDefault(BucketKeys.Bucket)) is not null;

            // Whole MiB, and no less than any key accepts.
            var bytes = Math.Max(8, memoryBytes / (makesRoom ? PartOfOffsetsWithTrash : part) / Mebi) * Mebi;

            // The memory for requests must hold the largest request.
            if (key == NetworkKeys.RequestMemoryBytes && values.TryGetValue(NetworkKeys.SocketRequestMaxBytes, out var largest))
            {
                bytes = Math.Max(bytes, (int)largest!);
            }

            if (!values.ContainsKey(key) && bytes < Convert.ToInt64(key.DefaultValue, CultureInfo.InvariantCulture))
            {
                settings.Add(new OptionSetting(key, bytes.ToString(CultureInfo.InvariantCulture), $"default for {memoryBytes / Mebi} MiB of memory"));
            }
        }

        if (isContainer && !values.ContainsKey(NetworkKeys.Sendfile))
        {
            settings.Add(new OptionSetting(NetworkKeys.Sendfile, "false", "default in a container"));
        }

        return settings;
    }

    /// <summary>The warning for too little memory; null if there is enough.</summary>
    public static string? WarningOf(long memoryBytes) => memoryBytes >= SmallestBytes
        ? null
        : $"This process may have only {memoryBytes / Mebi} MiB of memory. With less than {SmallestBytes / Mebi} MiB, a heavy load can end it.";
}
