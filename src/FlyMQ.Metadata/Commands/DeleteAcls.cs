using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Metadata.Commands;

/// <summary>Removes access rules. One that is gone already is no error.</summary>
public sealed record DeleteAcls(Guid Id, ImmutableArray<AclRule> Rules) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.DeleteAcls;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Rules, Structures.Acl);

    internal static DeleteAcls Read(Guid id, ref MetadataReader reader) => new(id, reader.List(Structures.ReadAcl));

    internal override CommandResult Apply(ImageEdit edit)
    {
        AclOwners.DeletedHere(edit, Rules);
        foreach (var rule in Rules)
        {
            edit.Remove(rule);
        }

        return CommandResult.Ok;
    }
}
