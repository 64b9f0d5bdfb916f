using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// The values that topics take from their nodes. The catalog and the trash keep them, because a restore may meet other
/// files and other cluster keys. Pure.
/// </summary>
public static class InheritedConfigs
{
    private const string Policy = "cleanup.policy";
    private const string MinInSync = "min.insync.replicas";

    private static IEnumerable<ConfigKey> Keys =>
        TopicConfigs.Table.Keys.Where(key =>
            key is { BrokerSynonyms.Count: > 0, NoEffectYet: false, Name: not TieringConfigs.Enable }
        );

    /// <summary>The values of one node: those that decide what is deleted, and the others unless they are built in.</summary>
    public static ImmutableSortedDictionary<string, string> Of(ConfigResolver node, ClusterImage image) =>
        ValuesOf(node, image, entry =>
            entry.Key.Name is Policy or "retention.ms" or "retention.bytes" || entry.Value != entry.Key.Default
        );

    /// <summary>The values that held for a topic of an image or of its trash; null if they were not kept.</summary>
    public static ImmutableSortedDictionary<string, string>? KeptFor(ClusterImage source, Guid topicId) =>
        source.Tiers?.Trash.Find(topicId) is { } deleted ? deleted.Inherited : source.Tiers?.Inherited;

    /// <summary>The keys that a restored topic sets itself: its own, and those that it would inherit differently now.</summary>
    /// <param name="source">Has the topic, perhaps in its trash.</param>
    /// <param name="node">The node that restores.</param>
    /// <param name="target">The image that gets the topic.</param>
    public static ImmutableSortedDictionary<string, string> ForRestore(
        ClusterImage source,
        TopicImage topic,
        ConfigResolver node,
        ClusterImage target
    )
    {
        var kept = KeptFor(source, topic.Id);
        var known = kept ?? SetInCluster(source);
        var (configs, resource) = (topic.Configs, ConfigResource.Topic(topic.Name));
        foreach (var key in Keys.Where(key => !topic.Configs.ContainsKey(key.Name)))
        {
            var held = known.GetValueOrDefault(key.Name) ?? (kept is null ? null : key.Default);
            if (held is not null && IsNeeded(key.Name, held, node.Inherited(target, resource, key)))
            {
                configs = configs.Add(key.Name, held);
            }
        }

        return configs;
    }

    /// <summary>A topic's own keys ask for compaction. A <see cref="RetentionHold"/> stops any other.</summary>
    public static bool AsksForCompaction(IReadOnlyDictionary<string, string> overrides) =>
        overrides.TryGetValue(Policy, out var policy) && Compacts(policy);

    private static bool Compacts(string policy) => ConfigValues.List(policy).Contains("compact");

    private static bool IsNeeded(string key, string held, string? now) =>
        key switch
        {
            Policy when Compacts(held) => true,
            // The 1 of a single node would weaken acks=all in a cluster.
            MinInSync => int.Parse(held, CultureInfo.InvariantCulture) > int.Parse(now!, CultureInfo.InvariantCulture),
            _ => held != now,
        };

    // The nodes' files are not in an image.
    private static ImmutableSortedDictionary<string, string> SetInCluster(ClusterImage image) =>
        ValuesOf(new ConfigResolver(image.Brokers.Keys.FirstOrDefault(), ClusterImage.NoConfigs), image, entry =>
            entry.Source != ConfigSource.Default
        );

    private static ImmutableSortedDictionary<string, string> ValuesOf(
        ConfigResolver node,
        ClusterImage image,
        Func<ConfigEntry, bool> isWanted
    ) =>
        ClusterImage.NoConfigs.AddRange(
            node.DescribeTopic(image, ClusterImage.NoConfigs)
                .IntersectBy(Keys.Select(key => key.Name), entry => entry.Key.Name)
                .Where(entry => entry.Value is not null && isWanted(entry))
                .Select(entry => KeyValuePair.Create(entry.Key.Name, entry.Value!))
        );
}

/// <summary>The controller tells its <see cref="InheritedConfigs"/>. It needs <see cref="MetadataVersions.Backups"/>.</summary>
public sealed record NoteInheritedConfigs(Guid Id, ImmutableSortedDictionary<string, string> Values)
    : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.NoteInheritedConfigs;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.Map(Values);

    internal static NoteInheritedConfigs Read(Guid id, ref MetadataReader reader) => new(id, reader.Map());

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is { } tiers)
        {
            edit.SetTiers(tiers with { Inherited = Values });
        }

        return CommandResult.Ok;
    }
}
