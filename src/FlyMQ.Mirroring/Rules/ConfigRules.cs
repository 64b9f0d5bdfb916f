using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;
using static FlyMQ.Broker.Topics.MirroredConfigs;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Decides the configuration of a mirrored topic. Pure.</summary>
/// <param name="hasBucket">Topics can be tiered here.</param>
internal sealed class ConfigRules(ClusterImage image, ConfigResolver resolver, bool hasBucket)
{
    private const string LeftOut = "config_left_out",
        MinInsync = "min.insync.replicas",
        TimestampDifference = "message.timestamp.difference.max.ms";

    private static readonly string[] TimestampBounds =
    [
        "message.timestamp.after.max.ms",
        "message.timestamp.before.max.ms",
    ];

    /// <param name="here">The topic's configuration until now. Null for a topic that is to be created.</param>
    /// <returns>Null, and a problem, if a copy would lose records that the source keeps.</returns>
    public ImmutableSortedDictionary<string, string>? Of(
        SourceTopic source,
        ImmutableSortedDictionary<string, string>? here,
        int replicas,
        Findings findings
    )
    {
        var before = here ?? ClusterImage.NoConfigs;
        var configs = before.ToBuilder();
        var isTiered = source.Configs.Any(config => config is { Key: TieringConfigs.Enable, Value: "true" });
        // A source lists these only while they are set.
        configs.RemoveRange(before.Keys.Where(key => TopicConfigs.Table.Find(key) is { IsListedOnlyIfSet: true }));
        foreach (var config in InTodaysKeys(source.Configs).Where(c => c.IsOwn || isTiered || !IsOfTiering(c.Key)))
        {
            if (TopicConfigs.Table.Find(config.Key) is not { } key)
            {
                LeaveOut(config, "FlyMQ has no such key.");
                continue;
            }

            var value = TopicConfigs.Table.Canonical(key.Name, config.Value);
            if (IsOfTiering(key.Name) && (here is not null || !hasBucket))
            {
                if (before.GetValueOrDefault(key.Name) != value)
                {
                    LeaveOut(
                        config,
                        hasBucket ? "Tiering is this cluster's own matter." : "This cluster has no bucket."
                    );
                }
            }
            else if (key.Name == TieringConfigs.Enable && value != "true" && TieringConfigs.IsBackupOn(image))
            {
                LeaveOut(config, "It would take the topic out of this cluster's backup.");
            }
            else if (IsThrottle(key.Name))
            {
                LeaveOut(config, "It names the source's brokers.");
            }
            else if (!config.IsOwn && HoldsUnset(key, value))
            {
                configs.Remove(key.Name);
            }
            else if (ProblemOf(key, value, replicas) is not { } problem)
            {
                configs[key.Name] = value;
            }
            else if (key.Name is "cleanup.policy" or "retention.ms" or "retention.bytes")
            {
                return Refuse(problem);
            }
            else
            {
                configs.Remove(key.Name);
                LeaveOut(config with { IsOwn = true }, problem);
            }
        }

        var wanted = configs.ToImmutable();
        if (ProblemOfTiering(wanted) is not { } conflict)
        {
            return wanted;
        }

        if (here is not null)
        {
            return Refuse(conflict);
        }

        findings.Note(LeftOut, $"{source.Name} is not tiered here. {conflict}", source.Name);
        return wanted.RemoveRange(wanted.Keys.Where(IsOfTiering));

        string? ProblemOfTiering(ImmutableSortedDictionary<string, string> after) =>
            TieringConfigs.Problem(resolver, image, new(Guid.Empty, source.Name, false, [], after), before, hasBucket);

        void LeaveOut(SourceConfig config, string reason)
        {
            if (config.IsOwn)
            {
                findings.Note(LeftOut, $"{config.Key} of {source.Name} is not copied. {reason}", source.Name);
            }
        }

        ImmutableSortedDictionary<string, string>? Refuse(string reason)
        {
            findings.Problem("config_refused", $"The configuration of {source.Name} is refused. {reason}", source.Name);
            return null;
        }
    }

    /// <summary>Kafka before 4.0 has one bound for both directions. It holds where the later keys are missing or have no bound.</summary>
    private static IEnumerable<SourceConfig> InTodaysKeys(IReadOnlyList<SourceConfig> configs)
    {
        if (configs.FirstOrDefault(config => config.Key == TimestampDifference) is not { } old)
        {
            return configs;
        }

        var bounds = TimestampBounds.Select(key =>
            configs.FirstOrDefault(config => config.Key == key && config.Value != $"{long.MaxValue}")
            ?? old with
            {
                Key = key,
            }
        );
        return configs.Where(config => config != old && !TimestampBounds.Contains(config.Key)).Concat(bounds);
    }

    /// <summary>Whether a topic here behaves without a key as it does with the value that the source's brokers give it.</summary>
    private bool HoldsUnset(ConfigKey key, string value)
    {
        var inherited = resolver.Inherited(image, ConfigResource.Topic(""), key);
        if (key.Name == MinInsync && key.Problem(value) is null)
        {
            // The safety of a topic is not lowered because the source leaves it to its brokers.
            return int.Parse(value, CultureInfo.InvariantCulture)
                <= int.Parse(inherited!, CultureInfo.InvariantCulture);
        }

        // Any node may come to lead. One that sets the key for itself may differ from this one.
        var isSetOnBroker = image.Brokers.Keys.Any(node =>
            key.BrokerSynonyms.Any(synonym => image.ConfigsOf(ConfigResource.Broker(node)).ContainsKey(synonym.Name))
        );
        return key.NoEffect || key.NoEffectYet || (value == key.Default && value == inherited && !isSetOnBroker);
    }

    private static string? ProblemOf(ConfigKey key, string value, int replicas) =>
        key.Problem(value)
        ?? (
            key.Name == MinInsync && int.Parse(value, CultureInfo.InvariantCulture) > replicas
                ? $"The topic's replication factor is {replicas} here."
                : null
        );
}
