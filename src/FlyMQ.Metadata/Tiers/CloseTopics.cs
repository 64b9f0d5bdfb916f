using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// Has tiered topics refuse records, so that the backup before their deletion gets all of them, or take records again. It
/// needs <see cref="MetadataVersions.Backups"/>.
/// </summary>
public sealed record CloseTopics(Guid Id, ImmutableArray<Guid> TopicIds, bool IsClosed) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.CloseTopics;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.List(TopicIds, static (w, id) => w.Uuid(id));
        writer.Bool(IsClosed);
    }

    internal static CloseTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => r.Uuid()), reader.Bool());

    internal override CommandResult Apply(ImageEdit edit)
    {
        var version = edit.Image.Version;
        foreach (var id in TopicIds)
        {
            if (edit.Image.TopicOrNull(id) is { Pointers.IsEmpty: false } topic)
            {
                edit.Put(topic with { Pointers = [.. topic.Pointers.Select(Change)] });
            }
        }

        return CommandResult.Ok;

        // A second deletion shares the backup of the first.
        TierPointer Change(TierPointer pointer) =>
            IsClosed == pointer.Backup.IsClosed
                ? pointer
                : pointer with
                {
                    Backup = pointer.Backup with { ClosedAt = IsClosed ? version : 0 },
                };
    }
}
