using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>A command about one mirror.</summary>
/// <param name="MirrorId">A mirror that was created again under its name is not touched.</param>
public abstract record MirrorCommand(Guid Id, Guid MirrorId) : MetadataCommand(Id)
{
    internal sealed override CommandResult Apply(ImageEdit edit) =>
        edit.Image.Mirrors.Values.FirstOrDefault(mirror => mirror.Id == MirrorId) is { } found
            ? Apply(edit, found)
            : new CommandResult(ErrorCode.ResourceNotFound, "The mirror does not exist.");

    protected abstract CommandResult Apply(ImageEdit edit, MirrorImage mirror);
}

/// <summary>Creates a mirror without topics. The proposer has checked the name and the settings.</summary>
public sealed record CreateMirror(Guid Id, Guid MirrorId, string Name, string SourceClusterId, MirrorSettings Settings)
    : MetadataCommand(Id)
{
    /// <summary>Each mirror has connections of its own on every node.</summary>
    public const int MaxMirrors = 32;

    /// <summary>The <see cref="Handover"/> that the source has of this cluster. It needs <see cref="MetadataVersions.MirroredAccess"/>.</summary>
    public ImmutableArray<long> HandedOver { get; init; } = [];

    public override CommandType Type => CommandType.CreateMirror;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.Text(Name);
        writer.Text(SourceClusterId);
        writer.Struct(Settings, MirrorCodec.Write);
        if (!HandedOver.IsEmpty)
        {
            Handover.WriteDigests(writer, HandedOver);
        }
    }

    internal static CreateMirror Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.Text(), reader.Text(), reader.Struct(MirrorCodec.ReadSettings))
        {
            HandedOver = Handover.ReadDigests(ref reader),
        };

    internal override CommandResult Apply(ImageEdit edit)
    {
        var (image, mirror) = (edit.Image, new MirrorImage(MirrorId, Name, SourceClusterId, Settings));
        CommandResult? refusal = image switch
        {
            _ when image.Mirrors.ContainsKey(Name) => new(
                ErrorCode.DuplicateResource,
                $"The mirror '{Name}' exists already."
            ),
            _ when SourceClusterId == image.ClusterIdText => new(
                ErrorCode.InvalidRequest,
                $"The source has the id of this cluster, {SourceClusterId}."
            ),
            { Mirrors.Count: >= MaxMirrors } => new(
                ErrorCode.PolicyViolation,
                $"A cluster has at most {MaxMirrors} mirrors."
            ),
            _ => Limits.RefusalOfMirror(image, mirror.Bytes),
        };
        if (refusal is null)
        {
            Handover.Begin(edit, mirror, HandedOver);
        }

        return refusal ?? CommandResult.Ok;
    }
}

/// <summary>Replaces a mirror's settings. INVALID_UPDATE_VERSION if another update has come first.</summary>
/// <param name="Revision">That of the mirror which the proposer has built on.</param>
public sealed record UpdateMirror(Guid Id, Guid MirrorId, long Revision, MirrorSettings Settings)
    : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.UpdateMirror;

    // A pause keeps a disk from filling again.
    public override bool IsVital => Settings.IsPaused;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.Int(Revision);
        writer.Struct(Settings, MirrorCodec.Write);
    }

    internal static UpdateMirror Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.Int(), reader.Struct(MirrorCodec.ReadSettings));

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        var refusal =
            mirror.Revision != Revision
                ? new CommandResult(ErrorCode.InvalidUpdateVersion, "The mirror has been changed meanwhile.")
                : Limits.RefusalOfMirror(edit.Image, Settings.Bytes - mirror.Settings.Bytes);
        if (refusal is null)
        {
            var subjects = Settings.CopiesSchemas ? mirror.Subjects : mirror.Subjects.Clear();
            edit.Put(
                mirror with
                {
                    Settings = Settings,
                    Revision = Revision + 1,
                    Subjects = subjects,
                    Access = mirror.Access.Under(Settings),
                }
            );
        }

        return refusal ?? CommandResult.Ok;
    }
}

/// <summary>Deletes a mirror that has no topics left.</summary>
public sealed record DeleteMirror(Guid Id, Guid MirrorId) : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.DeleteMirror;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.Uuid(MirrorId);

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (!mirror.TopicIds.IsEmpty)
        {
            return new CommandResult(
                ErrorCode.PolicyViolation,
                $"The mirror '{mirror.Name}' still has topics ({mirror.TopicIds.Count}), such as "
                    + $"'{edit.Image.TopicsById[mirror.TopicIds.Min].Name}'. Delete them, or keep them with "
                    + $"\"flymq-cli mirror promote {mirror.Name}\"."
            );
        }

        AclOwners.EndWithMirror(edit, mirror);
        edit.Remove(mirror);
        return CommandResult.Ok;
    }
}

/// <summary>
/// Has stopped partitions try again, and takes their warnings away. One whose cause remains stops again. A topic that was
/// deleted here is copied anew.
/// </summary>
/// <param name="Topics">Names that the mirror does not know are passed over.</param>
public sealed record RetryMirroredTopics(Guid Id, Guid MirrorId, ImmutableArray<string> Topics)
    : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.RetryMirroredTopics;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.List(Topics, static (w, name) => w.Text(name));
    }

    internal static RetryMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.List(static (ref MetadataReader r) => r.Text()));

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        foreach (var topic in Topics.Select(name => edit.Image.TopicOrNull(name)))
        {
            if (topic?.Mirror is { IsPromoting: false } mark && mark.Mirror == mirror.Name)
            {
                // An epoch that has proved nothing may be of another history than the one that is accepted now.
                var epochs =
                    from known in mark.Partitions
                    where known.Value is { SourceEpoch: not null, Warning: not MirroredPartition.Unproven }
                    select KeyValuePair.Create(
                        known.Key,
                        new MirroredPartition { SourceEpoch = known.Value.SourceEpoch }
                    );
                edit.Put(topic with { Mirror = mark with { Partitions = epochs.ToImmutableSortedDictionary() } });
            }
        }

        var deleted = Topics.Where(name => mirror.Ended.TryGetValue(name, out var end) && end == MirrorEnd.Deleted);
        edit.Put(mirror with { Ended = mirror.Ended.RemoveRange(deleted) });
        return CommandResult.Ok;
    }
}
