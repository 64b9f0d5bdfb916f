using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Schemas;

/// <summary>
/// A change of the schema registry. Its proposer has judged it, and it takes effect only if what the proposer saw still
/// holds.
/// </summary>
public abstract record SchemaCommand(Guid Id, SchemaBasis Basis) : MetadataCommand(Id)
{
    /// <summary>The error of a command that its proposer has to judge again.</summary>
    public const ErrorCode Outdated = ErrorCode.InvalidUpdateVersion;

    /// <summary>The error of a command for which the registry has no room.</summary>
    public const ErrorCode Full = ErrorCode.RecordListTooLarge;

    protected static readonly CommandResult JudgeAgain = new(
        Outdated,
        "Another change of the schema registry came first. This one is judged again."
    );

    internal sealed override CommandResult Apply(ImageEdit edit)
    {
        var before = edit.Image.Schemas;
        if (
            Basis != SchemaBasis.Of(before, Basis.Subject, Basis.MaxBytes)
            || FollowedSubjects.RefusalOf(edit.Image, this) is not null
        )
        {
            return JudgeAgain;
        }

        var (after, result) = Change(before, revision: edit.Image.Version);
        // Schemas share their room with configurations, users and quotas.
        var room = Math.Min(Basis.MaxBytes, Limits.ConfigBytes - edit.Image.ConfigBytes);
        if (after.Bytes > Math.Max(before.Bytes, room))
        {
            return new CommandResult(
                Full,
                $"All schemas together would take more than {Math.Max(room, 0)} bytes. Delete some permanently."
            );
        }

        edit.SetSchemas(after);
        return result;
    }

    internal sealed override void Write(MetadataWriter writer)
    {
        writer.Struct(Basis, static (w, basis) =>
        {
            w.Text(basis.Subject);
            w.Int(basis.SubjectRevision);
            w.Int(basis.SettingsRevision);
            w.Int(basis.MaxBytes);
        });
        WriteChange(writer);
    }

    protected static SchemaBasis ReadBasis(ref MetadataReader reader) =>
        reader.Struct(static (ref MetadataReader r) => new SchemaBasis(r.TextOrNull(), r.Int(), r.Int(), r.Int()));

    protected abstract void WriteChange(MetadataWriter writer);

    /// <param name="revision">The one that all it changes gets.</param>
    protected abstract (SchemaImage Image, CommandResult Result) Change(SchemaImage image, long revision);
}

/// <summary>What the proposer of a <see cref="SchemaCommand"/> has seen.</summary>
/// <param name="Subject">Null for a change of the global settings.</param>
/// <param name="MaxBytes">The proposer's bound on <see cref="SchemaImage.Bytes"/>.</param>
public sealed record SchemaBasis(string? Subject, long SubjectRevision, long SettingsRevision, long MaxBytes)
{
    public static SchemaBasis Of(SchemaImage image, string? subject, long maxBytes) =>
        new(subject, subject is null ? 0 : image.SubjectOf(subject).Revision, image.SettingsRevision, maxBytes);
}
