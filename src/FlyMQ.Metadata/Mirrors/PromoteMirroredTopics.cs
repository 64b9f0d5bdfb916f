using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <param name="Ends">The high watermarks of its copy at the promotion; −1 where no leader has answered.</param>
public sealed record PromotedTopic(Guid SourceTopicId, ImmutableArray<long> Ends)
{
    private const int Overhead = 150;

    /// <summary>The last stable offsets of its copy. The transactions that were open beyond them are aborted here.</summary>
    public ImmutableArray<long> Stable { get; init; } = [];

    public long Bytes => Overhead + (((long)Ends.Length + Stable.Length) * sizeof(long));

    public static void Write(MetadataWriter writer, KeyValuePair<string, PromotedTopic> topic)
    {
        writer.Text(topic.Key);
        writer.Uuid(topic.Value.SourceTopicId);
        writer.List(topic.Value.Ends, static (w, end) => w.Int(end));
        writer.List(topic.Value.Stable, static (w, stable) => w.Int(stable));
    }

    public static KeyValuePair<string, PromotedTopic> Read(ref MetadataReader reader) =>
        new(reader.Text(), new(reader.Uuid(), ReadOffsets(ref reader)) { Stable = ReadOffsets(ref reader) });

    private static ImmutableArray<long> ReadOffsets(ref MetadataReader reader) =>
        reader.List(static (ref MetadataReader r) => r.Int());
}

/// <summary>
/// Ends the copying of topics for good. Their leaders then abort the open transactions, and finish the promotion with
/// <see cref="ReportMirroredPartitions"/>.
/// </summary>
/// <param name="TopicIds">Those that the mirror does not have are passed over.</param>
/// <param name="IsWhole">Promotes all its topics instead, and the mirror takes no new ones.</param>
public sealed record PromoteMirroredTopics(Guid Id, Guid MirrorId, ImmutableArray<Guid> TopicIds, bool IsWhole)
    : MirrorCommand(Id, MirrorId)
{
    /// <summary>By name. Like the two below, it needs <see cref="MetadataVersions.MirrorSavepoints"/>.</summary>
    public ImmutableArray<KeyValuePair<string, PromotedTopic>> Ends { get; init; } = [];

    /// <summary>The leaders withdraw the other transactions beyond the savepoint. Null to withdraw none.</summary>
    public ImmutableArray<KeptTransactions>? Kept { get; init; }

    /// <summary>The savepoint that <see cref="Kept"/> was decided on. INVALID_UPDATE_VERSION if it has moved.</summary>
    public long SavepointRevision { get; init; }

    /// <summary>Puts the patterns of the source's rules in force. It needs <see cref="MetadataVersions.MirroredAccess"/>.</summary>
    public CopyMirroredAcls? Rules { get; init; }

    public override CommandType Type => CommandType.PromoteMirroredTopics;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        MirrorCodec.WriteIds(writer, TopicIds);
        writer.Bool(IsWhole);
        if (!Ends.IsEmpty || Kept is not null || Rules is not null)
        {
            writer.List(Ends, PromotedTopic.Write);
            MirrorSavepoint.WriteKept(writer, Kept);
            writer.Int(SavepointRevision);
        }

        Rules?.Write(writer);
    }

    internal static PromoteMirroredTopics Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), MirrorCodec.ReadIds(ref reader), reader.Bool())
        {
            Ends = reader.List(PromotedTopic.Read),
            Kept = MirrorSavepoint.ReadKept(ref reader),
            SavepointRevision = reader.Int(),
            Rules = reader.AtEnd ? null : CopyMirroredAcls.Read(id, ref reader),
        };

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (Kept is not null && SavepointRevision != MirrorSavepoint.RevisionOf(edit.Image, mirror))
        {
            return new CommandResult(ErrorCode.InvalidUpdateVersion, "The mirror's savepoint has moved meanwhile.");
        }

        if (!mirror.IsPromoted && Rules?.Apply(edit) is { IsOk: false } refusal)
        {
            return refusal;
        }

        mirror = edit.Image.Mirrors[mirror.Name];
        if (IsWhole && !mirror.IsPromoted)
        {
            Handover.Note(edit, mirror);
        }

        var promoted = TopicIds.ToHashSet();
        foreach (var id in mirror.TopicIds)
        {
            var (topic, isPromoted) = (edit.Image.TopicsById[id], IsWhole || promoted.Contains(id));
            if (topic.Mirror is { IsPromoting: false } mark && (isPromoted || Kept is not null))
            {
                // The topics that stay get the decision too, so that their promotion draws the same line.
                var savepoint = Kept is null || mark.Savepoint is null ? null : mark.Savepoint with { Kept = Kept };
                edit.Put(topic with { Mirror = mark with { IsPromoting = isPromoted, Savepoint = savepoint } });
            }
        }

        edit.Put(mirror with { IsPromoted = mirror.IsPromoted || IsWhole, Promoted = mirror.Promoted.SetItems(Ends) });
        return CommandResult.Ok;
    }
}
