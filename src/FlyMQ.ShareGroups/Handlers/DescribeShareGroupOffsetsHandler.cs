using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using Answered = FlyMQ.Protocol.Messages.ShareGroups.DescribeShareGroupOffsetsResponse;
using Asked = FlyMQ.Protocol.Messages.ShareGroups.DescribeShareGroupOffsetsRequest;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>
/// Handles DescribeShareGroupOffsets (KIP-932): the lowest unfinished offset of each partition, and since version 1 the
/// number of unfinished records (KIP-1226). Both are −1 where they are not known.
/// </summary>
internal sealed class DescribeShareGroupOffsetsHandler(GroupCoordinator groups, ShareLeaders leaders)
    : IApiHandler<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>
{
    /// <summary>Roughly the memory of one partition's position and entry.</summary>
    private const int PartitionBytes = 300;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of(
            (AclOperation.Describe, AclResourceType.Group),
            (AclOperation.Describe, AclResourceType.Topic)
        );

    public async ValueTask<Answered> HandleAsync(Asked request, RequestContext context)
    {
        var wanted = request
            .Groups.DistinctBy(group => group.GroupId)
            .ToLookup(group => context.IsAllowed(AclOperation.Describe, Resource.Group(group.GroupId)).IsGranted);
        using var room = groups.NewAnswerRoom(context);
        var found = await groups
            .ReadEachAsync(
                wanted[true],
                asked => asked.GroupId,
                (shard, asked, now) =>
                    asked.JobsFrom >= 0
                        ? ReadJobs(asked, shard.Shares.Find(asked.GroupId), room, now)
                        : Read(asked, shard.Shares.Find(asked.GroupId), room, now),
                (asked, error) => new Found(asked, error),
                context
            )
            .ConfigureAwait(false);
        var bounds = await leaders
            .BoundsAsync(
                found.SelectMany(group => group.Positions?.Keys ?? Enumerable.Empty<TopicIdPartition>()),
                context.Aborted
            )
            .ConfigureAwait(false);
        return new Answered
        {
            Groups =
            [
                .. found.Select(group => Shown(group, bounds, context)),
                .. wanted[false]
                    .Select(group => new Answered.Group
                    {
                        GroupId = group.GroupId,
                        ErrorCode = ErrorCode.GroupAuthorizationFailed,
                    }),
            ],
        };
    }

    private static Found Read(Asked.Group asked, ShareGroup? group, AnswerRoom room, ShardContext now)
    {
        if (group is null)
        {
            // As in Kafka, an unknown group has no positions.
            return new Found(asked, asked.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None);
        }

        if (!room.TryTake((long)PartitionBytes * group.Positions.Partitions.Count))
        {
            // The error makes the client ask for the group again.
            return new Found(asked, ErrorCode.CoordinatorLoadInProgress);
        }

        var positions = group.Positions.Partitions.ToDictionary(p => p.Key, p => p.Value.ProgressAt(now.UnixMs));
        return new Found(asked, ErrorCode.None, positions);
    }

    private static Found ReadJobs(Asked.Group asked, ShareGroup? group, AnswerRoom room, ShardContext now)
    {
        Dictionary<TopicIdPartition, byte[]> jobs = [];
        var bytes = 0L;
        var partitions =
            from topic in asked.Topics ?? []
            let id = now.Topics.IdOf(topic.TopicName) ?? Guid.Empty
            from index in topic.Partitions
            select new TopicIdPartition(id, index);
        foreach (var partition in partitions.TakeWhile(_ => bytes < JobRanges.RangeBytes))
        {
            jobs[partition] = JobRanges.Read(group?.Positions.Partitions.GetValueOrDefault(partition), asked.JobsFrom);
            bytes += PartitionBytes + jobs[partition].Length;
        }

        return room.TryTake(bytes)
            ? new Found(asked, ErrorCode.None, Jobs: jobs)
            : new Found(asked, ErrorCode.CoordinatorLoadInProgress);
    }

    private Answered.Group Shown(
        Found found,
        Dictionary<TopicIdPartition, (long Start, long HighWatermark)> bounds,
        RequestContext context
    )
    {
        var answer = new Answered.Group { GroupId = found.Asked.GroupId, ErrorCode = found.Error };
        foreach (var topic in found.Error != ErrorCode.None ? [] : found.Asked.Topics ?? AllTopicsOf(found, context))
        {
            var isAllowed = context.IsAllowed(AclOperation.Describe, Resource.Topic(topic.TopicName)).IsGranted;
            var id = (isAllowed ? groups.Topics.IdOf(topic.TopicName) : null) ?? Guid.Empty;
            var partitions = topic.Partitions.ConvertAll(index =>
            {
                var partition = new TopicIdPartition(id, index);
                var progress = found.Positions?.GetValueOrDefault(partition);
                var isLed = bounds.TryGetValue(partition, out var log);
                return new Answered.Partition
                {
                    PartitionIndex = index,
                    StartOffset = progress is { } known ? Math.Max(known.StartOffset, log.Start) : -1,
                    LeaderEpoch = progress?.LeaderEpoch ?? 0,
                    Lag = (isLed ? progress?.LagIn(log.Start, log.HighWatermark) : null) ?? -1,
                    ErrorCode = isAllowed ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed,
                    // Only once, however often the request names the partition.
                    Jobs = isAllowed && found.Jobs is { } all && all.Remove(partition, out var jobs) ? jobs : [],
                };
            });
            answer.Topics.Add(
                new Answered.Topic
                {
                    TopicName = topic.TopicName,
                    TopicId = id,
                    Partitions = partitions,
                }
            );
        }

        return answer;
    }

    private IEnumerable<Asked.Topic> AllTopicsOf(Found found, RequestContext context) =>
        from partition in found.Positions?.Keys ?? Enumerable.Empty<TopicIdPartition>()
        group partition.Partition by partition.TopicId into topic
        let name = groups.Topics.NameOf(topic.Key)
        where name is not null && context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(name))
        orderby name
        select new Asked.Topic { TopicName = name, Partitions = [.. topic.Order()] };

    private sealed record Found(
        Asked.Group Asked,
        ErrorCode Error,
        Dictionary<TopicIdPartition, ShareProgress?>? Positions = null,
        Dictionary<TopicIdPartition, byte[]>? Jobs = null
    );
}
