using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>Replaces the settings of a subject, or the global ones. Only proposers know what they mean.</summary>
public sealed record SetSchemaSettings(Guid Id, SchemaBasis Basis, ImmutableSortedDictionary<string, string> Settings)
    : SchemaCommand(Id, Basis)
{
    public override CommandType Type => CommandType.SetSchemaSettings;

    internal static SetSchemaSettings Read(Guid id, ref MetadataReader reader) =>
        new(id, ReadBasis(ref reader), reader.Map());

    protected override void WriteChange(MetadataWriter writer) => writer.Map(Settings);

    protected override (SchemaImage Image, CommandResult Result) Change(SchemaImage image, long revision) =>
        (image.WithSettings(Basis.Subject, Settings, revision), CommandResult.Ok);
}
