using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Topics;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Mirroring.Groups;

/// <summary>Offsets that one group has committed at a mirror's source.</summary>
/// <param name="Shares">In their place, the positions of a share group. They need metadata.version 36.</param>
/// <param name="GoneFrom">In their place, the mirror whose source no longer has the group. Earlier releases pass over it.</param>
public sealed record MirroredGroup(
    string Id,
    IReadOnlyList<MirroredOffset> Offsets,
    IReadOnlyList<MirroredShare>? Shares = null,
    string? GoneFrom = null
);

/// <summary>Gives the offsets of a source's groups to the shards of this node.</summary>
public sealed class MirroredGroups(
    GroupCoordinator groups,
    ITopicCreation creation,
    IMetadataQuorum metadata,
    TimeProvider time
)
{
    private const int BytesOfOffset = 200;

    public ReadingStamps Stamps { get; } = new(time);

    /// <summary>Creates <c>__consumer_offsets</c> if no group has needed it yet.</summary>
    public ValueTask<ErrorCode> PrepareAsync(CancellationToken cancellation) =>
        creation.EnsureAsync(TopicNames.ConsumerOffsets, AuditOrigin.Broker, cancellation);

    /// <summary>Answers when the offsets are committed. A group of another node gets NOT_COORDINATOR.</summary>
    public Task<MirroredCommit[]> CommitAsync(IEnumerable<MirroredGroup> mirrored, CancellationToken cancellation) =>
        Task.WhenAll(mirrored.Select(group => CommitAsync(group, cancellation)));

    private async Task<MirroredCommit> CommitAsync(MirroredGroup group, CancellationToken cancellation)
    {
        var commit = await AskAsync(group, cancellation).ConfigureAwait(false);
        if (commit.Error != ErrorCode.GroupIdNotFound || MirrorOf(group) is not { } mirror)
        {
            return commit;
        }

        // The group here is of the other kind, so the source has deleted that one.
        await AskAsync(new MirroredGroup(group.Id, [], GoneFrom: mirror), cancellation).ConfigureAwait(false);
        return await AskAsync(group, cancellation).ConfigureAwait(false);
    }

    private string? MirrorOf(MirroredGroup group) =>
        (group.Shares?.Select(share => share.TopicId) ?? group.Offsets.Select(offset => offset.TopicId))
            .Select(id => metadata.Image.TopicOrNull(id)?.Mirror?.Mirror)
            .FirstOrDefault();

    private MirroredCommit Decide(MirroredGroup group, GroupShard shard, Effects effects, ShardContext now) =>
        group switch
        {
            { GoneFrom: { } mirror } => new(
                group.Id,
                FollowingGroup.DeleteIfCopy(shard, metadata.Image, group.Id, mirror, effects, now),
                []
            ),
            { Shares: { } shares } => shard.Shares.Follow(
                group.Id,
                shares.Where(share => IsBeingCopied(share.TopicId)),
                effects,
                now
            ),
            _ => MirroredOffsets.Commit(
                shard,
                group.Id,
                group.Offsets.Where(offset => IsBeingCopied(offset.TopicId)),
                effects,
                now
            ),
        };

    private async Task<MirroredCommit> AskAsync(MirroredGroup group, CancellationToken cancellation) =>
        await groups
            .AskForNodeAsync(
                group.Id,
                (shard, effects, now) => Decide(group, shard, effects, now),
                error => new MirroredCommit(group.Id, error, []),
                group.Offsets.Sum(offset => BytesOfOffset + (sizeof(char) * (long)offset.Metadata.Length))
                    + (group.Shares?.Sum(share => BytesOfOffset + (share.Jobs?.LongLength ?? 0)) ?? 0),
                cancellation
            )
            .AsTask()
            // The answer comes on the shard's thread.
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    private bool IsBeingCopied(Guid topicId) => metadata.Image.TopicOrNull(topicId) is { Mirror.IsPromoting: false };
}
