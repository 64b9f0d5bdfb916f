using System.Collections.Immutable;
using FlyMQ.Base.Text;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol;

namespace FlyMQ.Mirroring.Rules;

/// <summary>What has to change here, so that the topics are like the source's.</summary>
public sealed class TopicChanges
{
    public List<(SourceTopic Source, ImmutableSortedDictionary<string, string> Configs)> New { get; } = [];

    public List<(TopicImage Topic, int Partitions)> Grown { get; } = [];

    public List<ConfigChange> Configured { get; } = [];

    /// <summary>Topics whose source has another id now, and which have partitions that have not stopped yet.</summary>
    public List<TopicImage> Recreated { get; } = [];
}

/// <summary>Compares a mirror's topics with those of its source. Pure.</summary>
/// <param name="replicas">The replication factor of new topics.</param>
internal sealed class TopicRules(ClusterImage image, MirrorImage mirror, ConfigRules configs, int replicas)
{
    private readonly Func<string, bool> _isNew = NewNames(mirror);

    /// <summary>Tells whether a mirror would begin to copy a topic that it does not have.</summary>
    public static Func<string, bool> NewNames(MirrorImage mirror)
    {
        var pattern = TextPattern.ForTopics(mirror.Settings.TopicPattern)!;
        return name =>
            !mirror.IsPromoted && !mirror.Ended.ContainsKey(name) && !IsInternal(name) && pattern.IsMatch(name);
    }

    /// <summary>Whether the mirror copies a topic now, or would begin to.</summary>
    public bool IsWanted(string name) => OwnOrNull(name) is { } topic ? !topic.Mirror!.IsPromoting : _isNew(name);

    /// <param name="sources">The source's topics that are wanted.</param>
    public TopicChanges Compare(IReadOnlyList<SourceTopic> sources, Findings findings)
    {
        var changes = new TopicChanges();
        foreach (var source in sources)
        {
            if (OwnOrNull(source.Name) is { } topic)
            {
                Follow(topic, source, changes, findings);
            }
            else if (IsFree(source.Name, findings) && IsKnown(source, findings))
            {
                if (configs.Of(source, here: null, replicas, findings) is { } wanted)
                {
                    changes.New.Add((source, wanted));
                }
            }
        }

        var own = mirror.TopicIds.Select(id => image.TopicsById[id].Name).Where(IsWanted);
        foreach (var name in own.Except(sources.Select(source => source.Name)).Order(StringComparer.Ordinal))
        {
            findings.Problem(
                "source_topic_missing",
                $"The source has deleted {name}, or the mirror's user may not describe it. The copy stays. "
                    + "Delete it here, or keep it with a forced promotion.",
                name
            );
        }

        return changes;
    }

    // Kafka does not mark the topic of its tiered storage as internal.
    public static bool IsInternal(string name) =>
        name is TopicNames.ConsumerOffsets or "__remote_log_metadata"
        || !TopicNames.IsValid(name)
        || InternalTopics.ProblemOfName(name) is not null;

    private static bool IsKnown(SourceTopic source, Findings findings)
    {
        if (source.Error != ErrorCode.None)
        {
            var (reason, summary) =
                source.Error == ErrorCode.TopicAuthorizationFailed
                    ? (Findings.MissingRight, $"The mirror's user needs DescribeConfigs on the topic {source.Name}.")
                    : (Findings.Unreachable, $"The source cannot describe {source.Name}: {source.Error.KafkaName()}.");
            findings.Problem(reason, summary, source.Name);
        }

        return source.Error == ErrorCode.None;
    }

    private static ConfigChange ChangeOf(TopicImage topic, ImmutableSortedDictionary<string, string> wanted) =>
        new(
            ConfigResource.Topic(topic.Name),
            ReplaceAll: false,
            [
                .. from key in wanted.Keys.Union(topic.Configs.Keys)
                let value = wanted.GetValueOrDefault(key)
                where value != topic.Configs.GetValueOrDefault(key)
                select new ConfigEntryChange(key, value is null ? ConfigOperation.Delete : ConfigOperation.Set, value),
            ]
        );

    private TopicImage? OwnOrNull(string name) =>
        image.TopicOrNull(name) is { } topic && mirror.TopicIds.Contains(topic.Id) ? topic : null;

    private bool IsFree(string name, Findings findings)
    {
        var taken = image.TopicOrNull(name)?.Name ?? image.CollidingTopic(name);
        if (taken is not null)
        {
            findings.Problem(
                Findings.TopicExists,
                $"The topic {taken} exists here, so the source's {name} cannot be copied. "
                    + "A client may have created it by using it. Delete it, or take it out of the mirror's pattern.",
                name
            );
        }

        return taken is null;
    }

    private void Follow(TopicImage topic, SourceTopic source, TopicChanges changes, Findings findings)
    {
        var (mark, count) = (topic.Mirror!, topic.Partitions.Length);
        if (mark.SourceTopicId != source.Id && mark.SourceTopicId != Guid.Empty && source.Id != Guid.Empty)
        {
            changes.Recreated.AddRange(Enumerable.Range(0, count).Any(p => mark[p].Stop is null) ? [topic] : []);
            return;
        }

        // Without ids a cut log is the only sign of another topic, whose retention must not delete the copy.
        if (source.Id == Guid.Empty && mark.Partitions.Values.Any(SavepointRules.IsInDoubt))
        {
            return;
        }

        if (source.Partitions > count)
        {
            changes.Grown.Add((topic, source.Partitions));
        }

        if (
            IsKnown(source, findings)
            && configs.Of(source, topic.Configs, topic.Partitions[0].Target.Length, findings) is { } wanted
            && ChangeOf(topic, wanted) is { Entries.IsEmpty: false } change
        )
        {
            changes.Configured.Add(change);
        }
    }
}
