using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// A running broker tells of a later generation of its folder, so that every earlier copy is recognised as old.
/// </summary>
public sealed record AdvanceGeneration(Guid Id, int BrokerId, long BrokerEpoch, FolderGeneration Generation)
    : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.AdvanceGeneration;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Int(BrokerEpoch);
        writer.Uuid(Generation.DirectoryId);
        writer.Int(Generation.Count);
    }

    internal static AdvanceGeneration Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Int32(), reader.Int(), new(reader.Uuid(), reader.Int32()));

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (Registrations.Check(edit.Image, BrokerId, BrokerEpoch) is { } refusal)
        {
            return refusal;
        }

        // Commands of one node may overtake each other.
        if (edit.Image.Brokers[BrokerId] is var broker && FolderGeneration.Of(broker).IsOlderThan(Generation))
        {
            edit.Put(broker with { Generation = Generation.Count });
        }

        return CommandResult.Ok;
    }
}
