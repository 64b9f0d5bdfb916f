using FlyMQ.Coordination.Groups;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Offsets;

/// <summary>An offset that a group has committed at a mirror's source.</summary>
/// <param name="TopicId">The id of the topic here.</param>
/// <param name="Copied">The partition's high watermark here.</param>
/// <param name="Replaces">An offset here that was known before the source was asked. Only that one is moved back.</param>
public sealed record MirroredOffset(
    string Topic,
    Guid TopicId,
    int Partition,
    long Offset,
    string Metadata,
    long Copied,
    long Replaces = -1
);

/// <summary>An offset here that has stayed: it is further than the source's, or a client has committed it here.</summary>
/// <param name="IsMirrored">False if a client of this cluster has committed it.</param>
public sealed record OffsetAhead(string Topic, int Partition, long Offset, bool IsMirrored);

/// <param name="Error">NON_EMPTY_GROUP for a group that has members here. Its list then has what it would have taken.</param>
/// <param name="OvertakenBy">The highest stamp of a share group's positions, if that is above the reading's.</param>
public sealed record MirroredCommit(
    string Group,
    ErrorCode Error,
    IReadOnlyList<OffsetAhead> Ahead,
    long? OvertakenBy = null
);

/// <summary>Decides which of a source's offsets a group takes. It runs in the group's shard, so no member joins meanwhile.</summary>
public static class MirroredOffsets
{
    /// <param name="offsets">Of topics that are still being copied.</param>
    public static MirroredCommit Commit(
        GroupShard shard,
        string group,
        IEnumerable<MirroredOffset> offsets,
        Effects effects,
        ShardContext context
    )
    {
        var here = shard.Offsets.Of(group);
        List<OffsetToCommit> taken = [];
        List<OffsetAhead> ahead = [];
        foreach (var offset in offsets)
        {
            var known = here.GetValueOrDefault((offset.Topic, offset.Partition));
            known = known?.TopicId == offset.TopicId ? known : null;
            var wanted = Math.Min(offset.Offset, offset.Copied);
            var isAhead =
                known?.Offset > offset.Offset || (known is { IsMirrored: false } && known.Offset != offset.Offset);
            if (isAhead && !(known!.IsMirrored && known.Offset == offset.Replaces))
            {
                ahead.Add(new OffsetAhead(offset.Topic, offset.Partition, known.Offset, known.IsMirrored));
            }
            else if (
                known is null
                || isAhead
                || known.Offset < wanted
                || (known.IsMirrored && known.Offset == wanted && known.Metadata != offset.Metadata)
            )
            {
                // The source's leader epochs mean nothing here, and a consumer would take them for a truncation.
                taken.Add(
                    new OffsetToCommit(offset.Topic, offset.Partition, wanted, -1, offset.Metadata, offset.TopicId)
                    {
                        IsMirrored = true,
                    }
                );
            }
        }

        if (shard.HasMembers(group))
        {
            var missed = taken.Where(o =>
                here.GetValueOrDefault((o.Topic, o.Partition)) is var old
                && (old?.Offset, old?.TopicId) != (o.Offset, o.TopicId)
            );
            return new MirroredCommit(
                group,
                ErrorCode.NonEmptyGroup,
                [.. missed.Select(o => new OffsetAhead(o.Topic, o.Partition, o.Offset, IsMirrored: false))]
            );
        }

        var problems = new ErrorCode[taken.Count];
        var error =
            taken.Count == 0
                ? ErrorCode.None
                : shard.CommitOffsets(group, generation: -1, "", instanceId: null, taken, problems, effects, context);
        return new MirroredCommit(group, problems.Prepend(error).FirstOrDefault(e => e != ErrorCode.None), ahead);
    }
}
