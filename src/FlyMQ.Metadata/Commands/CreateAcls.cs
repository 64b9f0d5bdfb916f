using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>Adds access rules, all or none. Rules that exist already stay as they are.</summary>
/// <param name="MaxBytes">The bound on all rules together under which the command was proposed, so that every release judges it alike.</param>
public sealed record CreateAcls(Guid Id, ImmutableArray<AclRule> Rules, long MaxBytes = AclLimits.Bytes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.CreateAcls;

    internal override void Write(MetadataWriter writer)
    {
        writer.List(Rules, Structures.Acl);
        writer.Int(MaxBytes);
    }

    internal static CreateAcls Read(Guid id, ref MetadataReader reader) => new(id, reader.List(Structures.ReadAcl), reader.Int());

    internal override CommandResult Apply(ImageEdit edit)
    {
        AclOwners.CreatedHere(edit, Rules);
        return Add(edit);
    }

    internal CommandResult Add(ImageEdit edit)
    {
        foreach (var rule in Rules)
        {
            edit.Put(rule);
        }

        return edit.Image.AclBytes <= MaxBytes
            ? CommandResult.Ok
            : new CommandResult(ErrorCode.PolicyViolation, $"All access rules together would take more than {MaxBytes} bytes. Delete some that are not needed.");
    }
}
