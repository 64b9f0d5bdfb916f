using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>Adds partitions to topics, each topic for itself.</summary>
public sealed record CreatePartitions(Guid Id, ImmutableArray<NewPartitions> Topics) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.CreatePartitions;

    internal override void Write(MetadataWriter writer) => writer.List(Topics, static (w, t) =>
    {
        w.Uuid(t.TopicId);
        w.Int(t.ExpectedCount);
        w.List(t.Assignments, static (w, replicas) => w.Ints(replicas.AsSpan()));
    });

    internal static CreatePartitions Read(Guid id, ref MetadataReader reader) => new(id, reader.List(static (ref MetadataReader r) =>
        new NewPartitions(r.Uuid(), r.Int32(), r.List(static (ref MetadataReader r) => r.Ints()))));

    internal override CommandResult Apply(ImageEdit edit) => CommandResult.Ok with { Items = [.. Topics.Select(t => Add(edit, t, Limits))] };

    /// <summary>Why clients cannot add partitions to a topic; null if they can.</summary>
    public static string? RefusalOfMirrored(TopicImage topic) =>
        topic.Mirror is { } mark ? $"The topic is a copy that the mirror '{mark.Mirror}' writes. Add the partitions at the source." : null;

    internal static CommandItem Add(ImageEdit edit, NewPartitions added, ImageLimits limits, bool isMirror = false)
    {
        if (edit.Image.TopicOrNull(added.TopicId) is not { } topic)
        {
            return new CommandItem("", added.TopicId, -1, ErrorCode.UnknownTopicOrPartition);
        }

        if (!isMirror && RefusalOfMirrored(topic) is { } refusal)
        {
            return new CommandItem(topic.Name, topic.Id, -1, ErrorCode.PolicyViolation, refusal);
        }

        if (topic.Partitions.Length != added.ExpectedCount)
        {
            return new CommandItem(topic.Name, topic.Id, -1, ErrorCode.InvalidPartitions,
                $"The topic has {topic.Partitions.Length} partitions by now, not {added.ExpectedCount}.");
        }

        foreach (var replicas in added.Assignments)
        {
            if (Assignments.Refusal(edit.Image, replicas) is var (error, message))
            {
                return new CommandItem(topic.Name, topic.Id, -1, error, message);
            }
        }

        if (limits.RefusalOfPartitions(edit.Image, added.Assignments.Length) is var (full, reason))
        {
            return new CommandItem(topic.Name, topic.Id, -1, full, reason);
        }

        var image = edit.Image;
        edit.Put(topic with { Partitions = topic.Partitions.AddRange(added.Assignments.Select(r => CreateTopics.NewPartition(image, r))) });
        return new CommandItem(topic.Name, topic.Id, -1, ErrorCode.None);
    }
}
