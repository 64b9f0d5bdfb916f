using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>The audit trail's events about topics.</summary>
internal static class TopicAuditEvents
{
    private const string Hidden = "********";

    public static AuditEvent Created(NewTopic topic, AuditOrigin by) => new(AuditType.TopicCreate, by, ResourceOf(topic.Name), "Create")
    {
        Changes =
        [
            new("partitions", null, Text(topic.Assignments.Length)),
            new("replication.factor", null, Text(topic.Assignments[0].Length)),
            .. Differences(ImmutableDictionary<string, string>.Empty, topic.Configs, named: []),
        ],
    };

    public static AuditEvent Deleted(string name, AuditOrigin by) => new(AuditType.TopicDelete, by, ResourceOf(name), "Delete");

    public static AuditEvent Grown(string name, int before, int after, AuditOrigin by) =>
        new(AuditType.TopicModify, by, ResourceOf(name), "Alter") { Changes = [new("partitions", Text(before), Text(after))] };

    /// <returns>Null for other resources than topics.</returns>
    public static AuditEvent? Altered(ClusterImage image, ConfigChange change, AuditOrigin by)
    {
        if (change.Resource.Type != ConfigResourceType.Topic)
        {
            return null;
        }

        var before = image.ConfigsOf(change.Resource);
        return new(AuditType.TopicModify, by, ResourceOf(change.Resource.Name), "AlterConfigs") { Changes = [.. Differences(before, change.ApplyTo(before), [.. change.Entries.Select(e => e.Key)])] };
    }

    private static string ResourceOf(string topic) => "Topic:" + topic;

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    /// <param name="named">The keys of the request. They are listed also if their value stays.</param>
    private static IEnumerable<AuditChange> Differences(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after, HashSet<string> named) =>
        from key in before.Keys.Union(after.Keys).Union(named).Order(StringComparer.Ordinal)
        let old = before.GetValueOrDefault(key)
        let now = after.GetValueOrDefault(key)
        where old != now || named.Contains(key)
        select TopicConfigs.Table.Find(key) is { Sensitive: true } ? new AuditChange(key, old is null ? null : Hidden, now is null ? null : Hidden) : new AuditChange(key, old, now);
}
