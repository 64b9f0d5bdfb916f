using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Commands;

/// <summary>Raises <c>metadata.version</c>. The proposer has made sure that every node reads that level.</summary>
public sealed record FinalizeMetadataVersion(Guid Id, short Level) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.FinalizeMetadataVersion;

    // No node starts below that level, and only a running one can free a full disk.
    public override bool IsVital => Level <= MetadataVersions.LowestServed;

    internal override void Write(MetadataWriter writer) => writer.Int(Level);

    internal static FinalizeMetadataVersion Read(Guid id, ref MetadataReader reader) => new(id, (short)reader.Int());

    internal override CommandResult Apply(ImageEdit edit)
    {
        var image = edit.Image;
        var level = Math.Max(Level, MetadataVersions.Of(image));
        edit.SetCluster(image.ClusterId, image.Features.SetItem(MetadataVersions.Feature, level), image.Secret);
        return CommandResult.Ok;
    }
}
