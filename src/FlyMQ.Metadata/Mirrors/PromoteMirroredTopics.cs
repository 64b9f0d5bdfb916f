using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>
/// Ends the copying of topics for good. Their leaders then abort the open transactions, and finish the promotion with
/// <see cref="ReportMirroredPartitions"/>.
/// </summary>
/// <param name="TopicIds">Those that the mirror does not have are passed over.</param>
/// <param name="IsWhole">Promotes all its topics instead, and the mirror takes no new ones.</param>
internal sealed record PromoteMirroredTopics(Guid Id, Guid MirrorId, ImmutableArray<Guid> TopicIds, bool IsWhole)
    : MirrorCommand(Id, MirrorId)
{
    internal override CommandType Type => CommandType.PromoteMirroredTopics;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        MirrorCodec.WriteIds(writer, TopicIds);
        writer.Bool(IsWhole);
    }

    internal static PromoteMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), MirrorCodec.ReadIds(ref reader), reader.Bool());

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        foreach (var id in IsWhole ? mirror.TopicIds : mirror.TopicIds.Intersect(TopicIds))
        {
            var topic = edit.Image.TopicsById[id];
            edit.Put(topic with { Mirror = topic.Mirror! with { IsPromoting = true } });
        }

        edit.Put(mirror with { IsPromoted = mirror.IsPromoted || IsWhole });
        return CommandResult.Ok;
    }
}
