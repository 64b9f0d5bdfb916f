using System.Collections.Immutable;

namespace FlyMQ.Metadata.Configs;

/// <summary>The keys of tiered storage as they hold for a topic (KIP-405, KIP-950). −1 is without limit.</summary>
/// <param name="Uploads">False with <c>remote.log.copy.disable</c>, and if no segment would ever be due.</param>
public sealed record TieringConfig(long LocalRetentionMs, long LocalRetentionBytes, bool Uploads)
{
    /// <summary>A segment waits for its upload until it is so old, or so many bytes follow it.</summary>
    public (long Ms, long Bytes) CopyLag { get; init; }

    /// <summary>Not even a backup uploads.</summary>
    public bool IsCopyDisabled { get; init; }

    /// <summary>Only <c>backup.enable</c> tiers the topic. Its replicas keep and compact all that they would without it.</summary>
    public bool IsBackup { get; init; }

    public bool DelaysUploads => CopyLag.Ms != 0 && CopyLag.Bytes != 0;
}

/// <summary>Reads those keys, and says which of their combinations are refused.</summary>
public static class TieringConfigs
{
    public const string Enable = "remote.storage.enable";
    public const string CopyDisable = "remote.log.copy.disable";

    /// <summary>The key of all brokers that tiers every topic without a <see cref="Enable"/> of its own.</summary>
    public const string Backup = "backup.enable";

    private const string DeleteOnDisable = "remote.log.delete.on.disable";
    private const long AsRetention = -2;
    private const long AsLocalRetention = -1;

    /// <summary>No default switches it on, so every node finds the same.</summary>
    public static bool IsOn(IReadOnlyDictionary<string, string> overrides) => IsTrue(overrides, Enable);

    public static bool IsCopyDisabled(IReadOnlyDictionary<string, string> overrides) => IsTrue(overrides, CopyDisable);

    /// <summary>Only the image counts, and no node's settings, because the state machine makes the pointers.</summary>
    public static bool IsBackupOn(ClusterImage image) => IsTrue(image.ConfigsOf(ConfigResource.AllBrokers), Backup);

    public static bool IsTiered(ClusterImage image, TopicImage topic) =>
        IsOn(topic.Configs) || (!topic.IsInternal && IsBackedUp(image, topic.Configs));

    /// <summary>The overrides of a topic that has records only in the bucket. It stays tiered without <see cref="Backup"/>.</summary>
    public static ImmutableSortedDictionary<string, string> OfRestored(
        ImmutableSortedDictionary<string, string> overrides
    ) => overrides.ContainsKey(Enable) ? overrides : overrides.Add(Enable, "true");

    /// <summary>Null for a topic that is not tiered.</summary>
    /// <param name="numberOf">Gives the value that holds for a key.</param>
    /// <param name="deletes">The topic's <c>cleanup.policy</c> has <c>delete</c>.</param>
    public static TieringConfig? Read(
        ClusterImage image,
        IReadOnlyDictionary<string, string> overrides,
        Func<string, long> numberOf,
        bool deletes
    )
    {
        var isDisabled = IsCopyDisabled(overrides);
        if (!IsOn(overrides))
        {
            return IsBackedUp(image, overrides)
                ? new(-1, -1, Uploads: !isDisabled) { IsCopyDisabled = isDisabled, IsBackup = true }
                : null;
        }

        var (ms, bytes) = (Lag("ms"), Lag("bytes"));
        var uploads = !isDisabled && (ms >= 0 || bytes >= 0);
        return new(Local("retention.ms"), Local("retention.bytes"), uploads)
        {
            CopyLag = (ms, bytes),
            IsCopyDisabled = isDisabled,
        };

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
        return (topic.IsInternal ? $"The broker's own topic {topic.Name} cannot be tiered." : null)
            ?? ProblemOfLocal("retention.ms", tiering.LocalRetentionMs, ms)
            ?? ProblemOfLocal("retention.bytes", tiering.LocalRetentionBytes, bytes)
            ?? ProblemOfLag("ms", tiering.CopyLag.Ms, tiering.LocalRetentionMs)
            ?? ProblemOfLag("bytes", tiering.CopyLag.Bytes, tiering.LocalRetentionBytes);
    }

    /// <summary>Why brokers cannot get this value of <see cref="Backup"/>; null if they can.</summary>
    public static string? ProblemOfBackup(
        ClusterImage image,
        ConfigResource brokers,
        IReadOnlyDictionary<string, string> after,
        bool hasBucket
    )
    {
        if (!after.ContainsKey(Backup))
        {
            return null;
        }

        if (brokers != ConfigResource.AllBrokers)
        {
            return $"{Backup} holds for the whole cluster, and cannot be set for one node.";
        }

        return IsTrue(after, Backup) && !IsBackupOn(image) && !hasBucket
            ? $"{Backup} needs a bucket, and this node's settings name none."
            : MetadataVersions.Lacking(image, MetadataVersions.Backups, Backup);
    }

    private static bool IsBackedUp(ClusterImage image, IReadOnlyDictionary<string, string> overrides) =>
        IsBackupOn(image) && !overrides.ContainsKey(Enable);

    private static string? ProblemOfLag(string unit, long lag, long local) =>
        local >= 0 && lag > local ? $"remote.copy.lag.{unit}={lag} exceeds local.retention.{unit}={local}." : null;

    private static string? ProblemOfLocal(string key, long local, long total) =>
        total >= 0 && (local < 0 || local > total) ? $"local.{key}={local} keeps more than {key}={total}." : null;

    private static bool IsTrue(IReadOnlyDictionary<string, string> overrides, string key) =>
        overrides.TryGetValue(key, out var value) && bool.TryParse(value, out var isTrue) && isTrue;
}
