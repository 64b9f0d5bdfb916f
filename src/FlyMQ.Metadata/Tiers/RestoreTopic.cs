using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// Creates a topic with the records that the bucket has of another. Its one item has the new topic's id.
/// </summary>
/// <param name="Topic">Has as many partitions as the source. Its id is only the random part of the real one.</param>
public sealed record RestoreTopic(Guid Id, NewTopic Topic, TierSource Source) : MetadataCommand(Id)
{
    /// <summary>
    /// The source as a catalog has it, or as the restore has cut it. If it is null, the source is looked up when the
    /// command is applied: a sweep may delete what an earlier image has named.
    /// </summary>
    public TopicImage? Foreign { get; init; }

    /// <summary>The version of that catalog.</summary>
    public long ForeignVersion { get; init; }

    /// <summary>
    /// The oldest image version whose objects in this cluster's folder <see cref="Foreign"/> needs; 0 if it needs none.
    /// It needs <see cref="MetadataVersions.Backups"/>.
    /// </summary>
    public long ReliesOn { get; init; }

    public override CommandType Type => CommandType.RestoreTopic;

    internal override void Write(MetadataWriter writer)
    {
        writer.Struct(Topic, CreateTopics.WriteTopic);
        writer.Struct(Source, TierCodec.Write);
        if (Foreign is not null)
        {
            writer.Int(ForeignVersion);
            writer.Struct(Foreign, Structures.Topic);
        }

        if (ReliesOn != 0)
        {
            writer.Int(ReliesOn);
        }
    }

    internal static RestoreTopic Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Struct(CreateTopics.ReadTopic), reader.Struct(TierCodec.ReadSource))
        {
            ForeignVersion = reader.Int(),
            Foreign = reader.AtEnd ? null : reader.Struct(Structures.ReadTopic),
            ReliesOn = reader.Int(),
        };

    internal override CommandResult Apply(ImageEdit edit)
    {
        var source = Foreign
            ?? edit.Image.TopicOrNull(Source.TopicId)
            ?? edit.Image.Tiers?.Trash.Find(Source.TopicId)?.Topic;
        var configs = Configs.TieringConfigs.OfRestored(Topic.Configs);
        if (source?.Pointers.Length != Topic.Assignments.Length || !Configs.TieringConfigs.IsOn(configs))
        {
            return new CommandResult(
                ErrorCode.UnknownTopicOrPartition,
                "The topic to restore has changed meanwhile, or has left the trash."
            );
        }

        if (
            ReliesOn != 0
            && edit.Image.Tiers is { } tiers
            && (ReliesOn < tiers.KeptFrom || IsGivenUp(edit.Image, tiers))
        )
        {
            return new CommandResult(
                ErrorCode.UnknownTopicOrPartition,
                "The time to restore has left the bucket meanwhile, or the topic its trash. Try again."
            );
        }

        if (ForeignVersion > RestoredTopicIds.MaxVersion / 2)
        {
            return new CommandResult(
                ErrorCode.InvalidRequest,
                $"The catalog has the version {ForeignVersion}, which no cluster reaches."
            );
        }

        // The copies keep their versions, and the sweep deletes only objects from before its fence.
        edit.SkipToVersion(Math.Max(edit.Image.Version, ForeignVersion + 1));
        var (id, version) = (RestoredTopicIds.Of(Topic.TopicId, edit.Image.Version), edit.Image.Version);
        var item = CreateTopics.Create(edit, Topic with { TopicId = id, Configs = configs }, Limits);
        if (item.Error != ErrorCode.None)
        {
            return new CommandResult(item.Error, item.Message);
        }

        var created = edit.Image.TopicOrNull(id)!;
        edit.Put(
            created with
            {
                Partitions = [.. created.Partitions.Zip(source.Partitions, (fresh, former) => fresh.After(former))],
                Pointers =
                [
                    .. source.Pointers.Select(pointer => RetentionHold.On(Restored(pointer, version), edit.Image)),
                ],
            }
        );
        return CommandResult.Ok with { Items = [item] };
    }

    private bool IsGivenUp(ClusterImage image, TierImage tiers) =>
        Source.Root == TierSource.Here
        && image.PointerOrNull(new(Source.TopicId, 0)) is null
        && tiers.GivenUp.Any(topic => topic.Id == Source.TopicId);

    // A restore writes only in this cluster's folder, also when it cuts another cluster's partition.
    private TierPointer Restored(TierPointer pointer, long version) =>
        pointer.RestoredFrom(Source, version) is var restored
        && restored.HasRecords
        && ReliesOn != 0
        && Source.Root != TierSource.Here
            ? restored with
            {
                Sources = [Source with { Root = TierSource.Here }, .. restored.Sources],
            }
            : restored;
}

/// <summary>Restored partitions have their own copies of all that they need.</summary>
public sealed record ForgetSources(Guid Id, ImmutableArray<TopicIdPartition> Partitions) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ForgetSources;

    internal override void Write(MetadataWriter writer) => writer.List(Partitions, static (w, id) =>
        {
            w.Uuid(id.TopicId);
            w.Int(id.Partition);
        });

    internal static ForgetSources Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => new TopicIdPartition(r.Uuid(), r.Int32())));

    internal override CommandResult Apply(ImageEdit edit)
    {
        foreach (var indexes in Partitions.GroupBy(id => id.TopicId, id => id.Partition))
        {
            if (edit.Image.TopicOrNull(indexes.Key) is { } topic)
            {
                edit.Put(Changed(topic, indexes));
            }
            else if (edit.Image.Tiers is { } tiers && tiers.Trash.Find(indexes.Key) is { } deleted)
            {
                var entry = deleted with { Topic = Changed(deleted.Topic, indexes) };
                edit.SetTiers(tiers with { Trash = tiers.Trash.With(entry) });
            }
        }

        return CommandResult.Ok;
    }

    private static TopicImage Changed(TopicImage topic, IEnumerable<int> indexes)
    {
        var pointers = topic.Pointers.ToBuilder();
        foreach (var index in indexes.Where(index => topic.PointerOrNull(index) is not null))
        {
            pointers[index] = pointers[index] with { Sources = [] };
        }

        return topic with
        {
            Pointers = pointers.MoveToImmutable(),
        };
    }
}
