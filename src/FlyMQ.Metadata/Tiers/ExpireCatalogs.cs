using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Tiers;

/// <summary>
/// Comes before a sweep by a catalog, so that no restore relies on an earlier one any more. It needs
/// <see cref="MetadataVersions.Backups"/>.
/// </summary>
/// <param name="KeptFrom">That of the first catalog that stays.</param>
/// <param name="Fence">That catalog's.</param>
public sealed record ExpireCatalogs(Guid Id, long KeptFrom, long Fence) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ExpireCatalogs;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(KeptFrom);
        writer.Int(Fence);
    }

    internal static ExpireCatalogs Read(Guid id, ref MetadataReader reader) => new(id, reader.Int(), reader.Int());

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is { } tiers)
        {
            // No catalog that stays names these topics, and all their objects are older than the fence.
            var givenUp = tiers.GivenUp.RemoveAll(topic => topic.Version < Fence);
            edit.SetTiers(tiers with { KeptFrom = Math.Max(tiers.KeptFrom, KeptFrom), GivenUp = givenUp });
        }

        return CommandResult.Ok;
    }
}
