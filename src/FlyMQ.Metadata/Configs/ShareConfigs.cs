using System.Xml;
using static FlyMQ.Metadata.Configs.ConfigRule;

namespace FlyMQ.Metadata.Configs;

/// <summary>The keys of a share group: Kafka's (KIP-932, KIP-1191, KIP-1240), and FlyMQ's own.</summary>
public static class ShareConfigs
{
    public const string HeartbeatInterval = "share.heartbeat.interval.ms",
        SessionTimeout = "share.session.timeout.ms",
        LockDuration = "share.record.lock.duration.ms",
        DeliveryLimit = "share.delivery.count.limit",
        MaxLocks = "share.partition.max.record.locks",
        Reset = "share.auto.offset.reset",
        Isolation = "share.isolation.level",
        Renew = "share.renew.acknowledge.enable",
        DeadLetterTopic = "errors.deadletterqueue.topic.name",
        CopiesDeadRecords = "errors.deadletterqueue.copy.record.enable",
        MaxWaiting = "share.partition.max.waiting.records",
        Backoff = "share.retry.backoff.ms",
        MaxBackoff = "share.retry.backoff.max.ms",
        MaxDelay = "share.delay.max.ms",
        Ttl = "share.record.ttl.ms",
        Order = "share.order",
        KeepsDead = "share.dead.jobs.keep";

    /// <summary>The value of <see cref="MaxDelay"/> with which every delay is honoured in full.</summary>
    public const long NoMaxDelay = -1;

    /// <summary>The user whose rights the dead letters need. It is stored with a group's keys, and is in no table.</summary>
    public const string DeadLetterUser = "flymq.deadletterqueue.user";

    /// <summary>A key of the broker.</summary>
    public const string DeadLetterPrefix = "errors.deadletterqueue.topic.name.prefix";

    /// <summary>A key of the dead-letter topic.</summary>
    public const string TakesDeadLetters = "errors.deadletterqueue.group.enable";

    private const string ByDuration = "by_duration:";

    /// <summary>Ten years. Such a time can be added to the time of day.</summary>
    private const long LongestMs = 3650L * 24 * 60 * 60 * 1000;

    /// <summary>The keys that two broker keys limit.</summary>
    public static string[] Limited => [HeartbeatInterval, SessionTimeout, LockDuration, DeliveryLimit, MaxLocks];

    /// <summary>Each has a broker key for its default.</summary>
    public static IReadOnlyList<ConfigKey> Keys { get; } =
    [.. Declared.Select(key => key with { BrokerSynonyms = [new BrokerSynonym(BrokerKeyOf(key.Name))] })];

    private static IEnumerable<ConfigKey> Declared =>
        [
            Whole(
                HeartbeatInterval,
                "5000",
                min: 1,
                "How often members of a share group send heartbeats, in milliseconds."
            ),
            Whole(
                SessionTimeout,
                "45000",
                min: 1,
                "A member of a share group that is silent for so long is removed, in milliseconds."
            ),
            Whole(
                LockDuration,
                "30000",
                min: 1000,
                "How long a member of a share group has a record before it goes to another, in milliseconds."
            ),
            Whole(
                DeliveryLimit,
                "5",
                min: 2,
                "How often a record is delivered to a share group before it is given up."
            ),
            Whole(
                MaxLocks,
                "2000",
                min: 100,
                "How many records of a partition may be with members of a share group at one time."
            ),
            new(
                Reset,
                ConfigType.String,
                "earliest",
                Form("[latest, earliest, by_duration:PnDTnHnMn.nS]", IsReset),
                "The position at which a share group begins that has none."
            ),
            new(
                Isolation,
                ConfigType.String,
                "read_uncommitted",
                OneOf("read_committed", "read_uncommitted"),
                "Whether a share group reads records of open transactions."
            ),
            new(
                Renew,
                ConfigType.Boolean,
                "true",
                Any,
                "Whether a member of a share group may prolong its time with a record."
            ),
            new(
                DeadLetterTopic,
                ConfigType.String,
                "",
                Form("a topic's name that does not begin with __", IsDeadLetterTopic),
                "The topic a share group puts records into that it gave up."
            ),
            new(
                CopiesDeadRecords,
                ConfigType.Boolean,
                "false",
                Any,
                "Whether a dead letter has its record's key, value and headers."
            ),
            new(
                MaxWaiting,
                ConfigType.Int,
                "100000",
                Between(100, 1_000_000),
                "How many unfinished records of a partition that no member holds a share group may have read."
            ),
            Time(
                Backoff,
                "0",
                "How long a record waits after its first failed delivery, in milliseconds. Each further one doubles that."
            ),
            Time(MaxBackoff, "300000", "The longest wait after a failed delivery, in milliseconds."),
            new(
                MaxDelay,
                ConfigType.Long,
                "-1",
                Between(NoMaxDelay, LongestMs),
                "How long after its timestamp the header flymq-deliver-at may hold a record back, in milliseconds. -1 sets no maximum, and 0 ignores the header."
            ),
            Time(Ttl, "0", "How long after its timestamp or its delay a record expires, in milliseconds. 0 for never."),
            new(
                Order,
                ConfigType.String,
                "none",
                OneOf("none", "key"),
                "With key, a record is delivered only when all earlier ones of its key and partition are finished."
            ),
            new(
                KeepsDead,
                ConfigType.Boolean,
                "true",
                Any,
                "Whether a share group lists the jobs that it gave up, so that they can be redriven. With false it drops them, as Kafka does."
            ),
        ];

    public static bool Has(string name) => Keys.Any(key => key.Name == name);

    /// <summary>The broker key that gives a key of share groups its default.</summary>
    public static string BrokerKeyOf(string name) =>
        name.StartsWith("share.", StringComparison.Ordinal) ? $"group.{name}" : $"group.share.{name}";

    /// <summary>A leader of release 0.2.0 would ignore these settings. Null if they may be made.</summary>
    /// <param name="image">The cluster.</param>
    /// <param name="set">Settings in their canonical form.</param>
    public static string? Lacking(ClusterImage image, IEnumerable<KeyValuePair<string, string>> set) =>
        set.FirstOrDefault(setting => setting is (KeepsDead, _) or (MaxDelay, "-1")) is ({ } key, var value)
            ? MetadataVersions.Lacking(image, MetadataVersions.DeadJobs, $"{key}={value}")
            : null;

    /// <summary>The age in a value of <see cref="Reset"/>; null if it has none.</summary>
    public static TimeSpan? AgeIn(string reset)
    {
        try
        {
            return reset.StartsWith($"{ByDuration}P", StringComparison.Ordinal)
                ? XmlConvert.ToTimeSpan(reset[ByDuration.Length..])
                : null;
        }
        catch (Exception error) when (error is FormatException or OverflowException)
        {
            return null;
        }
    }

    private static ConfigKey Whole(string name, string @default, int min, string about) =>
        new(name, ConfigType.Int, @default, AtLeast(min), about);

    private static ConfigKey Time(string name, string @default, string about) =>
        new(name, ConfigType.Long, @default, Between(0, LongestMs), about);

    private static bool IsReset(string value) => value is "latest" or "earliest" || AgeIn(value) >= TimeSpan.Zero;

    private static bool IsDeadLetterTopic(string name) => !name.StartsWith("__", StringComparison.Ordinal);
}
