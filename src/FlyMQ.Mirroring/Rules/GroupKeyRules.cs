using FlyMQ.Broker.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Decides which of a source's keys a group gets. A key that was changed here stays. Pure.</summary>
/// <param name="isMirrored">Whether a topic is the mirror's, or has been.</param>
/// <param name="hasRules">Access rules are enforced here.</param>
internal sealed class GroupKeyRules(
    ClusterImage image,
    ConfigResolver resolver,
    Func<string, bool> isMirrored,
    bool hasRules,
    Findings findings
)
{
    public const string LeftOut = "group_keys_left_out";

    /// <returns>Null if there is nothing to change.</returns>
    public ConfigChange? ChangeOf(SourceGroup group)
    {
        if (group.Keys is null)
        {
            return null;
        }

        var resource = new ConfigResource(ConfigResourceType.Group, group.Id);
        var here = image.ConfigsOf(resource);
        var (wanted, copied) = (Wanted(group, resource), MirroredGroupKeys.CopiedOf(here));
        List<ConfigEntryChange> entries = [];
        foreach (var key in wanted.Keys.Union(copied.Keys).Order(StringComparer.Ordinal).ToList())
        {
            var (now, value) = (here.GetValueOrDefault(key), wanted.GetValueOrDefault(key));
            if (now != value && now != copied.GetValueOrDefault(key))
            {
                if (key != ShareConfigs.DeadLetterUser)
                {
                    findings.Note(
                        "group_key_changed_here",
                        $"{key} of the group {group.Id} was changed here, and stays. The source has {value ?? "none"}.",
                        group: group.Id
                    );
                }

                continue;
            }

            Change(key, value);
            copied.Remove(key);
            if (value is not null)
            {
                copied[key] = value;
            }
        }

        Change(MirroredGroupKeys.Key, MirroredGroupKeys.TextOf(copied));
        var change = new ConfigChange(resource, ReplaceAll: false, [.. entries]);
        NoteLetters(group.Id, change.ApplyTo(here));
        return entries.Count == 0 ? null : change;

        void Change(string key, string? value)
        {
            if (here.GetValueOrDefault(key) != value)
            {
                entries.Add(new(key, value is null ? ConfigOperation.Delete : ConfigOperation.Set, value));
            }
        }
    }

    private Dictionary<string, string> Wanted(SourceGroup group, ConfigResource resource)
    {
        Dictionary<string, string> wanted = [];
        foreach (var (name, text, level) in group.Keys!.Where(key => key.Key != ShareConfigs.DeadLetterUser))
        {
            var key = GroupConfigs.Table.Find(name);
            var value = GroupConfigs.Table.Canonical(name, text);
            if (
                level != ConfigSource.Group
                && (key is null or { NoEffectYet: true } || value == resolver.Inherited(image, resource, key))
            )
            {
                continue;
            }

            if ((key is null ? "FlyMQ has no such key." : key.Problem(value)) is { } problem)
            {
                findings.Note(LeftOut, $"{name} of the group {group.Id} is not copied. {problem}", group: group.Id);
                continue;
            }

            wanted[name] = value;
        }

        // A group is held to the limits when it runs.
        if (
            GroupConfigs.LimitProblem(resource.Type, wanted, wanted.Keys.ToHashSet(), k =>
                resolver.BrokerInt(image, k)
            ) is
            { } beyond
        )
        {
            findings.Note(LeftOut, $"The group {group.Id} is held to this cluster's limits. {beyond}", group: group.Id);
        }

        // A source may name a user only for a topic whose records it decides anyway. That user needs the rights here.
        if (
            group.Keys!.FirstOrDefault(key => key.Key == ShareConfigs.DeadLetterUser) is { Value: var user }
            && TopicOfLetters(wanted) is var topic
            && isMirrored(topic)
            && DeadLetterRights.NamesUserOf(user, topic)
        )
        {
            wanted[ShareConfigs.DeadLetterUser] = user;
        }

        return wanted;
    }

    private string TopicOfLetters(IReadOnlyDictionary<string, string> keys) =>
        keys.GetValueOrDefault(ShareConfigs.DeadLetterTopic) ?? resolver.ShareDefault(ShareConfigs.DeadLetterTopic);

    private void NoteLetters(string group, IReadOnlyDictionary<string, string> keys)
    {
        if (keys.GetValueOrDefault(ShareConfigs.DeadLetterTopic) is not { Length: > 0 } topic)
        {
            return;
        }

        var advice =
            !isMirrored(topic) && image.TopicOrNull(topic) is null
                ? $"{topic} is not here. Let the mirror copy it, or create it."
            : hasRules && !DeadLetterRights.NamesUserOf(keys.GetValueOrDefault(ShareConfigs.DeadLetterUser, ""), topic)
                ? $"It is not known whose rights they have. Set its {ShareConfigs.DeadLetterTopic} again here, as a user who may read the records and write the letters."
            : null;
        if (advice is not null)
        {
            findings.Note(
                "dead_letters_wait",
                $"The dead letters of the group {group} would wait. {advice}",
                topic,
                group
            );
        }
    }
}
