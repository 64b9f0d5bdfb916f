using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Security.Acls;

namespace FlyMQ.Mirroring.Control;

/// <summary>The topics, subjects, groups and transactional ids of this cluster, by whose they are. Pure.</summary>
public sealed class LocalNames
{
    private readonly Dictionary<(AclResourceType, Owner), string[]> _sorted;

    /// <param name="coming">The topics that the mirror is about to create.</param>
    /// <param name="groups">A group is the mirror's if all its topics are. It may be reported in parts.</param>
    /// <param name="transactionalIds">Those that are this cluster's own.</param>
    public LocalNames(
        ClusterImage image,
        MirrorImage mirror,
        IEnumerable<string> coming,
        IEnumerable<LocalGroup> groups,
        IEnumerable<string> transactionalIds
    )
    {
        var topics = image
            .Topics.Values.Where(topic => !topic.IsInternal)
            .ToDictionary(
                topic => topic.Name,
                topic =>
                    mirror.TopicIds.Contains(topic.Id) ? (topic.Mirror!.IsPromoting ? Owner.Promoted : Owner.Mirror)
                    : mirror.Ended.TryGetValue(topic.Name, out var end) && end == MirrorEnd.Promoted ? Owner.Promoted
                    : Owner.Cluster
            );
        List<(AclResourceType Type, Owner Owner, string Name)> all =
        [
            .. topics.Select(topic => (AclResourceType.Topic, topic.Value, topic.Key)),
            .. coming.Select(name => (AclResourceType.Topic, Owner.Mirror, name)),
            .. transactionalIds.Select(id => (AclResourceType.TransactionalId, Owner.Cluster, id)),
        ];
        foreach (var subject in image.Schemas.Subjects.Keys.Where(name => FollowedSubjects.TopicOf(name) is null))
        {
            // Without schemas that follow, the source's are imported, and look like any other.
            var isOwn = mirror.Settings.CopiesSchemas && !mirror.Subjects.Contains(subject);
            all.Add((AclResourceType.Topic, isOwn ? Owner.Cluster : Owner.Mirror, AclIndex.SubjectPrefix + subject));
        }

        // A group without topics, like that of Connect's workers, is known only by its rules.
        var named = mirror
            .Acls.Where(rule => rule.ResourceType == AclResourceType.Group)
            .Select(rule => rule.ResourceName)
            .ToHashSet();
        foreach (var parts in groups.GroupBy(group => group.Id))
        {
            var read = parts.SelectMany(part => part.Topics).Where(topics.ContainsKey).ToList();
            if (read.Count > 0 || parts.Any(part => part.Members > 0))
            {
                var isOwn =
                    read.Count == 0 ? !named.Contains(parts.Key) : read.Exists(topic => topics[topic] == Owner.Cluster);
                all.Add((AclResourceType.Group, isOwn ? Owner.Cluster : Owner.Mirror, parts.Key));
            }
        }

        // A rule by the name * would be one about all.
        _sorted = all.Where(each => each.Name != AclRule.Wildcard)
            .GroupBy(each => (each.Type, each.Owner), each => each.Name)
            .ToDictionary(names => names.Key, names => names.Order(StringComparer.Ordinal).ToArray());
    }

    private enum Owner
    {
        Mirror,
        Promoted,
        Cluster,
    }

    public IEnumerable<string> Mirrored(AclRule rule) => Under(rule, Owner.Mirror);

    public IEnumerable<string> Promoted(AclRule rule) => Under(rule, Owner.Promoted);

    public IEnumerable<string> Own(AclRule rule) => Under(rule, Owner.Cluster);

    private IEnumerable<string> Under(AclRule rule, Owner owner) =>
        rule.Among(_sorted.GetValueOrDefault((rule.ResourceType, owner), []));
}
