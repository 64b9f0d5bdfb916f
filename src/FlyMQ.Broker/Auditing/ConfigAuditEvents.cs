using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>The audit trail's events about configurations.</summary>
public static class ConfigAuditEvents
{
    private const string Hidden = "********";

    public static AuditEvent Altered(ClusterImage image, ConfigChange change, AuditOrigin by)
    {
        var before = image.ConfigsOf(change.Resource);
        var after = change.ApplyTo(before);
        AuditChange[] handover = Handover(before, after) is (var last, var next) ? [new(ShareConfigs.DeadLetterUser, last, next)] : [];
        return Altered(change.Resource, [.. Differences(change.Resource.Type, before, after, [.. change.Entries.Select(e => e.Key)]), .. handover], by);
    }

    /// <summary>The dead letters' users before and after a change of a group's keys, in words. Null unless one replaces another.</summary>
    public static (string Last, string Next)? Handover(
        IReadOnlyDictionary<string, string> before,
        IReadOnlyDictionary<string, string> after
    )
    {
        return NameIn(before) is { } last && NameIn(after) is { } next && last != next ? (last, next) : null;

        static string? NameIn(IReadOnlyDictionary<string, string> keys) =>
            keys.GetValueOrDefault(ShareConfigs.DeadLetterUser)?.Split(' ', 4) is [_, var address, _, var principal]
                ? $"{principal} from {address}"
                : null;
    }

    public static AuditEvent Altered(ConfigResource resource, IReadOnlyList<AuditChange> changes, AuditOrigin by) => new(
        resource.Type == ConfigResourceType.Topic ? AuditType.TopicModify : AuditType.ConfigChange, by, $"{resource.Type}:{(resource == ConfigResource.AllBrokers ? "<default>" : resource.Name)}", "AlterConfigs")
    {
        Changes = changes,
    };

    /// <param name="named">The keys of the request. They are listed also if their value stays.</param>
    public static IEnumerable<AuditChange> Differences(ConfigResourceType type, IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after, HashSet<string> named) =>
        from key in before.Keys.Union(after.Keys).Union(named).Order(StringComparer.Ordinal)
        let old = before.GetValueOrDefault(key)
        let now = after.GetValueOrDefault(key)
        where (old != now || named.Contains(key)) && key is not (ShareConfigs.DeadLetterUser or MirroredGroupKeys.Key)
        select ConfigTable.Of(type)?.Find(key) is { Sensitive: true } ? new AuditChange(key, old is null ? null : Hidden, now is null ? null : Hidden) : new AuditChange(key, old, now);
}
