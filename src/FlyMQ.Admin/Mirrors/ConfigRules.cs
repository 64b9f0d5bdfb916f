using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Decides the configuration of a mirrored topic. Pure.</summary>
/// <param name="hasBucket">Topics can be tiered here.</param>
internal sealed class ConfigRules(ClusterImage image, ConfigResolver resolver, bool hasBucket)
{
    private const string LeftOut = "config_left_out";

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
        foreach (var config in source.Configs)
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
            else if (key.Name.EndsWith(".throttled.replicas", StringComparison.Ordinal))
            {
                LeaveOut(config, "It names the source's brokers.");
            }
            else if (!config.IsOwn && !(DecidesRecords(key.Name) && value != Inherited(key)))
            {
                // The safety of a topic is not lowered because the source leaves it to its brokers.
                configs.RemoveRange(key.Name == "min.insync.replicas" ? [] : [key.Name]);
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
                LeaveOut(config, problem);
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

        string? Inherited(ConfigKey key) => resolver.Inherited(image, ConfigResource.Topic(source.Name), key);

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

    /// <summary>These keys say which records a topic takes and keeps. So they are copied even if its brokers set them.</summary>
    private static bool DecidesRecords(string key) =>
        key
            is "cleanup.policy"
                or "retention.ms"
                or "retention.bytes"
                or "delete.retention.ms"
                or "min.compaction.lag.ms"
                or "max.compaction.lag.ms"
                or "max.message.bytes"
                or "message.timestamp.type";

    private static bool IsOfTiering(string key) =>
        key.StartsWith("remote.", StringComparison.Ordinal) || key.StartsWith("local.", StringComparison.Ordinal);

    private static string? ProblemOf(ConfigKey key, string value, int replicas) =>
        key.Problem(value)
        ?? (
            key.Name == "min.insync.replicas" && int.Parse(value, CultureInfo.InvariantCulture) > replicas
                ? $"The topic's replication factor is {replicas} here."
                : null
        );
}
