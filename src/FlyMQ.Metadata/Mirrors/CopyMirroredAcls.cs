using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>
/// Adds and removes access rules for a mirror, all or none, so no rule that allows is in force without those that deny.
/// A rule that the operator has created never becomes the mirror's, and is never removed.
/// </summary>
/// <param name="MaxBytes">As in <see cref="CreateAcls"/>.</param>
internal sealed record CopyMirroredAcls(
    Guid Id,
    Guid MirrorId,
    ImmutableArray<AclRule> Added,
    ImmutableArray<AclRule> Removed,
    long MaxBytes
) : MirrorCommand(Id, MirrorId)
{
    internal override CommandType Type => CommandType.CopyMirroredAcls;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.List(Added, Structures.Acl);
        writer.List(Removed, Structures.Acl);
        writer.Int(MaxBytes);
    }

    internal static CopyMirroredAcls Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.List(Structures.ReadAcl), reader.List(Structures.ReadAcl), reader.Int());

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (mirror.IsPromoted)
        {
            return new CommandResult(ErrorCode.PolicyViolation, $"The mirror '{mirror.Name}' is promoted.");
        }

        foreach (var rule in Removed.Where(mirror.Acls.Contains))
        {
            edit.Remove(rule);
        }

        ImmutableArray<AclRule> missing = [.. Added.Where(rule => !edit.Image.Acls.Contains(rule))];
        edit.Put(mirror with { Acls = mirror.Acls.Except(Removed).Union(missing) });
        return missing.IsEmpty ? CommandResult.Ok : new CreateAcls(Id, missing, MaxBytes).Apply(edit);
    }
}
