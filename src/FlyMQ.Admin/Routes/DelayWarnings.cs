using System.Globalization;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Routes;

/// <summary>Warns where a share group may delay records for longer than their topic keeps them.</summary>
internal static class DelayWarnings
{
    private const string Retention = "retention.ms";

    /// <summary>The findings for those of a group's topics that the user may describe.</summary>
    public static IEnumerable<Finding> Of(AdminCall call, string id, long maxDelayMs, IEnumerable<string> topics) =>
        (
            from name in topics.Order(StringComparer.Ordinal)
            let topic = call.Image.TopicOrNull(name)
            where topic is not null && call.May(AclOperation.Describe, Resource.Topic(name))
            let config = call.Parts.Configs.TopicConfig(call.Image, topic)
            where config.Delete && IsTooLong(maxDelayMs, config.RetentionMs)
            select FindingOf(id, maxDelayMs, name, config.RetentionMs)
        ).Take(Listed);

    /// <summary>The sentences that follow the summary of an accepted change to a group's keys.</summary>
    public static async Task<string> OfGroupChangeAsync(AdminCall call, string id, ChangeConfigs change)
    {
        if (NumberIn(change, ShareConfigs.MaxDelay) is not (> 0 and var maxDelayMs))
        {
            return "";
        }

        List<string> topics = call.May(AclOperation.Describe, Resource.Group(id))
            ? [.. (await TopicsOfGroupsAsync(call, id))[id].Distinct()]
            : [];
        return topics.Count == 0
            ? $" Give its topics a {Retention} of at least {Time(maxDelayMs / 1000.0)}, or delayed records can be deleted."
            : SentencesOf(Of(call, id, maxDelayMs, topics));
    }

    /// <summary>The sentences that follow the summary of an accepted change to a topic's keys.</summary>
    public static async Task<string> OfTopicChangeAsync(AdminCall call, TopicImage topic, ChangeConfigs change)
    {
        if (
            NumberIn(change, Retention) is not { } retentionMs
            || !call.Parts.Configs.TopicConfig(call.Image, topic).Delete
        )
        {
            return "";
        }

        List<(string Id, long MaxDelayMs)> delaying =
        [
            .. from resource in call.Image.Configs.Keys
            where resource.Type == ConfigResourceType.Group
            let maxDelayMs = long.Parse(
                ShareGroupConfigs.ValueOf(resource.Name, ShareConfigs.MaxDelay, call.Image),
                CultureInfo.InvariantCulture
            )
            where IsTooLong(maxDelayMs, retentionMs) && call.May(AclOperation.Describe, Resource.Group(resource.Name))
            select (resource.Name, maxDelayMs),
        ];
        var topics = delaying.Count == 0 ? null : await TopicsOfGroupsAsync(call, only: null);
        return SentencesOf(
            delaying
                .Where(one => topics![one.Id].Contains(topic.Name))
                .Take(Listed)
                .Select(one => FindingOf(one.Id, one.MaxDelayMs, topic.Name, retentionMs))
        );
    }

    private static bool IsTooLong(long maxDelayMs, long retentionMs) => retentionMs >= 0 && maxDelayMs > retentionMs;

    private static long? NumberIn(ChangeConfigs change, string key) =>
        long.TryParse(change.Configs.GetValueOrDefault(key), CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    private static async Task<ILookup<string, string>> TopicsOfGroupsAsync(AdminCall call, string? only)
    {
        var (reports, _) = await call.ReportsAsync(new ReportRequest(ReportKind.Groups, Group: only));
        return reports
            .SelectMany(report => report.Groups!)
            .SelectMany(one => one.Lags, (one, lag) => (one.Id, lag.Topic))
            .ToLookup(pair => pair.Id, pair => pair.Topic);
    }

    private static string SentencesOf(IEnumerable<Finding> findings) =>
        string.Concat(findings.Select(finding => $" Warning: {finding.Summary} {finding.Evidence[0]}"));

    private static Finding FindingOf(string id, long maxDelayMs, string topic, long retentionMs) =>
        new(
            "delay_above_retention",
            $"Retention can delete delayed records of {topic} before they are due.",
            [
                $"The group {id} has a {ShareConfigs.MaxDelay} of {Time(maxDelayMs / 1000.0)}, and the topic a {Retention} of {Time(retentionMs / 1000.0)}.",
            ],
            $"Raise the topic's {Retention}, or lower the group's {ShareConfigs.MaxDelay}."
        );
}
