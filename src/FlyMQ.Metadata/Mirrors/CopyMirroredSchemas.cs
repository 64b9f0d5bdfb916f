using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>
/// Changes subjects for a mirror, all or none. <see cref="CommandResult.Value"/> is the revision that they get. It needs
/// <see cref="MetadataVersions.MirroredSchemas"/>.
/// </summary>
/// <param name="MaxBytes">As in <see cref="SchemaBasis"/>.</param>
public sealed record CopyMirroredSchemas(Guid Id, Guid MirrorId, ImmutableArray<SchemaStep> Steps, long MaxBytes)
    : MirrorCommand(Id, MirrorId)
{
    private static readonly CommandResult Outdated = new(SchemaCommand.Outdated, "Another change has come first.");

    public override CommandType Type => CommandType.CopyMirroredSchemas;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.List(Steps, SchemaStep.Write);
        writer.Int(MaxBytes);
    }

    internal static CopyMirroredSchemas Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.List(SchemaStep.Read), reader.Int());

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        var (before, after, subjects) = (edit.Image.Schemas, edit.Image.Schemas, mirror.Subjects);
        if (mirror.IsPromoted || !mirror.Settings.CopiesSchemas)
        {
            return Outdated;
        }

        foreach (var step in Steps)
        {
            var revision =
                step.Subject == FollowedSubjects.Global
                    ? before.SettingsRevision
                    : before.SubjectOf(step.Subject).Revision;
            if (revision > step.Seen || step.TryOn(after, edit.Image.Version) is not { } changed)
            {
                return Outdated;
            }

            after = changed;
            subjects = step.Kind switch
            {
                SchemaStepKind.Follow => subjects.Add(step.Subject),
                SchemaStepKind.Release => subjects.Remove(step.Subject),
                _ => subjects,
            };
        }

        edit.Put(mirror with { Subjects = subjects });
        var room = Math.Min(MaxBytes, Limits.ConfigBytes - edit.Image.ConfigBytes);
        if (after.Bytes > Math.Max(before.Bytes, room))
        {
            return new(SchemaCommand.Full, $"All schemas together would take more than {Math.Max(room, 0)} bytes.");
        }

        edit.SetSchemas(after);
        return CommandResult.Ok with { Value = edit.Image.Version };
    }
}
