using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <param name="SourceTopicId"><see cref="Guid.Empty"/> if the source has no topic ids.</param>
public sealed record NewMirroredTopic(NewTopic Topic, Guid SourceTopicId)
{
    /// <summary>The <see cref="TopicImage.OriginIds"/> at the source. They need <see cref="MetadataVersions.MirroredShares"/>.</summary>
    public ImmutableArray<Guid> FormerIds { get; init; } = [];
}

/// <summary>Creates topics with their mirror's mark, so that no producer ever reaches them. Each is judged for itself.</summary>
/// <param name="NowMs">In ms since 1970.</param>
public sealed record CreateMirroredTopics(Guid Id, Guid MirrorId, long NowMs, ImmutableArray<NewMirroredTopic> Topics)
    : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.CreateMirroredTopics;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.Int(NowMs);
        writer.List(Topics, static (w, each) =>
        {
            w.Struct(each.Topic, CreateTopics.WriteTopic);
            w.Uuid(each.SourceTopicId);
            if (!each.FormerIds.IsEmpty)
            {
                MirrorCodec.WriteIds(w, each.FormerIds);
            }
        });
    }

    internal static CreateMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.Uuid(),
            reader.Int(),
            reader.List(
                static (ref MetadataReader r) =>
                    new NewMirroredTopic(r.Struct(CreateTopics.ReadTopic), r.Uuid())
                    {
                        FormerIds = MirrorCodec.ReadIds(ref r),
                    }
            )
        );

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (mirror.IsPromoted)
        {
            return new CommandResult(ErrorCode.PolicyViolation, $"The mirror '{mirror.Name}' is promoted.");
        }

        ImmutableArray<CommandItem> items = [.. Topics.Select(topic => Create(edit, mirror, topic))];
        var created = items.Where(item => item.Error == ErrorCode.None).Select(item => item.TopicId);
        edit.Put(mirror with { TopicIds = mirror.TopicIds.Union(created) });
        return CommandResult.Ok with { Items = items };
    }

    private CommandItem Create(ImageEdit edit, MirrorImage mirror, NewMirroredTopic wanted)
    {
        var name = wanted.Topic.Name;
        if (wanted.Topic.IsInternal || mirror.Ended.ContainsKey(name))
        {
            var reason = wanted.Topic.IsInternal ? "is internal" : "was promoted or deleted here";
            return new CommandItem(name, Guid.Empty, -1, ErrorCode.PolicyViolation, $"Topic '{name}' {reason}.");
        }

        var item = CreateTopics.Create(edit, wanted.Topic, Limits);
        if (item.Error == ErrorCode.None)
        {
            var mark = new MirroredTopic(mirror.Name, wanted.SourceTopicId, NowMs);
            edit.Put(edit.Image.TopicsById[item.TopicId] with { Mirror = mark, FormerIds = wanted.FormerIds });
        }

        return item;
    }
}

/// <summary>Adds the partitions that a source has added. Each topic is judged for itself.</summary>
public sealed record GrowMirroredTopics(Guid Id, ImmutableArray<NewPartitions> Topics) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.GrowMirroredTopics;

    internal override void Write(MetadataWriter writer) => new CreatePartitions(Id, Topics).Write(writer);

    internal static GrowMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, CreatePartitions.Read(id, ref reader).Topics);

    internal override CommandResult Apply(ImageEdit edit) =>
        CommandResult.Ok with
        {
            Items = [.. Topics.Select(added => Add(edit, added))],
        };

    private CommandItem Add(ImageEdit edit, NewPartitions added) =>
        edit.Image.TopicOrNull(added.TopicId) is { Mirror: not { IsPromoting: false } } topic
            ? new CommandItem(topic.Name, topic.Id, -1, ErrorCode.PolicyViolation, "The topic is not being copied.")
            : CreatePartitions.Add(edit, added, Limits, isMirror: true);
}
