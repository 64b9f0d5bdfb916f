using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups.Consumer.Assignors;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Groups;

/// <summary>The topics of the newest image, as coordinators ask for them. Safe to use from any thread.</summary>
public sealed class ImageTopics(IMetadataQuorum metadata) : ITopicLookup
{
    private volatile Hashed? _last;

    public long Version => VersionOf(metadata.Image);

    public Guid? IdOf(string topic) => metadata.Image.TopicOrNull(topic)?.Id;

    public int PartitionsOf(string topic) => metadata.Image.TopicOrNull(topic)?.Partitions.Length ?? 0;

    public string? NameOf(Guid id) => metadata.Image.TopicOrNull(id)?.Name;

    int[] ITopicLookup.LeadersOf(string topic) =>
        metadata.Image.TopicOrNull(topic) is { } known
            ? [.. known.Partitions.Select(partition => partition.Leader)]
            : [];

    bool ITopicLookup.IsMirrored(string topic) => metadata.Image.TopicOrNull(topic)?.Mirror is not null;

    /// <summary>A hash of all topics and their sizes, so that a change of leaders or replicas causes no work for groups.</summary>
    public long VersionOf(ClusterImage image)
    {
        if (_last is not { } last || last.ImageVersion != image.Version)
        {
            var hash = image.Topics.Values.Aggregate(0L, (sum, topic) =>
                unchecked(sum + SubscribedTopics.HashOf(topic.Id, topic.Partitions.Length))
            );
            _last = last = new Hashed(image.Version, hash);
        }

        return last.Hash;
    }

    private sealed record Hashed(long ImageVersion, long Hash);
}
