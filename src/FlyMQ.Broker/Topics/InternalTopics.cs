using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker.Topics;

/// <summary>
/// The requirements of the brokers' own topics. Clients may configure <c>__consumer_offsets</c> within them; only brokers create the others.
/// </summary>
public static class InternalTopics
{
    /// <summary>Each partition of <c>__consumer_offsets</c> has a shard, which takes memory. Only the operator may ask for more of them.</summary>
    private const int OffsetsPartitionsOfClient = 200;

    private const string CleanupPolicy = "cleanup.policy", MaxMessageBytes = "max.message.bytes";
    private const long HourMs = 3_600_000;

    private static readonly ImmutableHashSet<string> BrokersOnly =
        ImmutableHashSet.Create(StringComparer.Ordinal, "__transaction_state", "__share_group_state", "__cluster_metadata");

    /// <summary>
    /// Why no client may create a topic of this name; null when one may. A topic of the brokers would lack what its coordinator expects of it. A name that collides with one would keep the brokers from creating theirs.
    /// </summary>
    public static string? ProblemOfName(string topic) => ClusterImage.Fold(topic) switch
    {
        var own when own != topic && (own == TopicNames.ConsumerOffsets || BrokersOnly.Contains(own)) => $"Topic '{topic}' collides with the brokers' own topic {own}.",
        var own when BrokersOnly.Contains(own) => $"Topic '{topic}' is one of the brokers' own: no client can create it.",
        _ => null,
    };

    /// <summary>The configuration that <c>__consumer_offsets</c> is created with. The creating client's own settings override it.</summary>
    public static ImmutableSortedDictionary<string, string> OffsetsConfigs(TopicDefaults defaults) => ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal)
        .Add(CleanupPolicy, "compact")
        .Add("compression.type", "producer")
        .Add("segment.bytes", defaults.OffsetsSegmentBytes.ToString(CultureInfo.InvariantCulture));

    /// <summary>Why a client cannot create <c>__consumer_offsets</c> with so many partitions; null when it can.</summary>
    public static string? ProblemOfOffsetsPartitions(int partitions, TopicDefaults defaults) => Math.Max(OffsetsPartitionsOfClient, defaults.OffsetsPartitions) is var max && partitions > max
        ? Text("The number of partitions", $"{partitions}", $"at most {max} (offsets.topic_num_partitions raises that)", "each takes memory for its groups")
        : null;

    /// <summary>Why committed offsets would be lost or refused with these configurations; null when they would not, and for every other topic.</summary>
    /// <param name="topic">Its name.</param>
    /// <param name="configs">All that is set on the topic, with valid values.</param>
    /// <param name="before">The configurations until now. They may come from a version that accepted more.</param>
    /// <param name="replicationFactor">The topic's replicas.</param>
    public static string? Problem(string topic, ImmutableSortedDictionary<string, string> configs, ImmutableSortedDictionary<string, string> before, int replicationFactor)
    {
        if (topic != TopicNames.ConsumerOffsets)
        {
            return null;
        }

        var policy = configs.GetValueOrDefault(CleanupPolicy, "delete");
        return policy != "compact" ? Text(CleanupPolicy, policy, "compact", "committed offsets are kept by group, whatever their age")
            : Number(MaxMessageBytes) switch
            {
                < TopicConfigMapping.LowestInternalMessageBytes and var bytes => Text(MaxMessageBytes, $"{bytes}", MessageRange, "the state of a large group would not fit"),
                > TopicConfigMapping.HighestInternalMessageBytes and var bytes when before.GetValueOrDefault(MaxMessageBytes) != configs[MaxMessageBytes] =>
                    Text(MaxMessageBytes, $"{bytes}", MessageRange, "a small request may have the whole state of its group written"),
                _ => null,
            }
            ?? Below("message.timestamp.before.max.ms", HourMs, "commits would be refused for their time")
            ?? Below("message.timestamp.after.max.ms", HourMs, "commits would be refused for their time")
            ?? (Number("min.insync.replicas") is { } min && min > replicationFactor
                ? Text("min.insync.replicas", $"{min}", $"at most {replicationFactor}, its replicas", "every commit would be refused")
                : null);

        long? Number(string key) => configs.TryGetValue(key, out var value) ? long.Parse(value, CultureInfo.InvariantCulture) : null;

        string? Below(string key, long min, string reason) => Number(key) is { } value && value < min ? Text(key, $"{value}", $"{min} or more", reason) : null;
    }

    private static string MessageRange => $"{TopicConfigMapping.LowestInternalMessageBytes} to {TopicConfigMapping.HighestInternalMessageBytes}";

    private static string Text(string key, string value, string accepted, string reason) =>
        $"{key} is {value}; accepted for {TopicNames.ConsumerOffsets}: {accepted}, because {reason}.";
}
