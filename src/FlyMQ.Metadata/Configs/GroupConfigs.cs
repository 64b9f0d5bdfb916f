using System.Globalization;
using static FlyMQ.Metadata.Configs.ConfigRule;
using static FlyMQ.Metadata.Configs.ConfigType;

namespace FlyMQ.Metadata.Configs;

/// <summary>
/// The keys of a group (KIP-848, KIP-932, KIP-1071). Classic groups take their timeouts from their members. The keys of streams groups
/// are kept and checked, so that tools find them, without effect. Their ranges are those of a broker of Kafka's at its defaults.
/// </summary>
public static class GroupConfigs
{
    public const string AssignmentInterval = "consumer.assignment.interval.ms", HeartbeatInterval = "consumer.heartbeat.interval.ms", SessionTimeout = "consumer.session.timeout.ms";

    /// <summary>The keys that two broker keys limit.</summary>
    private static readonly string[] Limited = [AssignmentInterval, HeartbeatInterval, SessionTimeout, .. ShareConfigs.Limited];

    public static readonly ConfigTable Table = new(
        "group",
        [
        .. ShareConfigs.Keys,
        Of(AssignmentInterval, Int, "1000", AtLeast(0), "The least time between two assignments of a consumer group, in milliseconds."),
        Of("consumer.assignor.offload.enable", ConfigType.Boolean, "true", Any, "Whether a consumer group's assignment is computed beside the coordinator's work."),
        Of(HeartbeatInterval, Int, "500", AtLeast(1), "How often members of a consumer group send heartbeats, in milliseconds."),
        Of(SessionTimeout, Int, "45000", AtLeast(1), "A member of a consumer group that is silent for so long is removed, in milliseconds."),
        Of("share.assignment.interval.ms", Int, "1000", Within(AtLeast(0), 0, 15_000), "The least time between two assignments of a share group, in milliseconds."),
        Of("share.assignor.offload.enable", ConfigType.Boolean, "true", Any, "Whether a share group's assignment is computed beside the coordinator's work."),
        Of("streams.acceptable.recovery.lag", Long, "10000", AtLeast(0), "How many records a streams task's state may be behind for its owner to count as caught up."),
        Of("streams.assignment.interval.ms", Int, "1000", Within(AtLeast(0), 0, 15_000), "The least time between two assignments of a streams group, in milliseconds."),
        Of("streams.assignor.name", ConfigType.String, null, OneOf("sticky"), "The assignor of a streams group; none for the broker's first."),
        Of("streams.assignor.offload.enable", ConfigType.Boolean, "true", Any, "Whether a streams group's assignment is computed beside the coordinator's work."),
        Of("streams.heartbeat.interval.ms", Int, "5000", Within(AtLeast(1), 5_000, 15_000), "How often members of a streams group send heartbeats, in milliseconds."),
        Of("streams.initial.rebalance.delay.ms", Int, "3000", AtLeast(0), "How long a new streams group waits for more members before its first assignment, in milliseconds."),
        Of("streams.num.standby.replicas", Int, "0", Within(AtLeast(0), 0, 2), "How many copies of each task's state a streams group keeps ready."),
        Of("streams.num.warmup.replicas", Int, "2", Within(AtLeast(0), 0, 20), "How many tasks of a streams group may warm up on another member at one time."),
        Of("streams.rack.aware.assignment.tags", List, "", Any, "The client tags that tell apart where members of a streams group run."),
        Of("streams.session.timeout.ms", Int, "45000", Within(AtLeast(1), 45_000, 60_000), "A member of a streams group that is silent for so long is removed, in milliseconds."),
        Of("streams.task.offset.interval.ms", Int, "60000", Within(AtLeast(1), 15_000, int.MaxValue), "How often members of a streams group report how far their tasks are, in milliseconds."),
        ]);

    /// <summary>The reason why well-formed values for consumer groups and share groups are beyond the broker's limits; null if they are not.</summary>
    /// <param name="type">The kind of resource that gets the values.</param>
    /// <param name="settings">All of its values after a change.</param>
    /// <param name="changed">The keys that the change names.</param>
    /// <param name="brokerValue">Gives the value of a broker key.</param>
    public static string? LimitProblem(ConfigResourceType type, IReadOnlyDictionary<string, string> settings, IReadOnlySet<string> changed, Func<string, int> brokerValue)
    {
        var prefix = type == ConfigResourceType.Group ? "" : "group.";
        int ValueOf(string key) => settings.TryGetValue(prefix + key, out var text) ? int.Parse(text, CultureInfo.InvariantCulture) : brokerValue($"group.{key}");

        foreach (var key in Limited.Where(key => changed.Contains(prefix + key) && settings.ContainsKey(prefix + key)))
        {
            var name = key.IndexOf('.', StringComparison.Ordinal);
            var (min, max) = ($"group.{key.Insert(name, ".min")}", $"group.{key.Insert(name, ".max")}");
            if (ValueOf(key) < brokerValue(min) || ValueOf(key) > brokerValue(max))
            {
                return $"Invalid value {ValueOf(key)} for configuration {prefix}{key}: Value must be between {brokerValue(min)} ({min}) and {brokerValue(max)} ({max})";
            }
        }

        string? OrderProblem(string interval, string timeout) =>
            (changed.Contains(interval) || changed.Contains(timeout)) && type == ConfigResourceType.Group && ValueOf(timeout) <= ValueOf(interval) ? $"{timeout} must be greater than {interval}." : null;

        return OrderProblem(HeartbeatInterval, SessionTimeout) ?? OrderProblem(ShareConfigs.HeartbeatInterval, ShareConfigs.SessionTimeout);
    }

    private static ConfigKey Of(string name, ConfigType type, string? @default, ConfigRule rule, string about) =>
        new(name, type, @default, rule, about) { NoEffectYet = !Limited.Contains(name), BrokerSynonyms = name == "streams.assignor.name" ? [] : [new BrokerSynonym($"group.{name}")] };
}
