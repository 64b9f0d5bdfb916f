using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Groups;

/// <summary>
/// Holds dead letters to the rights of the user who has last set a key that says which records go where. That user is
/// stored among the group's keys, under a name that no request can change, and that only a mirror asks for.
/// </summary>
public static class DeadLetterRights
{
    private static readonly string[] Keys =
    [
        ShareConfigs.DeadLetterTopic,
        ShareConfigs.CopiesDeadRecords,
        ShareConfigs.Ttl,
    ];

    /// <summary>Asks whether the client may make a valid change.</summary>
    /// <returns>The error when it may not.</returns>
    public static (ErrorCode Error, string? Message)? Refusal(
        ConfigChange change,
        ClusterImage image,
        ConfigResolver configs,
        RequestContext context
    ) =>
        EffectOf(change, image, configs) is (var topic, SetsUp: true)
        && !context.IsAllowed(AclOperation.Write, Resource.Topic(topic))
            ? (
                ErrorCode.TopicAuthorizationFailed,
                "Not authorized to write to the group's dead-letter topic, which this change needs."
            )
            : null;

    /// <summary>Adds the entry that remembers the client, keeps the last user, or forgets that of a topic which is taken away.</summary>
    public static ConfigChange WithUser(
        ConfigChange change,
        ClusterImage image,
        ConfigResolver configs,
        ClientInfo client
    )
    {
        var (topic, setsUp) = EffectOf(change, image, configs);
        if (setsUp)
        {
            return With(ConfigOperation.Set, PrefixOf(topic) + RememberedUser.Of(client));
        }

        if (!image.ConfigsOf(change.Resource).TryGetValue(ShareConfigs.DeadLetterUser, out var last))
        {
            return change;
        }

        if (topic.Length == 0)
        {
            return With(ConfigOperation.Delete, value: null);
        }

        // Records may still wait for their letters because of keys that this change leaves out.
        return change.ReplaceAll ? With(ConfigOperation.Set, last) : change;

        ConfigChange With(ConfigOperation operation, string? value) =>
            change with
            {
                Entries = change.Entries.Add(new ConfigEntryChange(ShareConfigs.DeadLetterUser, operation, value)),
            };
    }

    /// <summary>The reason why the letters of a group's records in one topic may not be written now; null if they may.</summary>
    public static string? Problem(string group, string source, string topic, ClusterImage image, AccessControl access)
    {
        if (access.Version is null)
        {
            return null;
        }

        var own = image.ConfigsOf(new ConfigResource(ConfigResourceType.Group, group));
        var (stored, prefix) = (own.GetValueOrDefault(ShareConfigs.DeadLetterUser, ""), PrefixOf(topic));
        if (!stored.StartsWith(prefix, StringComparison.Ordinal))
        {
            // The broker's own keys need no rights. Until the upgrade is final, a node that remembers nobody may take a change.
            return !Keys.Any(own.ContainsKey) || MetadataVersions.Of(image) < MetadataVersions.DeadJobs
                ? null
                : Advised("It is not known who has set them up.");
        }

        var user = RememberedUser.Parse(stored[prefix.Length..]);
        if (!access.Allows(user, AclOperation.Write, Resource.Topic(topic)))
        {
            return Advised("The user who has set them up may not write to that topic.");
        }

        return access.Allows(user, AclOperation.Read, Resource.Topic(source))
            ? null
            : Advised("The user who has set them up may not read the records' topic.");
    }

    /// <summary>Whether a text, which may come from another cluster, is the stored user of a topic's letters.</summary>
    public static bool NamesUserOf(string stored, string topic)
    {
        var prefix = PrefixOf(topic);
        try
        {
            return stored.StartsWith(prefix, StringComparison.Ordinal)
                && stored[prefix.Length..] is var user
                && user.Count(c => c == ' ') >= 2
                && RememberedUser.Parse(user).ToString() == user;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static string Advised(string reason) =>
        $"{reason} Set the group's {ShareConfigs.DeadLetterTopic} again, as a user who may read the records and write the letters.";

    /// <returns>The dead-letter topic after the change, empty without one; and whether the client sets its letters up.</returns>
    private static (string Topic, bool SetsUp) EffectOf(ConfigChange change, ClusterImage image, ConfigResolver configs)
    {
        if (change.Resource.Type != ConfigResourceType.Group)
        {
            return ("", false);
        }

        var before = image.ConfigsOf(change.Resource);
        var after = change.ApplyTo(before);
        var topic = after.GetValueOrDefault(ShareConfigs.DeadLetterTopic)
            ?? configs.ShareDefault(ShareConfigs.DeadLetterTopic);
        return (topic, topic.Length > 0 && Keys.Any(key => IsSet(key) || TakesValueOfBroker(key)));

        bool IsSet(string key) =>
            change.Entries.Any(entry => entry.Key == key && entry.Operation == ConfigOperation.Set);

        // Deleting a key can switch on what the group had switched off.
        bool TakesValueOfBroker(string key) =>
            before.ContainsKey(key)
            && !after.ContainsKey(key)
            && configs.ShareDefault(key) != GroupConfigs.Table[key].Default;
    }

    // A user stands for one topic. Otherwise a change that overtakes another could get that one's rights for its own topic.
    private static string PrefixOf(string topic) => $"{Uri.EscapeDataString(topic)} ";
}
