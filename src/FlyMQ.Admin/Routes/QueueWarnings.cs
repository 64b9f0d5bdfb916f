using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.ShareGroups.Letters;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Routes;

/// <summary>Warns of a share group's keys and subscriptions that are valid, and do not do what their user expects.</summary>
/// <remarks>They are not refused, because the topic or the other key may be set next.</remarks>
internal static class QueueWarnings
{
    public static IEnumerable<Finding> OfMissingTopics(AdminCall call, IEnumerable<string> subscribed) =>
        (
            from name in subscribed.Order(StringComparer.Ordinal)
            where call.Image.TopicOrNull(name) is null && call.May(AclOperation.Describe, Resource.Topic(name))
            select new Finding(
                "missing_topic",
                $"Workers subscribe to {name}, and there is no such topic.",
                [],
                "Correct the name in the workers, or create the topic. It is then read from its start."
            )
        ).Take(Listed);

    /// <summary>The finding about a dead-letter topic that takes no letters; none for one that does.</summary>
    public static IEnumerable<Finding> OfDeadLetterTopic(AdminCall call, string name)
    {
        if (
            name.Length == 0
            || DeadLetterTopics.ObstacleOf(name, call.Image, call.Node.Configs) is not var (kind, reason)
            || (kind != LetterObstacle.Name && !call.May(AclOperation.Describe, Resource.Topic(name)))
        )
        {
            yield break;
        }

        const string enable = $"{ShareConfigs.TakesDeadLetters}=true";
        var (next, commands) = kind switch
        {
            LetterObstacle.Name => ($"Give the group another {ShareConfigs.DeadLetterTopic}.", Array.Empty<string>()),
            LetterObstacle.Mirrored => (
                "Promote it together with the group's topics. Until they are promoted, nothing has to be done.",
                []
            ),
            LetterObstacle.Missing => ("Create the topic.", Topics("create", enable)),
            LetterObstacle.NotEnabled => ("Set that key of the topic.", Topics("alter", enable)),
            _ => ("Set that key of the topic, or name another topic.", Topics("alter", "cleanup.policy=delete")),
        };
        yield return new Finding(
            JobCauses.UnfitTopic,
            $"Dead letters cannot be written to {name}.",
            [reason, "Records that are given up stay unfinished until they can."],
            next
        )
        {
            Commands = commands,
        };

        string[] Topics(string verb, string config) => [.. Command(["topics", verb], name, "--config", config)];
    }

    /// <summary>The sentences that follow the summary of a change to a group's keys. Asked before it is made.</summary>
    public static async Task<string> OfChangeAsync(AdminCall call, string id, ChangeConfigs change)
    {
        var letters = change.Configs.GetValueOrDefault(ShareConfigs.DeadLetterTopic)?.Trim() ?? "";
        IEnumerable<string> warnings =
        [
            .. await OfGroupAsync(call, id, change),
            .. OfBackoff(call, id, change),
            .. OfDeadLetterTopic(call, letters)
                .Select(one =>
                    $"{one.Summary} {one.Evidence[0]}{string.Concat(one.Commands.Select(c => $" Run: {c}"))}"
                ),
        ];
        return string.Concat(warnings.Select(warning => $" Warning: {warning}"));
    }

    private static IEnumerable<string> OfBackoff(AdminCall call, string id, ChangeConfigs change)
    {
        var mayRead = call.May(AclOperation.DescribeConfigs, Resource.Group(id));
        long? Of(string key) =>
            long.TryParse(
                change.Configs.TryGetValue(key, out var text) ? text ?? call.Node.Configs.ShareDefault(key)
                    : mayRead ? call.Node.Configs.ShareGroup(call.Image, id, key)
                    : null,
                CultureInfo.InvariantCulture,
                out var number
            )
                ? number
                : null;
        var (first, longest) = (Of(ShareConfigs.Backoff), Of(ShareConfigs.MaxBackoff));
        return change.Configs.Keys.Any(key => key is ShareConfigs.Backoff or ShareConfigs.MaxBackoff) && first > longest
            ? [$"{ShareConfigs.MaxBackoff} is {longest}, so no record waits as long as {ShareConfigs.Backoff} says."]
            : [];
    }

    private static async Task<string[]> OfGroupAsync(AdminCall call, string id, ChangeConfigs change)
    {
        if (
            !change.Configs.Any(config => config.Value is not null && ShareConfigs.Has(config.Key))
            || !call.May(AclOperation.Describe, Resource.Group(id))
        )
        {
            return [];
        }

        try
        {
            var (_, group) = await GroupRoutes.DescribeAsync(call, id);
            if (group is { Type: not DescribedGroup.Share })
            {
                return [$"It is a {group.Type} group, and such keys apply only to share groups."];
            }

            var moves =
                change.Configs.GetValueOrDefault(ShareConfigs.Reset) is { } reset and not "latest"
                && reset != call.Node.Configs.ShareGroup(call.Image, id, ShareConfigs.Reset);
            return group is not null && moves && (await ShareOffsets.StartsAsync(call, id)).Count > 0
                ?
                [
                    $"The group has begun to read, and {ShareConfigs.Reset} moves none of its positions. "
                        + "For earlier records, stop its workers and use: flymq-cli groups reset",
                ]
                : [];
        }
        catch (ApiException error) when (error.IsTransient)
        {
            // The change needs no coordinator.
            return ["The group's coordinator does not answer, so it is not known whether these keys apply."];
        }
    }
}
