using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Metadata;

/// <summary>One command at work on an image: the image so far, and what the command touched. Lives for one <see cref="MetadataStateMachine.Apply"/>.</summary>
public sealed class ImageEdit(ClusterImage image)
{
    private readonly HashSet<Guid> _topics = [];
    private readonly HashSet<int> _brokers = [];
    private readonly HashSet<ConfigResource> _configs = [];

    public ClusterImage Before { get; init; } = image;

    public ClusterImage Image { get; private set; } = image;

    public void SetCluster(Guid clusterId, ImmutableSortedDictionary<string, short> features, ImmutableArray<byte> secret) =>
        Image = Image with { ClusterId = clusterId, Features = features, Secret = secret };

    public void SetNextProducerId(long next) => Image = Image with { NextProducerId = next };

    public void Put(BrokerImage broker)
    {
        _brokers.Add(broker.Id);
        Image = Image with { Brokers = Image.Brokers.SetItem(broker.Id, broker) };
    }

    public void RemoveBroker(int id)
    {
        _brokers.Add(id);
        Image = Image with { Brokers = Image.Brokers.Remove(id) };
    }

    public void Put(TopicImage topic)
    {
        topic = WithPointers(topic);
        var previous = Image.TopicOrNull(topic.Id);
        _topics.Add(topic.Id);
        Image = Image with
        {
            Topics = Image.Topics.SetItem(topic.Name, topic),
            TopicsById = Image.TopicsById.SetItem(topic.Id, topic),
            Tiers = topic.Pointers.IsEmpty ? Image.Tiers : Image.Tiers ?? new TierImage(),
            TopicByFoldedName = previous is null ? Image.TopicByFoldedName.SetItem(ClusterImage.Fold(topic.Name), topic.Name) : Image.TopicByFoldedName,
            PartitionCount = Image.PartitionCount + topic.Partitions.Length - (previous?.Partitions.Length ?? 0),
            ConfigBytes = Image.ConfigBytes + ImageLimits.SizeOf(topic) - (previous is null ? 0 : ImageLimits.SizeOf(previous)),
        };
    }

    public void Remove(TopicImage topic)
    {
        _topics.Add(topic.Id);
        Image = Image with
        {
            Topics = Image.Topics.Remove(topic.Name),
            TopicsById = Image.TopicsById.Remove(topic.Id),
            TopicByFoldedName = Image.TopicByFoldedName.Remove(ClusterImage.Fold(topic.Name)),
            PartitionCount = Image.PartitionCount - topic.Partitions.Length,
            ConfigBytes = Image.ConfigBytes - ImageLimits.SizeOf(topic),
            Deleted = Image.Deleted.With(topic.Id),
        };
        if (topic.Mirror is { } mark)
        {
            Put(Image.Mirrors[mark.Mirror].Without(topic, MirrorEnd.Deleted));
            AclOwners.EndWithTopic(this, Image.Mirrors[mark.Mirror], topic.Name);
        }
    }

    public void SetConfigs(ConfigResource resource, ImmutableSortedDictionary<string, string> configs)
    {
        if (resource.Type == ConfigResourceType.Topic)
        {
            // Switching off gives up the bucket's records, even if a backup begins in its place.
            var topic = Image.Topics[resource.Name];
            var isSwitchedOff = TieringConfigs.IsOn(topic.Configs) && !TieringConfigs.IsOn(configs);
            Put(topic with { Configs = configs, Pointers = isSwitchedOff ? [] : topic.Pointers });
            return;
        }

        var wasBackedUp = TieringConfigs.IsBackupOn(Image);
        _configs.Add(resource);
        Image = Image with
        {
            Configs = configs.IsEmpty ? Image.Configs.Remove(resource) : Image.Configs.SetItem(resource, configs),
            ConfigBytes = Image.ConfigBytes + ImageLimits.SizeOf(resource, configs) - ImageLimits.SizeOf(resource, Image.ConfigsOf(resource)),
            Subscriptions = Image.Subscriptions.With(resource, Image.ConfigsOf(resource), configs),
        };
        if (wasBackedUp != TieringConfigs.IsBackupOn(Image))
        {
            foreach (var topic in Image.Topics.Values.Where(topic => topic.Pointers.IsEmpty == TieringConfigs.IsTiered(Image, topic)))
            {
                Put(topic);
            }
        }
    }

    /// <summary>Keeps a user as it is now. One without credentials is removed.</summary>
    public void Put(UserImage user) => Image = Image with
    {
        Users = user.Credentials.IsEmpty ? Image.Users.Remove(user.Name) : Image.Users.SetItem(user.Name, user),
        ConfigBytes = Image.ConfigBytes + ImageLimits.SizeOf(user) - ImageLimits.SizeOf(Image.UserOrNull(user.Name)),
    };

    // Unchanged quotas stay the same object, by which readers know that none has changed.
    public void SetQuotas(QuotaEntity entity, ImmutableSortedDictionary<string, double> quotas)
    {
        var before = Image.QuotasOf(entity);
        if (!ReferenceEquals(before, quotas))
        {
            Image = Image with
            {
                Quotas = quotas.IsEmpty ? Image.Quotas.Remove(entity) : Image.Quotas.SetItem(entity, quotas),
                ConfigBytes = Image.ConfigBytes + ImageLimits.SizeOf(entity, quotas) - ImageLimits.SizeOf(entity, before),
            };
        }
    }

    // An unchanged set stays the same object, by which readers know that no rule has changed.
    public void Put(AclRule rule)
    {
        var acls = Image.Acls.Add(rule);
        Image = ReferenceEquals(acls, Image.Acls) ? Image : Image with { Acls = acls, AclBytes = Image.AclBytes + rule.Bytes };
    }

    public void Remove(AclRule rule)
    {
        var acls = Image.Acls.Remove(rule);
        Image = ReferenceEquals(acls, Image.Acls) ? Image : Image with { Acls = acls, AclBytes = Image.AclBytes - rule.Bytes, LeftAcls = Image.LeftAcls.Remove(rule) };
    }

    public void SetLeftAcls(ImmutableSortedDictionary<AclRule, string> left) => Image = Image with { LeftAcls = left };

    public void SetHistory(ClusterHistory history) => Image = Image with { History = history };

    public void SetHandovers(ImmutableList<Handover> handovers) => Image = Image with { Handovers = handovers };

    public void SetAuditHead(int nodeId, AuditHead head) => Image = Image with { AuditHeads = Image.AuditHeads.SetItem(nodeId, head) };

    public void SetSchemas(SchemaImage schemas) => Image = Image with { Schemas = schemas };

    public void SkipToVersion(long version) => Image = Image with { Version = version };

    public void SetTiers(TierImage tiers) => Image = Image with { Tiers = tiers };

    public void Put(MirrorImage mirror) => Image = Image with
    {
        Mirrors = Image.Mirrors.SetItem(mirror.Name, mirror),
        ConfigBytes = Image.ConfigBytes + mirror.Bytes - (Image.Mirrors.GetValueOrDefault(mirror.Name)?.Bytes ?? 0),
    };

    public void Remove(MirrorImage mirror) => Image = Image with { Mirrors = Image.Mirrors.Remove(mirror.Name), ConfigBytes = Image.ConfigBytes - mirror.Bytes };

    public void Remember(Guid command, CommandResult result) => Image = Image with { Recent = Image.Recent.With(command, result) };

    public ClusterChange ToChange() => new() { Before = Before, After = Image, Topics = _topics, Brokers = _brokers, Configs = _configs };

    // A partition has a pointer exactly while its topic is tiered, whichever command has created or configured it.
    private TopicImage WithPointers(TopicImage topic)
    {
        var missing = (TieringConfigs.IsTiered(Image, topic) ? topic.Partitions.Length : 0) - topic.Pointers.Length;
        return missing == 0 ? topic
            : missing < 0 ? topic with { Pointers = [] }
            : topic with { Pointers = [.. topic.Pointers, .. Enumerable.Repeat(new TierPointer(Image.Version, Image.Version), missing)] };
    }
}
