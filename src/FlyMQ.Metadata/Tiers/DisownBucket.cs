using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// The cluster is a copy, and its original may still run. So every catalog in the bucket is a stranger's until an
/// adoption, and the original's mirrors take it for restored. It needs <see cref="MetadataVersions.Backups"/>.
/// </summary>
public sealed record DisownBucket(Guid Id) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.DisownBucket;

    public override bool IsVital => true;

    internal static void Disown(ImageEdit edit)
    {
        if (edit.Image.Tiers is { } tiers && MetadataVersions.Of(edit.Image) >= MetadataVersions.Backups)
        {
            edit.SetTiers(tiers with { Catalog = null, Reserved = [], Stranger = tiers.Stranger ?? tiers.Catalog });
        }
    }

    internal override void Write(MetadataWriter writer) { }

    internal override CommandResult Apply(ImageEdit edit)
    {
        Disown(edit);
        ClusterHistory.BeginRun(edit, Id, continues: false);
        return CommandResult.Ok;
    }
}
