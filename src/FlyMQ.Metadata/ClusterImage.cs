using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Metadata;

/// <summary>
/// All metadata of the cluster at one position of the metadata log. Immutable and swapped whole: a reader takes
/// <see cref="IMetadataQuorum.Image"/> once and sees one consistent state without a lock. The collections are persistent trees, so that
/// one more topic costs the logarithm of their number.
/// </summary>
public sealed record ClusterImage
{
    public static readonly ClusterImage Empty = new();

    internal ClusterImage()
    {
    }

    /// <summary>Rises with each command that is applied; the state machine takes its broker epochs from it.</summary>
    public long Version { get; init; }

    /// <summary>Made once, <see cref="Guid.Empty"/> before; shown as <see cref="ClusterIdText"/>.</summary>
    public Guid ClusterId { get; internal init; }

    public string ClusterIdText => KafkaUuid.ToText(ClusterId);

    public ImmutableSortedDictionary<int, BrokerImage> Brokers { get; internal init; } = ImmutableSortedDictionary<int, BrokerImage>.Empty;

    public ImmutableDictionary<string, TopicImage> Topics { get; init; } =
        ImmutableDictionary.Create<string, TopicImage>(StringComparer.Ordinal);

    public ImmutableDictionary<Guid, TopicImage> TopicsById { get; init; } = ImmutableDictionary<Guid, TopicImage>.Empty;

    /// <summary>Overrides of brokers, groups and client-metrics resources; a topic's are in <see cref="TopicImage.Configs"/>.</summary>
    public ImmutableSortedDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs { get; internal init; } =
        ImmutableSortedDictionary<ConfigResource, ImmutableSortedDictionary<string, string>>.Empty;

    /// <summary>The users that can authenticate with a password, by name.</summary>
    public ImmutableSortedDictionary<string, UserImage> Users { get; init; } = ImmutableSortedDictionary.Create<string, UserImage>(StringComparer.Ordinal);

    /// <summary>Random bytes that no client is told. Users that do not exist get their salts from it, so that they look alike on every node and after every restart.</summary>
    public ImmutableArray<byte> Secret { get; init; } = [];

    /// <summary>The first producer id that no block holds yet.</summary>
    public long NextProducerId { get; init; }

    /// <summary>Finalized feature levels (KIP-584), such as <c>metadata.version</c>.</summary>
    public ImmutableSortedDictionary<string, short> Features { get; internal init; } =
        ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal);

    /// <summary>Topics that differ by <c>.</c> and <c>_</c> alone share one key here, which is what makes two of them collide.</summary>
    internal ImmutableDictionary<string, string> TopicByFoldedName { get; init; } = ImmutableDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Sum over all topics, kept so that nobody counts.</summary>
    public int PartitionCount { get; internal init; }

    /// <summary>The quotas of clients, by key.</summary>
    public ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Quotas { get; internal init; } =
        ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty;

    /// <summary>The memory that all configurations, users and quotas take, about. <see cref="ImageLimits"/> has its bound.</summary>
    public long ConfigBytes { get; internal init; }

    /// <summary>The sizes of all client-metrics subscriptions together. <see cref="ImageLimits"/> has their bounds.</summary>
    public Configs.SubscriptionSizes Subscriptions { get; internal init; }

    /// <summary>The access rules that clients have created.</summary>
    public ImmutableSortedSet<AclRule> Acls { get; internal init; } = [];

    /// <summary>The memory that all access rules take, about. <see cref="AclLimits"/> has its bound.</summary>
    public long AclBytes { get; internal init; }

    /// <summary>The last signed line of each node's audit trail.</summary>
    public ImmutableSortedDictionary<int, AuditHead> AuditHeads { get; internal init; } = ImmutableSortedDictionary<int, AuditHead>.Empty;

    /// <summary>The schema registry.</summary>
    public SchemaImage Schemas { get; init; } = SchemaImage.Empty;

    /// <summary>Null until a topic is tiered for the first time.</summary>
    public TierImage? Tiers { get; init; }

    /// <summary>The mirrors, by name.</summary>
    public ImmutableSortedDictionary<string, MirrorImage> Mirrors { get; init; } = ImmutableSortedDictionary.Create<string, MirrorImage>(StringComparer.Ordinal);

    /// <summary>The access rules that deleted mirrors have left, each with the id of its source. The next mirror of that source revokes them.</summary>
    public ImmutableSortedDictionary<AclRule, string> LeftAcls { get; init; } = ImmutableSortedDictionary<AclRule, string>.Empty;

    /// <summary>What promotions have taken over from their sources, the newest last.</summary>
    public ImmutableList<Handover> Handovers { get; init; } = [];

    public ClusterHistory History { get; internal init; } = ClusterHistory.None;

    public DeletedTopics Deleted { get; internal init; } = DeletedTopics.None;

    public RecentCommands Recent { get; init; } = RecentCommands.None;

    public TopicImage? TopicOrNull(string name) => Topics.GetValueOrDefault(name);

    public TopicImage? TopicOrNull(Guid id) => TopicsById.GetValueOrDefault(id);

    public PartitionImage? PartitionOrNull(TopicIdPartition partition) => TopicOrNull(partition.TopicId)?.PartitionOrNull(partition.Partition);

    /// <summary>The topics whose pointers count.</summary>
    public IEnumerable<TopicImage> TopicsWithTrash => TopicsById.Values.Concat(Tiers?.Trash.Topics.Select(entry => entry.Topic) ?? []);

    /// <summary>The pointer of a partition whose topic exists, or is in the trash.</summary>
    public TierPointer? PointerOrNull(TopicIdPartition partition) =>
        (TopicOrNull(partition.TopicId) ?? Tiers?.Trash.Find(partition.TopicId)?.Topic)?.PointerOrNull(partition.Partition);

    public BrokerImage? BrokerOrNull(int id) => Brokers.GetValueOrDefault(id);

    public UserImage? UserOrNull(string name) => Users.GetValueOrDefault(name);

    /// <summary>The quotas set for an entity itself; empty when there are none.</summary>
    public ImmutableSortedDictionary<string, double> QuotasOf(QuotaEntity entity) => Quotas.GetValueOrDefault(entity, NoQuotas);

    /// <summary>The overrides set on a resource itself; empty when there are none.</summary>
    public ImmutableSortedDictionary<string, string> ConfigsOf(ConfigResource resource) =>
        resource.Type == ConfigResourceType.Topic
            ? TopicOrNull(resource.Name)?.Configs ?? NoConfigs
            : Configs.GetValueOrDefault(resource, NoConfigs);

    /// <summary>The existing topic whose name collides with <paramref name="name"/> by <c>.</c> and <c>_</c>, if there is one.</summary>
    public string? CollidingTopic(string name) => TopicByFoldedName.GetValueOrDefault(Fold(name));

    public static readonly ImmutableSortedDictionary<string, string> NoConfigs =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    private static readonly ImmutableSortedDictionary<string, double> NoQuotas = ImmutableSortedDictionary.Create<string, double>(StringComparer.Ordinal);

    /// <summary>Two topics collide if this is the same for their names.</summary>
    public static string Fold(string topic) => topic.Replace('.', '_');
}
