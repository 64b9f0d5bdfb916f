using System.Collections.Immutable;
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
/// <param name="Earlier">The last mark of each earlier run, the newest last.</param>
public sealed record ClusterHistory(Guid Run, ImmutableList<HistoryMark> Earlier)
{
    // Every release has to keep as many.
    private const int MaxEarlier = 256;

    public static readonly ClusterHistory None = new(Guid.Empty, []);

    /// <summary>Whether an image is the marked state, or has come from it.</summary>
    public static bool Continues(ClusterImage image, HistoryMark mark) =>
        image
            .History.Earlier.Append(new(image.History.Run, image.Version))
            .Any(last => last.Run == mark.Run && last.Version >= mark.Version);

    /// <param name="continues">False if the cluster knows that it has lost what came after this image.</param>
    internal static void BeginRun(ImageEdit edit, Guid run, bool continues)
    {
        if (MetadataVersions.Of(edit.Image) >= MetadataVersions.Histories)
        {
            var (history, version) = (edit.Before.History, edit.Before.Version);
            var earlier = history.Earlier.Add(new(history.Run, version)).TakeLast(continues ? MaxEarlier : 0);
            edit.SetHistory(new(run, [.. earlier]));
        }
    }

    internal static void Write(MetadataWriter writer, ClusterHistory history)
    {
        writer.Uuid(history.Run);
        writer.List(history.Earlier, HistoryMark.Write);
    }

    internal static ClusterHistory Read(ref MetadataReader reader) =>
        reader.AtEnd ? None : new(reader.Uuid(), [.. reader.List(HistoryMark.Read)]);
}
