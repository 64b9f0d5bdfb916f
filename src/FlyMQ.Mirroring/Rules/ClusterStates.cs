using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Mirroring.Rules;

/// <summary>One kind of state that a cluster has.</summary>
/// <param name="Kind">A code that does not change between versions.</param>
/// <param name="Places">Where it is kept, by the names that <c>ClusterStatesTests</c> collects.</param>
/// <param name="Behind">Says what of it a mirror leaves behind. Null if all follows, or if no user would miss it.</param>
public sealed record ClusterState(string Kind, string[] Places, Func<MirrorSettings, string?> Behind);

/// <summary>Every kind of state that a cluster has, and whether it follows a mirror's source. It never asks the source.</summary>
public static class ClusterStates
{
    public static IReadOnlyList<ClusterState> All { get; } =
    [
        Follows(
            "topics",
            "Image.Topics",
            "Image.TopicsById",
            "Image.TopicByFoldedName",
            "Topic.Id",
            "Topic.FormerIds",
            "Topic.Name",
            "Topic.IsInternal"
        ),
        Follows("topic_configs", "Topic.Configs", "Configs.Topic"),
        new("other_topics", [], mirror =>
            mirror.TopicPattern == ".*" ? null : $"Topics that do not match {mirror.TopicPattern}."
        ),
        new("group_offsets", ["Record.OffsetCommitValue"], mirror => mirror.GroupPattern switch
            {
                null => "The offsets of all groups. They follow with --groups.",
                ".*" => null,
                var pattern => $"Groups that do not match {pattern}.",
            }),
        new(
            "share_groups",
            [
                "Record.ShareHeadValue",
                "Record.ShareJobsValue",
                "Record.SharePageValue",
                "Record.ShareTopicValue",
                "Configs.Group",
            ],
            mirror =>
                mirror.GroupPattern is null
                    ? "The keys of all groups, and the jobs of share groups. They follow with --groups."
                    : "Only if the source is a Kafka or a FlyMQ 0.2.0: which jobs after a share group's first unfinished one are done or dead. They then run again."
        ),
        new("schemas", ["Image.Schemas"], mirror =>
            mirror.CopiesSchemas
                ? "The global mode of the schema registry."
                : "Schemas, so records that name one cannot be decoded here. They follow with --schemas, or --schemas-from URL."
        ),
        new("users", ["Image.Users"], mirror =>
            mirror.CopiesUsers
                ? "The password of admin, and of each user who has one of this cluster's own."
                : "Users and their passwords. From a FlyMQ they follow with --users. Otherwise create them here."
        ),
        new("access_rules", ["Image.Acls"], mirror =>
            mirror.CopiesAcls ? "Access rules on the cluster itself." : "Access rules. They follow with --acls."
        ),
        new("quotas", ["Image.Quotas"], mirror => mirror.CopiesQuotas ? null : "Quotas. They follow with --quotas."),
        Stays(
            "producers",
            "Transactional ids, open transactions and producers' sequences. Start the producers anew here.",
            "Image.NextProducerId",
            "Record.TransactionLogValue"
        ),
        Stays(
            "group_members",
            "The members of groups and their assignments. Consumers join anew here.",
            "Record.GroupMetadataValue",
            "Record.ConsumerGroupMetadataValue",
            "Record.ConsumerGroupMemberMetadataValue",
            "Record.ConsumerGroupCurrentMemberAssignmentValue",
            "Record.ConsumerGroupRegularExpressionValue",
            "Record.ConsumerGroupTargetAssignmentMemberValue",
            "Record.ConsumerGroupTargetAssignmentMetadataValue",
            "Record.ShareGroupMetadataValue",
            "Record.ShareGroupMemberMetadataValue"
        ),
        Stays(
            "broker_settings",
            "The brokers' settings, certificates and log levels, and the places of replicas. What the settings mean for a mirrored topic follows as its keys.",
            "Image.Brokers",
            "Image.Configs",
            "Image.Features",
            "Topic.Partitions",
            "Configs.Broker",
            "Configs.BrokerLogger"
        ),
        Stays("client_metrics", "Subscriptions to clients' metrics.", "Image.Subscriptions", "Configs.ClientMetrics"),
        Stays(
            "backups",
            "The bucket with its backups and deleted topics. Tiered records are copied like all others.",
            "Image.Tiers",
            "Topic.Pointers"
        ),
        Stays("audit_trail", "The audit trail.", "Image.AuditHeads"),
        Stays(
            "mirrors",
            "The source's own mirrors.",
            "Image.Mirrors",
            "Image.LeftAcls",
            "Image.Handovers",
            "Topic.Mirror"
        ),
        // Each cluster keeps these for itself, and no client sees them.
        new(
            "bookkeeping",
            [
                "Image.Version",
                "Image.ClusterId",
                "Image.Secret",
                "Image.PartitionCount",
                "Image.ConfigBytes",
                "Image.AclBytes",
                "Image.History",
                "Image.Deleted",
                "Image.Recent",
            ],
            _ => null
        ),
    ];

    public static List<MirrorFinding> StayingBehind(MirrorSettings mirror) =>
        [
            .. from state in All
            let summary = state.Behind(mirror)
            where summary is not null
            select new MirrorFinding(state.Kind, summary),
        ];

    private static ClusterState Follows(string kind, params string[] places) => new(kind, places, _ => null);

    private static ClusterState Stays(string kind, string summary, params string[] places) =>
        new(kind, places, _ => summary);
}
