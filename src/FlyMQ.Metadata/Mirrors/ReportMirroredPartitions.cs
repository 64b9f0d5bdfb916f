using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Mirrors;

/// <param name="LeaderEpoch">The report counts only while the partition has this epoch.</param>
/// <param name="News">What is set here is added to what is known. The first stop and the first warning stay.</param>
public sealed record MirrorReport(TopicIdPartition Id, LeaderEpoch LeaderEpoch, MirroredPartition News);

/// <summary>
/// Leaders tell of stops, warnings, the source's epochs and finished promotions. The report of a topic's last promoted partition takes the
/// topic out of its mirror. A report that no longer counts is passed over.
/// </summary>
public sealed record ReportMirroredPartitions(Guid Id, ImmutableArray<MirrorReport> Reports) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReportMirroredPartitions;

    internal override void Write(MetadataWriter writer) => writer.List(Reports, static (w, report) =>
        {
            w.Uuid(report.Id.TopicId);
            w.Int(report.Id.Partition);
            w.Int(report.LeaderEpoch.Value);
            MirrorCodec.Write(w, report.News);
        });

    internal static ReportMirroredPartitions Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.List(
                static (ref MetadataReader r) =>
                    new MirrorReport(new(r.Uuid(), r.Int32()), new(r.Int32()), MirrorCodec.ReadPartition(ref r))
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        foreach (var ofTopic in Reports.GroupBy(report => report.Id.TopicId))
        {
            if (edit.Image.TopicOrNull(ofTopic.Key) is not { Mirror: { } mark } topic)
            {
                continue;
            }

            mark = ofTopic
                .Where(report => topic.PartitionOrNull(report.Id.Partition)?.LeaderEpoch == report.LeaderEpoch)
                .Aggregate(mark, With);
            var isDone = mark.Partitions.Values.Count(partition => partition.IsPromoted) == topic.Partitions.Length;
            var keepsId = isDone && MetadataVersions.Of(edit.Image) >= MetadataVersions.MirroredShares;
            edit.Put(
                topic with
                {
                    Mirror = isDone ? null : mark,
                    FormerIds = keepsId ? topic.OriginIds : topic.FormerIds,
                }
            );
            if (isDone)
            {
                edit.Put(edit.Image.Mirrors[mark.Mirror].Without(topic, MirrorEnd.Promoted));
            }
        }

        return CommandResult.Ok;
    }

    private static MirroredTopic With(MirroredTopic mark, MirrorReport report)
    {
        var (known, news) = (mark[report.Id.Partition], report.News);
        var merged = new MirroredPartition
        {
            Stop = known.Stop ?? news.Stop,
            Warning = known.Warning is null or MirroredPartition.Unproven
                ? news.Warning ?? known.Warning
                : known.Warning,
            IsPromoted = known.IsPromoted || (news.IsPromoted && mark.IsPromoting),
            SourceEpoch = news.SourceEpoch > (known.SourceEpoch ?? -1) ? news.SourceEpoch : known.SourceEpoch,
        };
        return merged == known ? mark : mark with { Partitions = mark.Partitions.SetItem(report.Id.Partition, merged) };
    }
}
