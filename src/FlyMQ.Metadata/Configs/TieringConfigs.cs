namespace FlyMQ.Metadata.Configs;

/// <summary>The keys of tiered storage as they hold for a topic (KIP-405, KIP-950). −1 is without limit.</summary>
/// <param name="Uploads">False with <c>remote.log.copy.disable</c>, and if no segment would ever be due.</param>
internal sealed record TieringConfig(long LocalRetentionMs, long LocalRetentionBytes, bool Uploads)
{
    /// <summary>A segment waits for its upload until it is so old, or so many bytes follow it.</summary>
    public (long Ms, long Bytes) CopyLag { get; init; }

    public bool DelaysUploads => CopyLag.Ms != 0 && CopyLag.Bytes != 0;
}

/// <summary>Reads those keys, and says which of their combinations are refused.</summary>
internal static class TieringConfigs
{
    public const string Enable = "remote.storage.enable";

    private const string DeleteOnDisable = "remote.log.delete.on.disable";
    private const string CopyDisable = "remote.log.copy.disable";
    private const long AsRetention = -2;
    private const long AsLocalRetention = -1;

    /// <summary>No default switches it on, so every node finds the same.</summary>
    public static bool IsOn(IReadOnlyDictionary<string, string> overrides) => IsTrue(overrides, Enable);

    /// <summary>Null for a topic that is not tiered.</summary>
    /// <param name="numberOf">Gives the value that holds for a key.</param>
    /// <param name="deletes">The topic's <c>cleanup.policy</c> has <c>delete</c>.</param>
    public static TieringConfig? Read(
        IReadOnlyDictionary<string, string> overrides,
        Func<string, long> numberOf,
        bool deletes
    )
    {
        if (!IsOn(overrides))
        {
            return null;
        }

        var (ms, bytes) = (Lag("ms"), Lag("bytes"));
        var uploads = !IsTrue(overrides, CopyDisable) && (ms >= 0 || bytes >= 0);
        return new(Local("retention.ms"), Local("retention.bytes"), uploads) { CopyLag = (ms, bytes) };

        long Lag(string unit) =>
            numberOf($"remote.copy.lag.{unit}") is not AsLocalRetention and var lag ? lag : Local($"retention.{unit}");

        long Local(string key) =>
            numberOf($"local.{key}") is not AsRetention and var local ? local
            : deletes ? numberOf(key)
            : -1;
    }

    /// <summary>Null unless a change switches tiering off without consent to the loss of the tiered records.</summary>
    public static string? ProblemOfSwitchingOff(
        IReadOnlyDictionary<string, string> before,
        IReadOnlyDictionary<string, string> after
    ) =>
        IsOn(before) && !IsOn(after) && !IsTrue(after, DeleteOnDisable)
            ? $"{Enable}=false deletes the records that only the bucket has, in a compacted topic the last values of "
                + $"their keys too. Set {DeleteOnDisable}=true with it, or keep them readable with {CopyDisable}=true."
            : null;

    /// <summary>Why a topic cannot have these overrides; null if it can. Each value is valid by itself.</summary>
    /// <param name="hasBucket">This node's settings name a bucket.</param>
    public static string? Problem(
        ConfigResolver configs,
        ClusterImage image,
        TopicImage topic,
        IReadOnlyDictionary<string, string> before,
        bool hasBucket
    )
    {
        if (!IsOn(topic.Configs))
        {
            return ProblemOfSwitchingOff(before, topic.Configs);
        }

        if (!hasBucket && !IsOn(before))
        {
            return $"Invalid value true for configuration {Enable}: Tiered storage is disabled in the broker";
        }

        var config = configs.TopicConfig(image, topic);
        var tiering = config.Tiering!;
        var (ms, bytes) = config.Delete ? (config.RetentionMs, config.RetentionBytes) : (-1, -1);
        return MetadataVersions.Lacking(image, MetadataVersions.Tiering, Enable)
            ?? (topic.IsInternal ? $"The broker's own topic {topic.Name} cannot be tiered." : null)
            ?? ProblemOfLocal("retention.ms", tiering.LocalRetentionMs, ms, tiering.Uploads)
            ?? ProblemOfLocal("retention.bytes", tiering.LocalRetentionBytes, bytes, tiering.Uploads)
            ?? ProblemOfLag("ms", tiering.CopyLag.Ms, tiering.LocalRetentionMs)
            ?? ProblemOfLag("bytes", tiering.CopyLag.Bytes, tiering.LocalRetentionBytes);
    }

    private static string? ProblemOfLag(string unit, long lag, long local) =>
        local >= 0 && lag > local ? $"remote.copy.lag.{unit}={lag} exceeds local.retention.{unit}={local}." : null;

    private static string? ProblemOfLocal(string key, long local, long total, bool uploads) =>
        total >= 0 && (local < 0 || local > total) ? $"local.{key}={local} keeps more than {key}={total}."
        : !uploads && local != total
            ? $"With {CopyDisable}=true, local.{key} has to be {AsRetention} or equal to {key}."
        : null;

    private static bool IsTrue(IReadOnlyDictionary<string, string> overrides, string key) =>
        overrides.TryGetValue(key, out var value) && bool.TryParse(value, out var isTrue) && isTrue;
}
