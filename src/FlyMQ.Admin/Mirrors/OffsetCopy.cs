using FlyMQ.Admin.Nodes;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Broker.Topics;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// Takes the offsets of a source's groups to their coordinators here, once. Any node may do that at any time: an offset
/// is moved back only by a value that was read after it was seen, so a slow copy cannot undo a newer one.
/// </summary>
/// <param name="topics">The topics whose offsets follow.</param>
internal sealed class OffsetCopy(
    AdminCluster cluster,
    SourceCluster source,
    MirrorImage mirror,
    IEnumerable<TopicImage> topics,
    Findings findings,
    CancellationToken cancellation
)
{
    /// <summary>The records of one commit have to fit a batch, with 4 KiB of metadata each.</summary>
    private const int OffsetsOfCommit = 200;

    private const int CommitsOfRequest = 25;

    private readonly Dictionary<string, TopicImage> _topics = topics.ToDictionary(topic => topic.Name);

    public static string NoteOfShareGroup(string id) =>
        $"The share group {id} is not copied. Let it finish at the source, and reset its offsets here.";

    public Task<List<SourceGroup>> ReadAsync() =>
        source.GroupsAsync(mirror.Settings.GroupPattern, IsCopied, findings, cancellation);

    /// <summary>Commits what <see cref="ReadAsync"/> has given. What is not taken becomes a finding.</summary>
    /// <param name="areHeld">
    /// <see cref="OffsetHold{T}"/> has not released them. They only move back then, and a group without an offset here gets
    /// the partition's start, so that it skips nothing after a forced promotion.
    /// </param>
    public async Task WriteAsync(List<SourceGroup> groups, bool areHeld = false)
    {
        var commits = await CommitAsync(groups, replaced: [], areHeld);
        var rewound = commits
            .SelectMany(
                commit => commit.Ahead.Where(a => a.IsMirrored),
                (c, a) => (Key: (c.Group, a.Topic, a.Partition), a.Offset)
            )
            .ToDictionary(a => a.Key, a => a.Offset);
        if (rewound.Count > 0)
        {
            // Of the new reading only what moves back, because the rest may be ahead of its output.
            var back = (await ReadAsync()).ConvertAll(group =>
                group with
                {
                    Offsets =
                    [
                        .. group.Offsets.Where(o =>
                            o.Offset < rewound.GetValueOrDefault((group.Id, o.Topic, o.Partition))
                        ),
                    ],
                }
            );
            commits =
            [
                .. commits.Select(commit => commit with { Ahead = [.. commit.Ahead.Where(a => !a.IsMirrored)] }),
                .. await CommitAsync(back, rewound, areHeld: false),
            ];
        }

        foreach (var group in groups.Where(group => group.IsShareGroup))
        {
            findings.Note("share_group", NoteOfShareGroup(group.Id));
        }

        foreach (var ofGroup in commits.GroupBy(commit => commit.Group))
        {
            Judge(
                ofGroup.Key,
                ofGroup.Select(c => c.Error).FirstOrDefault(e => e != ErrorCode.None),
                [.. ofGroup.SelectMany(c => c.Ahead)]
            );
        }
    }

    private void Judge(string group, ErrorCode error, List<OffsetAhead> ahead)
    {
        if (error == ErrorCode.NonEmptyGroup)
        {
            findings.Note("group_has_members", $"The group {group} has members here, so its offsets do not follow.");
        }
        else if (error != ErrorCode.None || ahead.Exists(offset => offset.IsMirrored))
        {
            var reason = error switch
            {
                ErrorCode.None => "They move back at the source.",
                ErrorCode.GroupIdNotFound => "A share group has its name.",
                _ => $"{error.KafkaName()}.",
            };
            findings.Problem(
                error == ErrorCode.None || error.IsRetriable() ? Findings.Busy : "offsets_refused",
                $"The offsets of the group {group} are not all stored. {reason}"
            );
        }
        else if (ahead is [var first, ..])
        {
            findings.Note(
                "group_ahead",
                $"The group {group} has committed further here than at the source, as with offset {first.Offset} of "
                    + $"partition {first.Partition} of {first.Topic}. It goes on from there unless you reset it.",
                first.Topic
            );
        }
    }

    // The offsets of a later topic of the same name say nothing of the copy.
    private bool IsCopied(string name) =>
        _topics.GetValueOrDefault(name)?.Mirror is { } mark && source.Lists(name, mark.SourceTopicId);

    private async Task<List<MirroredCommit>> CommitAsync(
        List<SourceGroup> groups,
        Dictionary<(string Group, string Topic, int Partition), long> replaced,
        bool areHeld
    )
    {
        List<string> read = [.. groups.SelectMany(group => group.Offsets).Select(offset => offset.Topic).Distinct()];
        if (read.Count == 0)
        {
            return [];
        }

        var prepared = await cluster.Backend.MirroredGroups.PrepareAsync(cancellation);
        if (prepared != ErrorCode.None)
        {
            findings.Problem(Findings.Busy, $"{TopicNames.ConsumerOffsets} cannot be created: {prepared.KafkaName()}.");
            return [];
        }

        var ends = await CopiedEnds.AskAsync(cluster, mirror, read, cancellation);
        List<MirroredCommit> commits = [];
        List<MirroredGroup> pieces = [];
        foreach (var group in groups)
        {
            var known = group
                .Offsets.Where(IsSound)
                .ToLookup(offset => ends.Of(offset.Topic, offset.Partition) is not null);
            commits.AddRange(
                known[false].Take(1).Select(_ => new MirroredCommit(group.Id, ErrorCode.LeaderNotAvailable, []))
            );
            var offsets = known[true]
                .Select(offset => new MirroredOffset(
                    offset.Topic,
                    _topics[offset.Topic].Id,
                    offset.Partition,
                    offset.Offset,
                    offset.Metadata,
                    LimitOf(ends.Of(offset.Topic, offset.Partition)!),
                    replaced.GetValueOrDefault((group.Id, offset.Topic, offset.Partition), -1)
                ));
            pieces.AddRange(offsets.Chunk(OffsetsOfCommit).Select(some => new MirroredGroup(group.Id, some)));
        }

        var answers = await Task.WhenAll(pieces.GroupBy(piece => CoordinatorOf(piece.Id)).Select(SendAsync));
        return [.. commits, .. answers.SelectMany(answer => answer)];

        long LimitOf(CopiedPartition led) => areHeld ? led.Start ?? 0 : led.Copied;
    }

    // Where the source has other records than the copy, its offsets would skip some.
    private bool IsSound(SourceOffset offset) =>
        _topics[offset.Topic] is var topic
        && topic.PartitionOrNull(offset.Partition) is not null
        && cluster.Backend.Parts.Metadata.Image.TopicOrNull(topic.Id)?.Mirror is { } now
        && !SavepointRules.IsInDoubt(now[offset.Partition]);

    private int CoordinatorOf(string group) =>
        cluster.Backend.ShardOf(group) is { } shard
            ? cluster.Backend.Parts.Metadata.Image.Topics[TopicNames.ConsumerOffsets].Partitions[shard].Leader
            : PartitionImage.NoLeader;

    private async Task<List<MirroredCommit>> SendAsync(IGrouping<int, MirroredGroup> ofNode)
    {
        List<MirroredCommit> commits = [];
        var isAway = ofNode.Key == PartitionImage.NoLeader;
        foreach (var some in ofNode.Chunk(CommitsOfRequest))
        {
            var request = new ReportRequest(ReportKind.MirroredOffsets, Offsets: some);
            var report = isAway ? null : await cluster.ReportAsync(ofNode.Key, request, cancellation);
            isAway = report is null;
            commits.AddRange(
                report?.Commits ?? some.Select(g => new MirroredCommit(g.Id, ErrorCode.CoordinatorNotAvailable, []))
            );
        }

        return commits;
    }
}
