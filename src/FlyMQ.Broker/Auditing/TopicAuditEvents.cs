using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Records;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>The audit trail's events about topics.</summary>
public static class TopicAuditEvents
{
    public static AuditEvent Created(NewTopic topic, AuditOrigin by) => new(AuditType.TopicCreate, by, ResourceOf(topic.Name), "Create")
    {
        Changes =
        [
            new("partitions", null, Text(topic.Assignments.Length)),
            new("replication.factor", null, Text(topic.Assignments[0].Length)),
            .. ConfigAuditEvents.Differences(ConfigResourceType.Topic, ImmutableDictionary<string, string>.Empty, topic.Configs, named: []),
        ],
    };

    /// <param name="address">The source cluster's folder in the bucket.</param>
    public static AuditEvent Restored(NewTopic topic, TopicImage source, string address, AuditOrigin by)
    {
        var created = Created(topic, by);
        return new(AuditType.TopicCreate, by, ResourceOf(topic.Name), "Restore")
        {
            Changes = [new("source", null, address), new("source.topic", null, source.Name), new("source.topic.id", null, KafkaUuid.ToText(source.Id)), .. created.Changes],
        };
    }

    public static AuditEvent Deleted(string name, AuditOrigin by) => new(AuditType.TopicDelete, by, ResourceOf(name), "Delete");

    public static AuditEvent Grown(string name, int before, int after, AuditOrigin by) =>
        new(AuditType.TopicModify, by, ResourceOf(name), "Alter") { Changes = [new("partitions", Text(before), Text(after))] };

    public static AuditEvent Reassigned(TopicImage topic, Reassignment move, AuditOrigin by)
    {
        var before = topic.Partitions[move.Id.Partition];
        return new(AuditType.TopicModify, by, ResourceOf(topic.Name), move.Target is null ? "CancelReassignment" : "Reassign")
        {
            Changes = [new($"partition.{Text(move.Id.Partition)}.replicas", string.Join(',', before.Target), string.Join(',', move.Target ?? before.FormerOrder))],
        };
    }

    /// <summary>Records were deleted, so partitions start at later offsets.</summary>
    public static AuditEvent Cut(string name, IReadOnlyList<(int Partition, Offset Before, Offset After)> starts, AuditOrigin by) =>
        new(starts.All(s => s.Before == s.After) ? AuditType.RequestUnchanged : AuditType.TopicModify, by, ResourceOf(name), "DeleteRecords")
        {
            Changes = [.. starts.Select(s => new AuditChange($"partition.{Text(s.Partition)}.start.offset", Text(s.Before.Value), Text(s.After.Value)))],
        };

    private static string ResourceOf(string topic) => "Topic:" + topic;

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
