using System.Buffers.Binary;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>
/// Moves the registry's next id into a block that a mirror's source does not count in. So no id of a copied record is
/// ever given here, whether its schema has followed or not. The command's id chooses the block, so that sites which do
/// not know of each other differ too. It needs <see cref="MetadataVersions.MirroredSchemas"/>.
/// </summary>
/// <param name="SourceNextId">0 if it is not known.</param>
public sealed record ReserveSchemaIds(Guid Id, long SourceNextId) : MetadataCommand(Id)
{
    // Every release has to choose alike.
    private const int BlockIds = 1_000_000,
        FirstBlock = 1000,
        Blocks = 1000;

    public override CommandType Type => CommandType.ReserveSchemaIds;

    public static bool IsNeeded(SchemaImage image, long sourceNextId) =>
        image.NextId / BlockIds < FirstBlock || IsNear(image.NextId, sourceNextId);

    /// <summary>Whether a registry with this next id may come to an id. One that is restored skips a block.</summary>
    public static bool IsNear(long id, long nextId) => (id / BlockIds) - (nextId / BlockIds) is 0 or 1;

    internal override void Write(MetadataWriter writer) => writer.Int(SourceNextId);

    internal override CommandResult Apply(ImageEdit edit)
    {
        var image = edit.Image.Schemas;
        if (IsNeeded(image, SourceNextId))
        {
            var used = image
                .Schemas.Keys.Concat(image.Retired.Fingerprints.Keys)
                .Select(id => id / BlockIds)
                .ToHashSet();
            var start = (int)(BinaryPrimitives.ReadUInt32LittleEndian(Id.ToByteArray()) % Blocks);
            var next = Enumerable
                .Range(start, Blocks)
                .Select(block => ((FirstBlock + (block % Blocks)) * (long)BlockIds) + 1)
                .Where(id => !used.Contains((int)(id / BlockIds)) && id >= image.Retired.Floor)
                .FirstOrDefault(id => !IsNear(id, SourceNextId) && !IsNear(SourceNextId, id), image.NextId);
            edit.SetSchemas(image with { NextId = next });
        }

        return CommandResult.Ok;
    }
}
