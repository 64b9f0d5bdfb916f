using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>Adds a version to a subject. <see cref="CommandResult.Value"/> is its schema's id.</summary>
/// <param name="ImportedId">Null unless it is an import. The schema then gets the id that it has elsewhere in the registry, or the next one.</param>
public sealed record RegisterSchema(Guid Id, SchemaBasis Basis, int Number, StoredSchema Schema, int? ImportedId)
    : SchemaCommand(Id, Basis)
{
    public override CommandType Type => CommandType.RegisterSchema;

    internal static RegisterSchema Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            ReadBasis(ref reader),
            reader.Int32(),
            reader.Struct(SchemaCodec.ReadSchema),
            reader.Int32() is var imported and >= 0 ? imported : null
        );

    protected override void WriteChange(MetadataWriter writer)
    {
        writer.Int(Number);
        writer.Struct(Schema, SchemaCodec.Write);
        writer.Int(ImportedId ?? -1);
    }

    protected override (SchemaImage Image, CommandResult Result) Change(SchemaImage image, long revision)
    {
        var id = ImportedId
            ?? image
                .IdsOfFingerprint(Schema.Fingerprint)
                .Select(known => (long)known)
                .DefaultIfEmpty(image.FreeId())
                .First();
        if (id > int.MaxValue)
        {
            return (image, new CommandResult(Full, $"The registry has given its last id, {int.MaxValue}."));
        }

        // The basis covers only this subject. Other subjects may have changed too.
        var stored = image.Schemas.GetValueOrDefault((int)id);
        var isOutdated =
            (
                stored is null
                    ? image.IsGuidTaken(Schema) || !image.Retired.Allows((int)id, Schema.Fingerprint)
                    : stored.Fingerprint != Schema.Fingerprint
            )
            || image.VersionOrNull(new(Basis.Subject!, Number)) is not null
            || !Schema.References.All(reference => Holds(image, reference));
        return isOutdated
            ? (image, JudgeAgain)
            : (
                (stored is null ? image.With((int)id, Schema) : image).With(
                    Basis.Subject!,
                    new SchemaVersion(Number, (int)id, IsDeleted: false),
                    revision
                ),
                CommandResult.Ok with
                {
                    Value = id,
                }
            );
    }

    private bool Holds(SchemaImage image, StoredReference reference) =>
        image.VersionOrNull(reference.Target) is { } target
        && (!target.IsDeleted || ImportedId is not null)
        && image.Schemas[target.Id].Fingerprint == reference.Fingerprint;
}
