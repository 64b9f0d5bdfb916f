using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Moves a mirror's <see cref="MirrorImage.SourceMark"/> forward. It needs <see cref="MetadataVersions.Histories"/>.</summary>
/// <param name="Mark">Null forgets it, so that the mirror follows a restored source.</param>
public sealed record MarkMirrorSource(Guid Id, Guid MirrorId, HistoryMark? Mark) : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.MarkMirrorSource;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        if (Mark is { } mark)
        {
            HistoryMark.Write(writer, mark);
        }
    }

    internal static MarkMirrorSource Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.AtEnd ? null : HistoryMark.Read(ref reader));

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        var isOvertaken = Mark?.Version <= mirror.SourceMark?.Version;
        edit.Put(isOvertaken ? mirror : mirror with { SourceMark = Mark });
        return CommandResult.Ok;
    }
}
