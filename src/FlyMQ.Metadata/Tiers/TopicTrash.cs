using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Tiers;

/// <summary>A deleted tiered topic as it last was. The sweep keeps the objects that its pointers name.</summary>
/// <param name="DeletedAtMs">By the clock of the node that has proposed the deletion, since 1970.</param>
public sealed record TrashedTopic(TopicImage Topic, long DeletedAtMs)
{
    // Every release has to count alike.
    private const int TopicBytes = 700;
    private const int PartitionBytes = 400;

    /// <summary><see cref="TierImage.Inherited"/> at the deletion.</summary>
    public ImmutableSortedDictionary<string, string>? Inherited { get; init; }

    /// <summary>The memory that it takes, about.</summary>
    public long Bytes => TopicBytes + ImageLimits.SizeOf(Topic) + ((long)PartitionBytes * Topic.Partitions.Length);
}

/// <summary>The deleted tiered topics that can still be restored. Only <see cref="EmptyTrash"/> gives one up.</summary>
public sealed class TopicTrash
{
    public static readonly TopicTrash Empty = new(ImmutableDictionary<Guid, TrashedTopic>.Empty, 0);

    private readonly ImmutableDictionary<Guid, TrashedTopic> _topics;
    private readonly long _bytes;

    private TopicTrash(ImmutableDictionary<Guid, TrashedTopic> topics, long bytes) =>
        (_topics, _bytes) = (topics, bytes);

    /// <summary>Oldest first. Several may have the same name.</summary>
    public IEnumerable<TrashedTopic> Topics => _topics.Values.OrderBy(each => (each.DeletedAtMs, each.Topic.Id));

    public int Count => _topics.Count;

    public TrashedTopic? Find(Guid topicId) => _topics.GetValueOrDefault(topicId);

    /// <summary>The trash may take as much memory as all configurations. An empty one takes any topic.</summary>
    public bool Accepts(TrashedTopic entry, ImageLimits limits) =>
        _topics.IsEmpty || _bytes + entry.Bytes <= limits.ConfigBytes;

    public TopicTrash With(TrashedTopic entry) =>
        new(_topics.SetItem(entry.Topic.Id, entry), _bytes + entry.Bytes - (Find(entry.Topic.Id)?.Bytes ?? 0));

    public TopicTrash Without(params IEnumerable<Guid> topicIds) =>
        topicIds.Aggregate(this, static (trash, id) =>
            trash.Find(id) is { } entry ? new(trash._topics.Remove(id), trash._bytes - entry.Bytes) : trash
        );
}

/// <summary>Gives up deleted topics, so that a sweep deletes their objects.</summary>
public sealed record EmptyTrash(Guid Id, ImmutableArray<Guid> TopicIds) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.EmptyTrash;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(TopicIds, static (w, id) => w.Uuid(id));

    internal static EmptyTrash Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => r.Uuid()));

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is { } tiers)
        {
            var givenUp = TopicIds
                .Where(id =>
                    MetadataVersions.Of(edit.Image) >= MetadataVersions.Backups && tiers.Trash.Find(id) is not null
                )
                .Select(id => new GivenUpTopic(id, edit.Image.Version));
            edit.SetTiers(
                tiers with
                {
                    Trash = tiers.Trash.Without(TopicIds),
                    GivenUp = tiers.GivenUp.AddRange(givenUp),
                }
            );
        }

        return CommandResult.Ok;
    }
}
