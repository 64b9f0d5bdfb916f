using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Names one state of a cluster's metadata. A restored cluster uses versions again, but in another run.</summary>
public sealed record HistoryMark(Guid Run, long Version)
{
    public static void Write(MetadataWriter writer, HistoryMark mark)
    {
        writer.Uuid(mark.Run);
        writer.Int(mark.Version);
    }

    public static HistoryMark Read(ref MetadataReader reader) => new(reader.Uuid(), reader.Int());
}

/// <summary>
/// The runs that have led to an image. One begins with each start of a node. A mirror of this cluster learns from them
/// whether it has gone back to an earlier state.
/// </summary>
/// <param name="Present">
/// Its version is that of the run's beginning, or of the last change that mirrors copy. Elections and the like do not
/// count, because a restored cluster may commit them before its first node begins a run.
/// </param>
/// <param name="Earlier">The last mark of each earlier run, the newest last.</param>
public sealed record ClusterHistory(HistoryMark Present, ImmutableList<HistoryMark> Earlier)
{
    // Every release has to keep as many.
    private const int MaxEarlier = 256;

    public static readonly ClusterHistory None = new(new HistoryMark(Guid.Empty, 0), []);

    /// <summary>Whether the present state is the marked one, or has come from it.</summary>
    public bool Continues(HistoryMark mark) =>
        Earlier.Append(Present).Any(last => last.Run == mark.Run && last.Version >= mark.Version);

    /// <param name="continues">False if the cluster knows that it has lost what came after this image.</param>
    internal static void BeginRun(ImageEdit edit, Guid run, bool continues)
    {
        if (IsKept(edit))
        {
            var history = edit.Before.History;
            var earlier = history.Earlier.Add(history.Present).TakeLast(continues ? MaxEarlier : 0);
            edit.SetHistory(new(new(run, edit.Image.Version), [.. earlier]));
        }
    }

    internal static void Note(ImageEdit edit, CommandType type)
    {
        if (IsCopied(type) && IsKept(edit))
        {
            var history = edit.Image.History;
            edit.SetHistory(history with { Present = new(history.Present.Run, edit.Image.Version) });
        }
    }

    internal static void Write(MetadataWriter writer, ClusterHistory history)
    {
        HistoryMark.Write(writer, history.Present);
        writer.List(history.Earlier, HistoryMark.Write);
    }

    internal static ClusterHistory Read(ref MetadataReader reader) =>
        reader.AtEnd ? None : new(HistoryMark.Read(ref reader), [.. reader.List(HistoryMark.Read)]);

    private static bool IsKept(ImageEdit edit) => MetadataVersions.Of(edit.Image) >= MetadataVersions.Histories;

    // Topics are left out, because a copy keeps those that its source has lost.
    private static bool IsCopied(CommandType type) =>
        type
            is CommandType.AlterConfigs
                or CommandType.AlterScramCredentials
                or CommandType.AlterClientQuotas
                or CommandType.CreateAcls
                or CommandType.DeleteAcls
                or CommandType.RegisterSchema
                or CommandType.DeleteSchemas
                or CommandType.SetSchemaSettings
                or CommandType.CopyMirroredAcls
                or CommandType.CopyMirroredUsers
                or CommandType.CopyMirroredQuotas
                or CommandType.CopyMirroredSchemas
                or CommandType.PromoteMirroredTopics
                or CommandType.DeleteMirror;
}
