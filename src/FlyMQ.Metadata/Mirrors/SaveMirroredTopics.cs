using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <param name="Partitions">Those that have moved.</param>
public sealed record SavedTopic(Guid TopicId, ImmutableArray<(int Index, long Stable, long End)> Partitions);

/// <summary>Moves the savepoints of a mirror's topics forward, all at once. It needs <see cref="MetadataVersions.MirrorSavepoints"/>.</summary>
public sealed record SaveMirroredTopics(Guid Id, Guid MirrorId, bool IsProven, ImmutableArray<SavedTopic> Topics)
    : MirrorCommand(Id, MirrorId)
{
    /// <summary>Bounds what a promotion reads below a savepoint that has made a long step.</summary>
    private const long LongestLookBack = 100_000;

    public override CommandType Type => CommandType.SaveMirroredTopics;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.Bool(IsProven);
        writer.List(Topics, static (w, topic) =>
        {
            w.Uuid(topic.TopicId);
            w.List(topic.Partitions, static (w, partition) =>
            {
                w.Int(partition.Index);
                w.Int(partition.Stable);
                w.Int(partition.End);
            });
        });
    }

    internal static SaveMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.Uuid(),
            reader.Bool(),
            reader.List(
                static (ref MetadataReader r) =>
                    new SavedTopic(r.Uuid(), r.List(static (ref MetadataReader p) => (p.Int32(), p.Int(), p.Int())))
            )
        );

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        var own = Topics.Where(saved => mirror.TopicIds.Contains(saved.TopicId)).ToList();
        // The groups' offsets follow a savepoint. They must not follow one that a promotion has not seen.
        if (mirror.IsPromoted || own.Exists(saved => edit.Image.TopicsById[saved.TopicId].Mirror!.IsPromoting))
        {
            return new CommandResult(ErrorCode.InvalidUpdateVersion, "A promotion has begun meanwhile.");
        }

        foreach (var (id, moved) in own)
        {
            var topic = edit.Image.TopicsById[id];
            var before = topic.Mirror!.Savepoint ?? MirrorSavepoint.Empty;
            var after = new MirrorSavepoint
            {
                Revision = before.Revision + 1,
                IsProven = IsProven,
                Partitions = before.Partitions.SetItems(
                    from partition in moved
                    let known = before[partition.Index]
                    where partition.End > known.End
                    let first = Math.Max(known.Stable, partition.Stable - LongestLookBack)
                    select KeyValuePair.Create(
                        partition.Index,
                        new SavedPartition(first, partition.Stable, partition.End)
                    )
                ),
            };
            edit.Put(topic with { Mirror = topic.Mirror with { Savepoint = after } });
        }

        return CommandResult.Ok;
    }
}
