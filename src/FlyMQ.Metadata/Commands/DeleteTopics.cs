using System.Collections.Immutable;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>Deletes topics by their ids, so that a topic created again under the name in the meantime is not touched.</summary>
public sealed record DeleteTopics(Guid Id, ImmutableArray<Guid> TopicIds) : MetadataCommand(Id)
{
    /// <summary>The time of the deletion, since 1970. Null if tiered topics do not go to the trash.</summary>
    public long? TrashAtMs { get; init; }

    /// <summary>Refuses a topic with uploads that is not <see cref="CloseTopics">closed</see> and backed up. Only with <see cref="TrashAtMs"/>.</summary>
    public bool NeedsBackup { get; init; }

    public override CommandType Type => CommandType.DeleteTopics;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.List(TopicIds, static (w, id) => w.Uuid(id));
        if (TrashAtMs is { } at)
        {
            writer.Int(at);
            if (NeedsBackup)
            {
                writer.Bool(true);
            }
        }
    }

    internal static DeleteTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => r.Uuid())) { TrashAtMs = reader.AtEnd ? null : reader.Int(), NeedsBackup = reader.Bool() };

    internal override CommandResult Apply(ImageEdit edit) => CommandResult.Ok with { Items = [.. TopicIds.Select(id => Delete(edit, id))] };

    private CommandItem Delete(ImageEdit edit, Guid id)
    {
        if (edit.Image.TopicOrNull(id) is not { } topic)
        {
            return new CommandItem("", id, -1, ErrorCode.UnknownTopicId);
        }

        if (!topic.Pointers.IsEmpty && TrashAtMs is { } at)
        {
            if (NeedsBackup && !TieringConfigs.IsCopyDisabled(topic.Configs) && !topic.Pointers.All(pointer => pointer.Backup.IsFinal))
            {
                return new CommandItem(topic.Name, id, -1, ErrorCode.KafkaStorageError, "Nothing was deleted, because the topic may have taken records since their upload. Try again.");
            }

            var (tiers, entry) = (edit.Image.Tiers!, new TrashedTopic(topic with { Mirror = null }, at) { Inherited = edit.Image.Tiers!.Inherited });
            if (!tiers.Trash.Accepts(entry, Limits))
            {
                return new CommandItem(topic.Name, id, -1, ErrorCode.PolicyViolation,
                    $"The trash is full, with {tiers.Trash.Count} deleted tiered topics. Wait until some expire, or give some up with flymq-cli tiering purge.");
            }

            edit.SetTiers(tiers with { Trash = tiers.Trash.With(entry) });
        }

        edit.Remove(topic);
        return new CommandItem(topic.Name, id, -1, ErrorCode.None);
    }
}
