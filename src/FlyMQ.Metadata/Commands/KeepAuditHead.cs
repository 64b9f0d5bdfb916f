using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Commands;

/// <summary>Remembers the last signed line of a node's audit trail, outside of the files that an intruder on the node could change.</summary>
public sealed record KeepAuditHead(Guid Id, int NodeId, long Seq, string Hash) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.KeepAuditHead;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(NodeId);
        writer.Int(Seq);
        writer.Text(Hash);
    }

    internal static KeepAuditHead Read(Guid id, ref MetadataReader reader) => new(id, reader.Int32(), reader.Int(), reader.Text());

    internal override CommandResult Apply(ImageEdit edit)
    {
        // Commands of one node may overtake each other.
        if (Seq > (edit.Image.AuditHeads.GetValueOrDefault(NodeId)?.Seq ?? 0))
        {
            edit.SetAuditHead(NodeId, new AuditHead(Seq, Hash));
        }

        return CommandResult.Ok;
    }
}
