using System.Collections.Immutable;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata;

/// <summary>
/// The bounds on what clients can put into the metadata, with all their requests together. Every node holds the image in memory, and reads it when it starts.
/// A command carries the bounds that it was proposed under, so every node judges it alike, even a later release that reads an old log.
/// </summary>
/// <param name="Partitions">The most partitions of all topics together.</param>
/// <param name="ConfigBytes">The most memory that the configurations of all topics and other resources take together with all users, quotas and schemas.</param>
/// <param name="ValueBytes">The longest value of a configuration. A response can carry no longer one.</param>
/// <param name="Subscriptions">The greatest sizes of all client-metrics subscriptions together.</param>
public sealed record ImageLimits(int Partitions, long ConfigBytes, int ValueBytes, SubscriptionSizes Subscriptions)
{
    /// <summary>The partitions that the brokers' own topics may have beyond the bound.</summary>
    public const int ReservedPartitions = 10_000;

    /// <summary>The bounds on a node with plenty of memory. A partition's number has at most five digits, so its folder's name has room for the longest topic name.</summary>
    public static readonly ImageLimits Plenty = new(100_000, 64L << 20, short.MaxValue, new(ClientMetricsConfigs.MaxPatterns, ClientMetricsConfigs.MaxPrefixes));

    /// <summary>For commands that were written before there were bounds.</summary>
    public static readonly ImageLimits None = new(int.MaxValue, long.MaxValue, int.MaxValue, new(int.MaxValue, int.MaxValue));

    // Every release has to count alike. A pattern that selects clients is parsed, which can take half a megabyte.
    private const int EntryOverhead = 50, ResourceOverhead = 200, PatternBytes = 256 << 10;

    /// <summary>These bounds with a reserve for the brokers' own topics. Those are created when they are first needed, and clients may have taken everything else by then.</summary>
    /// <remarks>The reserve lies above the bounds of the largest node, because the clients may have filled the metadata when this node had more memory.</remarks>
    public ImageLimits WithReserve() => this with { Partitions = Plenty.Partitions + ReservedPartitions, ConfigBytes = Plenty.ConfigBytes + (1 << 20) };

    /// <summary>The reason why there is no place for so many partitions more; null when there is.</summary>
    public (ErrorCode Error, string Message)? RefusalOfPartitions(ClusterImage image, long added) => image.PartitionCount + added <= Partitions
        ? null
        : (ErrorCode.PolicyViolation, $"There are {image.PartitionCount} partitions, and {added} more are asked for; accepted: at most {Partitions} in all."
            + (Partitions < Plenty.Partitions ? " A broker with more memory accepts more." : ""));

    /// <summary>The reason why a resource cannot have a configuration; null when it can. One that becomes smaller is always accepted.</summary>
    public (ErrorCode Error, string Message)? RefusalOfConfigs(ClusterImage image, ConfigResource resource, ImmutableSortedDictionary<string, string> after)
    {
        if (after.FirstOrDefault(kv => System.Text.Encoding.UTF8.GetByteCount(kv.Value) > ValueBytes) is { Key: { } tooLong })
        {
            return (ErrorCode.InvalidConfig, $"The value of {tooLong} would have more than {ValueBytes} bytes.");
        }

        var added = SizeOf(resource, after) - SizeOf(resource, image.ConfigsOf(resource));
        return added <= 0 || image.ConfigBytes + image.Schemas.Bytes + added <= ConfigBytes
            ? null
            : (ErrorCode.PolicyViolation, $"All configurations together would take more than {ConfigBytes} bytes. Delete some that are not needed.");
    }

    /// <summary>The reason why subscriptions cannot grow to these sizes; null when they can. Subscriptions from before there was a limit may exceed it. They stay, but do not grow.</summary>
    public (ErrorCode Error, string Message)? RefusalOfSubscriptions(SubscriptionSizes before, SubscriptionSizes after)
    {
        return Refusal(before.Patterns, after.Patterns, Subscriptions.Patterns, "patterns") ?? Refusal(before.Prefixes, after.Prefixes, Subscriptions.Prefixes, "prefixes of metrics");

        static (ErrorCode, string)? Refusal(int before, int after, int max, string what) => after > before && after > max
            ? (ErrorCode.PolicyViolation, $"All client-metrics subscriptions together would have {after} {what}; accepted: at most {max}.")
            : null;
    }

    /// <summary>The reason why a user cannot have these credentials; null when it can. Taking one away is always accepted.</summary>
    public (ErrorCode Error, string Message)? RefusalOfUser(ClusterImage image, UserImage after)
    {
        var added = SizeOf(after) - SizeOf(image.UserOrNull(after.Name));
        return added <= 0 || image.ConfigBytes + image.Schemas.Bytes + added <= ConfigBytes
            ? null
            : (ErrorCode.PolicyViolation, $"All configurations and users together would take more than {ConfigBytes} bytes. Delete some that are not needed.");
    }

    /// <summary>The reason why an entity cannot have these quotas; null when it can. Taking some away is always accepted.</summary>
    public (ErrorCode Error, string Message)? RefusalOfQuotas(ClusterImage image, QuotaEntity entity, ImmutableSortedDictionary<string, double> after)
    {
        var added = SizeOf(entity, after) - SizeOf(entity, image.QuotasOf(entity));
        return added <= 0 || image.ConfigBytes + image.Schemas.Bytes + added <= ConfigBytes
            ? null
            : (ErrorCode.PolicyViolation, $"All configurations, users and quotas together would take more than {ConfigBytes} bytes. Delete some that are not needed.");
    }

    /// <summary>The reason why the mirrors cannot take so many bytes more; null when they can.</summary>
    internal CommandResult? RefusalOfMirror(ClusterImage image, long added) => added <= 0 || image.ConfigBytes + image.Schemas.Bytes + added <= ConfigBytes
        ? null
        : new(ErrorCode.PolicyViolation, $"All configurations and mirrors together would take more than {ConfigBytes} bytes. Delete some that are not needed.");

    internal static long SizeOf(QuotaEntity entity, ImmutableSortedDictionary<string, double> quotas) => quotas.IsEmpty
        ? 0
        : ResourceOverhead + (sizeof(char) * ((long)(entity.User?.Length ?? 0) + (entity.ClientId?.Length ?? 0) + (entity.Ip?.Length ?? 0)))
            + quotas.Keys.Sum(k => EntryOverhead + (sizeof(char) * (long)k.Length));

    internal static long SizeOf(UserImage? user) => user is null || user.Credentials.IsEmpty
        ? 0
        : ResourceOverhead + (sizeof(char) * (long)user.Name.Length) + user.Credentials.Sum(c => ResourceOverhead + (long)c.Salt.Length + c.StoredKey.Length + c.ServerKey.Length);

    /// <summary>The memory that a resource's configuration takes, about. Only topics are remembered without one.</summary>
    internal static long SizeOf(ConfigResource resource, ImmutableSortedDictionary<string, string> configs)
    {
        if (configs.IsEmpty)
        {
            return 0;
        }

        var size = resource.Type == ConfigResourceType.Topic ? 0 : ResourceOverhead + (sizeof(char) * (long)resource.Name.Length);
        foreach (var (key, value) in configs)
        {
            size += EntryOverhead + (sizeof(char) * ((long)key.Length + value.Length));
            size += resource.Type == ConfigResourceType.ClientMetrics && key == ClientMetricsConfigs.Match ? PatternBytes * (long)ConfigValues.List(value).Count : 0;
        }

        return size;
    }

    internal static long SizeOf(TopicImage topic) => SizeOf(ConfigResource.Topic(topic.Name), topic.Configs);
}
