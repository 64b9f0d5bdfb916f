using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>Deletes versions of a subject. The subject's settings go with its last version.</summary>
/// <param name="IsPermanent">False to only mark them.</param>
public sealed record DeleteSchemas(Guid Id, SchemaBasis Basis, ImmutableArray<int> Numbers, bool IsPermanent)
    : SchemaCommand(Id, Basis)
{
    public override CommandType Type => CommandType.DeleteSchemas;

    internal static DeleteSchemas Read(Guid id, ref MetadataReader reader) =>
        new(id, ReadBasis(ref reader), reader.Ints(), reader.Bool());

    protected override void WriteChange(MetadataWriter writer)
    {
        writer.Ints(Numbers.AsSpan());
        writer.Bool(IsPermanent);
    }

    protected override (SchemaImage Image, CommandResult Result) Change(SchemaImage image, long revision)
    {
        var subject = Basis.Subject!;
        if (image.ObstacleToDeleting(subject, Numbers, IsPermanent) is not null)
        {
            return (image, JudgeAgain);
        }

        foreach (var number in Numbers)
        {
            if (image.VersionOrNull(new(subject, number)) is { } version)
            {
                image = IsPermanent
                    ? image.Without(new(subject, number), revision)
                    : image.With(subject, version with { IsDeleted = true }, revision);
            }
        }

        return (
            image.SubjectOf(subject).Versions.IsEmpty
                ? image.WithSettings(subject, ClusterImage.NoConfigs, revision)
                : image,
            CommandResult.Ok
        );
    }
}
