using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol;

namespace FlyMQ.Mirroring.Groups;

/// <summary>
/// Takes the positions and keys of a source's groups here, once. Any node may do that at any time: an offset
/// is moved back only by a value that was read after it was seen, so a slow copy cannot undo a newer one.
/// </summary>
/// <param name="topics">The topics whose offsets follow.</param>
public sealed class OffsetCopy(
    MirrorCluster cluster,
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

    private List<SourceGroup> _newest = [];

    private ClusterImage Image => cluster.Node.Metadata.Image;

    /// <summary>Notes what of some groups stays behind.</summary>
    /// <param name="isMirrored">Whether a topic is the mirror's, or is to become it.</param>
    /// <returns>The changes that their keys need here.</returns>
    public static List<ConfigChange> Compare(
        IEnumerable<SourceGroup> groups,
        MirrorCluster cluster,
        Func<string, bool> isMirrored,
        Findings findings
    )
    {
        var (parts, image) = (cluster.Node, cluster.Node.Metadata.Image);
        var lacking = MetadataVersions.Lacking(image, MetadataVersions.MirroredShares, "That");
        var rules = new GroupKeyRules(image, parts.Configs, isMirrored, parts.Authorizer is not null, findings);
        List<ConfigChange> changes = [];
        foreach (var group in groups)
        {
            if (lacking is not null)
            {
                if (group.IsShareGroup || group.Keys?.Count > 0)
                {
                    var what = group.IsShareGroup ? "share group" : "keys of the group";
                    findings.Note(
                        "share_group",
                        $"The mirror does not copy the {what} {group.Id}. {lacking}",
                        group: group.Id
                    );
                }

                continue;
            }

            if (group is { IsShareGroup: true, Offsets.Count: > 0, Jobs.Count: 0 })
            {
                findings.Note(
                    "share_group",
                    $"The source tells only the first unfinished job of the share group {group.Id} in each partition. "
                        + "All later ones run here, also those that it has finished.",
                    group: group.Id
                );
            }

            if (rules.ChangeOf(group) is { } change)
            {
                changes.Add(change);
            }
        }

        return changes;
    }

    public async Task<List<SourceGroup>> ReadAsync()
    {
        var stamp = cluster.Mirrors.Groups.Stamps.Next();
        var groups = await source.GroupsAsync(mirror.Settings.GroupPattern, IsCopied, findings, cancellation);
        return _newest = groups.ConvertAll(group => group with { ReadAtMs = stamp });
    }

    /// <summary>Deletes those of some groups that are nothing but copies.</summary>
    public Task DropAsync(IEnumerable<string> groups) =>
        SendAsync(groups.Select(id => new MirroredGroup(id, [], GoneFrom: mirror.Name)));

    // The offsets of a later topic of the same name say nothing of the copy.
    public bool IsCopied(string name) =>
        _topics.GetValueOrDefault(name)?.Mirror is { } mark && source.Lists(name, mark.SourceTopicId);

    /// <summary>Commits what <see cref="ReadAsync"/> has given. What is not taken becomes a finding.</summary>
    /// <param name="areHeld">
    /// <see cref="OffsetHold{T}"/> has not released them. They only move back then, and a group without an offset here gets
    /// the partition's start, so that it skips nothing after a forced promotion.
    /// </param>
    public async Task WriteAsync(List<SourceGroup> groups, bool areHeld = false)
    {
        var newest = _newest;
        var isNewest = ReferenceEquals(groups, newest);

        // An earlier reading must not bring back a group whose name one of the other kind has taken.
        var otherKinds = newest.Select(group => (group.Id, !group.IsShareGroup)).ToHashSet();
        groups = groups.FindAll(group => !otherKinds.Contains((group.Id, group.IsShareGroup)));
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

        var shares = await FollowAsync(groups, areHeld);
        shares.AddRange(isNewest ? [] : await FollowAsync(newest, areHeld: true));
        foreach (
            var (isShareGroup, ofGroup) in commits
                .GroupBy(c => c.Group)
                .Select(g => (false, g))
                .Concat(shares.GroupBy(c => c.Group).Select(g => (true, g)))
        )
        {
            Judge(
                ofGroup.Key,
                isShareGroup,
                ofGroup.Select(c => c.Error).FirstOrDefault(e => e != ErrorCode.None),
                [.. ofGroup.SelectMany(c => c.Ahead)]
            );
        }

        // Without its position, a share group that begins at the latest record would skip jobs.
        var waiting = shares
            .Where(c => c.Error is not (ErrorCode.None or ErrorCode.NonEmptyGroup))
            .Select(c => c.Group);
        var changes = Compare(newest.ExceptBy(waiting, group => group.Id), cluster, IsMirrored, findings);
        if (
            changes.Count > 0
            && Image.Mirrors.GetValueOrDefault(mirror.Name) is { IsPromoted: false }
            && await SourceHistory.TryMarkAsync(
                cluster,
                mirror,
                request => source.AskAnyAsync(request, cancellation),
                findings,
                cancellation
            )
        )
        {
            await new MirrorChanges(cluster, mirror, findings, cancellation).ConfigureGroupsAsync(changes);
        }
    }

    private bool IsMirrored(string topic) =>
        Image.TopicOrNull(topic)?.Mirror?.Mirror == mirror.Name
        || (mirror.Ended.TryGetValue(topic, out var end) && end == MirrorEnd.Promoted);

    private void Judge(string group, bool isShareGroup, ErrorCode error, List<OffsetAhead> ahead)
    {
        if (error == ErrorCode.NonEmptyGroup && ahead is [var missed, ..])
        {
            findings.Problem(
                Findings.MembersInTheWay,
                $"The group {group} has members here, so it lacks the source's position in partition {missed.Partition} of {missed.Topic}. "
                    + "Stop them. One that has died leaves after its session's timeout.",
                missed.Topic,
                group
            );
        }
        else if (error == ErrorCode.NonEmptyGroup)
        {
            findings.Note(
                "group_has_members",
                $"The group {group} has members here, so its offsets do not follow.",
                group: group
            );
        }
        else if (error != ErrorCode.None || ahead.Exists(offset => offset.IsMirrored))
        {
            var reason = error switch
            {
                ErrorCode.None => "They move back at the source.",
                ErrorCode.FencedStateEpoch => "Another copy has overtaken this one.",
                ErrorCode.GroupIdNotFound =>
                    $"A {(isShareGroup ? "consumer" : "share")} group has its name, and is no mere copy. "
                        + "Delete it here, or take it out of the mirror's pattern of groups.",
                _ => $"{error.KafkaName()}.",
            };
            findings.Problem(
                error is ErrorCode.None or ErrorCode.FencedStateEpoch || error.IsRetriable()
                    ? Findings.Busy
                    : "offsets_refused",
                $"The offsets of the group {group} are not all stored. {reason}",
                group: group
            );
        }
        else if (isShareGroup && ahead is [var changed, ..])
        {
            findings.Note(
                "group_changed_here",
                $"The share group {group} was used or changed here, as in partition {changed.Partition} of {changed.Topic}. "
                    + "There it no longer follows the source, unless you delete it here.",
                changed.Topic,
                group
            );
        }
        else if (ahead is [var first, ..])
        {
            findings.Note(
                "group_ahead",
                $"The group {group} has committed other offsets here than at the source, such as {first.Offset} of "
                    + $"partition {first.Partition} of {first.Topic}. It goes on from there, unless you delete it here.",
                first.Topic,
                group
            );
        }
    }

    private async Task<List<MirroredCommit>> CommitAsync(
        List<SourceGroup> groups,
        Dictionary<(string Group, string Topic, int Partition), long> replaced,
        bool areHeld
    )
    {
        groups = groups.FindAll(group => !group.IsShareGroup);
        if (await PrepareAsync(groups) is not { } ends)
        {
            return [];
        }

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

        return [.. commits, .. await SendAsync(pieces)];

        long LimitOf(CopiedPartition led) => areHeld ? led.Start ?? 0 : led.Copied;
    }

    private async Task<List<MirroredCommit>> FollowAsync(List<SourceGroup> groups, bool areHeld)
    {
        groups = groups.FindAll(group => group is { IsShareGroup: true, Offsets.Count: > 0 });
        if (groups.Count == 0 || MetadataVersions.Of(Image) < MetadataVersions.MirroredShares)
        {
            return [];
        }

        var (ends, copy) = (await PrepareAsync(groups), new ShareCopy(Image, mirror, _topics));
        var all = groups
            .SelectMany(
                group => group.Offsets.Where(IsSound),
                (group, start) => (Group: group, Start: start, Led: ends?.Of(start.Topic, start.Partition))
            )
            .ToList();
        List<MirroredCommit> commits =
        [
            .. all.Where(p => p.Led is null)
                .Select(p => new MirroredCommit(p.Group.Id, ErrorCode.LeaderNotAvailable, [])),
        ];

        // The ranges of one partition have to arrive in their order.
        var left = all.FindAll(p => p.Led is not null);
        for (var index = 0; left.Count > 0; index++)
        {
            var decisions = left.GroupBy(
                    p => p.Group.Id,
                    p => areHeld ? copy.Held(p.Group, p.Start, p.Led!) : copy.Range(p.Group, p.Start, p.Led!, index)
                )
                .SelectMany(ofGroup => ShareCopy.Decisions(ofGroup.Key, ofGroup));
            commits.AddRange(await SendAsync(decisions));
            left.RemoveAll(p =>
                areHeld
                || !(p.Group.Jobs.GetValueOrDefault((p.Start.Topic, p.Start.Partition))?.Ranges.Count > index + 1)
            );
        }

        cluster.Mirrors.Groups.Stamps.Note(commits.Max(commit => commit.OvertakenBy) ?? 0);
        return commits;
    }

    /// <returns>The ends of the groups' topics here. Null if there are none, or no coordinators.</returns>
    private async Task<CopiedEnds?> PrepareAsync(List<SourceGroup> groups)
    {
        List<string> read = [.. groups.SelectMany(group => group.Offsets).Select(offset => offset.Topic).Distinct()];
        if (read.Count == 0)
        {
            return null;
        }

        var prepared = await cluster.Mirrors.Groups.PrepareAsync(cancellation);
        if (prepared != ErrorCode.None)
        {
            findings.Problem(Findings.Busy, $"{TopicNames.ConsumerOffsets} cannot be created: {prepared.KafkaName()}.");
            return null;
        }

        return await CopiedEnds.AskAsync(cluster, mirror, read, cancellation);
    }

    // Where the source has other records than the copy, its offsets would skip some.
    private bool IsSound(SourceOffset offset) =>
        _topics.GetValueOrDefault(offset.Topic) is { } topic
        && topic.PartitionOrNull(offset.Partition) is not null
        && cluster.Node.Metadata.Image.TopicOrNull(topic.Id)?.Mirror is { } now
        && !SavepointRules.IsInDoubt(now[offset.Partition]);

    private int CoordinatorOf(string group) =>
        cluster.Core.Groups.PartitionOf(group) is { } shard
            ? cluster.Node.Metadata.Image.Topics[TopicNames.ConsumerOffsets].Partitions[shard].Leader
            : PartitionImage.NoLeader;

    private async Task<List<MirroredCommit>> SendAsync(IEnumerable<MirroredGroup> pieces)
    {
        var answers = await Task.WhenAll(pieces.GroupBy(piece => CoordinatorOf(piece.Id)).Select(SendToNodeAsync));
        return [.. answers.SelectMany(answer => answer)];
    }

    private async Task<List<MirroredCommit>> SendToNodeAsync(IGrouping<int, MirroredGroup> ofNode)
    {
        List<MirroredCommit> commits = [];
        var isAway = ofNode.Key == PartitionImage.NoLeader;
        foreach (var some in ofNode.Chunk(CommitsOfRequest))
        {
            var taken = isAway ? null : await cluster.Nodes.CommitAsync(ofNode.Key, some, cancellation);
            isAway = taken is null;
            commits.AddRange(
                taken ?? some.Select(g => new MirroredCommit(g.Id, ErrorCode.CoordinatorNotAvailable, []))
            );
        }

        return commits;
    }
}
