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
public sealed record CopyMirroredAcls(
    Guid Id,
    Guid MirrorId,
    ImmutableArray<AclRule> Added,
    ImmutableArray<AclRule> Removed,
    long MaxBytes
) : MirrorCommand(Id, MirrorId)
{
    /// <summary>How the source's own rules have changed. Null below <see cref="MetadataVersions.MirroredAccess"/>.</summary>
    public SourceAclChange? Source { get; init; }

    public override CommandType Type => CommandType.CopyMirroredAcls;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.List(Added, Structures.Acl);
        writer.List(Removed, Structures.Acl);
        writer.Int(MaxBytes);
        if (Source is { } source)
        {
            writer.Int(source.Promoted);
            writer.List(source.Added, Structures.Acl);
            writer.List(source.Removed, Structures.Acl);
        }
    }

    internal static CopyMirroredAcls Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.List(Structures.ReadAcl), reader.List(Structures.ReadAcl), reader.Int())
        {
            Source = reader.AtEnd
                ? null
                : new(reader.Int32(), reader.List(Structures.ReadAcl), reader.List(Structures.ReadAcl)),
        };

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (mirror.IsPromoted)
        {
            return new CommandResult(ErrorCode.PolicyViolation, $"The mirror '{mirror.Name}' is promoted.");
        }

        // Below the level a rule that was deleted here comes back, as it does on the nodes of earlier releases.
        var deletedHere = Source is null ? [] : mirror.Acls;
        if (Source is { } source)
        {
            var access = mirror.Access with { Rules = mirror.Access.Rules.Except(source.Removed).Union(source.Added) };
            var refusal =
                source.Promoted != mirror.Promoted.Count
                    ? new CommandResult(ErrorCode.RequestTimedOut, "A topic has been promoted meanwhile.")
                    : Limits.RefusalOfMirror(edit.Image, access.Bytes - mirror.Access.Bytes);
            if (refusal is not null)
            {
                return refusal;
            }

            mirror = mirror with { Access = access };
        }

        foreach (var rule in Removed.Where(r => mirror.Acls.Contains(r) || edit.Image.LeftAcls.ContainsKey(r)))
        {
            edit.Remove(rule);
        }

        ImmutableArray<AclRule> missing =
        [
            .. Added.Where(r => !edit.Image.Acls.Contains(r) && !deletedHere.Contains(r)),
        ];
        edit.Put(mirror with { Acls = mirror.Acls.Except(Removed).Union(missing) });
        return missing.IsEmpty ? CommandResult.Ok : new CreateAcls(Id, missing, MaxBytes).Add(edit);
    }
}

/// <summary>A change of <see cref="MirroredAccess.Rules"/>.</summary>
/// <param name="Promoted">The number of promoted topics that the proposer has known. Their rules must stay.</param>
public sealed record SourceAclChange(int Promoted, ImmutableArray<AclRule> Added, ImmutableArray<AclRule> Removed);
