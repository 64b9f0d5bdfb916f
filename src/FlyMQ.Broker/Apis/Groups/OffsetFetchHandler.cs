using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Topics;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles OffsetFetch: returns the offsets that groups have committed. A request without a topic list gets all offsets of the group.
/// Since version 8 a request may name several groups (KIP-709). Since version 10 it names topics by id.
/// </summary>
internal sealed class OffsetFetchHandler(GroupCoordinator groups, IMetadataQuorum metadata, int? nodeId = null) : IApiHandler<OffsetFetchRequest, OffsetFetchResponse>
{
    private const short SeveralGroupsSince = 8, TopicIdsSince = 10, GroupErrorSince = 2, LastVersionOfAiokafka = 3;

    /// <summary>Roughly the bytes of memory that one partition's entry in the answer takes, without its metadata string.</summary>
    private const int OffsetBytes = 100;

    /// <summary>The size limit of an answer. Once it is reached, each further group in the request gets an error instead of its offsets.</summary>
    private const long MaxAnswerBytes = 32 << 20;

    /// <summary>The handler reports every temporary failure with this error code. It makes clients retry, including librdkafka and old Java clients.</summary>
    private const ErrorCode TryAgain = ErrorCode.CoordinatorLoadInProgress;

    private static readonly OffsetCommitValue NothingCommitted = new() { Offset = -1, LeaderEpoch = -1, Metadata = "" };

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Group), (AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<OffsetFetchResponse> HandleAsync(OffsetFetchRequest request, RequestContext context)
    {
        using var room = groups.NewAnswerRoom(context, MaxAnswerBytes);
        if (context.Version < SeveralGroupsSince)
        {
            return await OneAsync(request, room, context).ConfigureAwait(false);
        }

        var wanted = request.Groups.DistinctBy(g => g.GroupId).ToLookup(g => context.IsAllowed(AclOperation.Describe, Resource.Group(g.GroupId)).IsGranted);
        var fetched = await groups.ReadEachAsync(
            wanted[true],
            asked => asked.GroupId,
            (shard, asked, now) => FetchInto(room, shard, asked, context.Version, request.RequireStable, now),
            Failed,
            context).ConfigureAwait(false);
        foreach (var (group, asked) in fetched.Zip(wanted[true]))
        {
            Hide(group, isListed: asked.Topics is null, context);
            group.ErrorCode = ForClient(group.ErrorCode, request, context);
        }

        return new OffsetFetchResponse { Groups = [.. fetched, .. wanted[false].Select(g => Failed(g, ErrorCode.GroupAuthorizationFailed))] };
    }

    /// <summary>
    /// Hides the offsets of topics that the client may not describe. If the client asked for all offsets, such a topic is left out.
    /// If the client named the topic, its partitions get an error.
    /// </summary>
    private void Hide(OffsetFetchResponse.OffsetFetchResponseGroup group, bool isListed, RequestContext context)
    {
        if (isListed)
        {
            group.Topics.RemoveAll(t => !context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(t.Name)));
            return;
        }

        foreach (var topic in group.Topics)
        {
            var name = context.Version >= TopicIdsSince ? metadata.Image.TopicOrNull(topic.TopicId)?.Name : topic.Name;
            if (name is not null && !context.IsAllowed(AclOperation.Describe, Resource.Topic(name)))
            {
                topic.Partitions = topic.Partitions.ConvertAll(p => Partition(p.PartitionIndex, NothingCommitted, ErrorCode.TopicAuthorizationFailed));
            }
        }
    }

    private async ValueTask<OffsetFetchResponse> OneAsync(OffsetFetchRequest request, AnswerRoom room, RequestContext context)
    {
        var group = new OffsetFetchRequest.OffsetFetchRequestGroup
        {
            GroupId = request.GroupId,
            Topics = request.Topics is null
                ? null
                : [.. request.Topics.Select(t => new OffsetFetchRequest.OffsetFetchRequestTopics { Name = t.Name, PartitionIndexes = t.PartitionIndexes })],
        };
        var fetched = context.IsAllowed(AclOperation.Describe, Resource.Group(group.GroupId))
            ? await groups.ReadAsync(
                group.GroupId, (shard, now) => FetchInto(room, shard, group, context.Version, request.RequireStable, now), error => Failed(group, error), context).ConfigureAwait(false)
            : Failed(group, ErrorCode.GroupAuthorizationFailed);
        Hide(fetched, isListed: group.Topics is null, context);
        if (GivesErrorToPartitions(fetched.ErrorCode, context.Version))
        {
            fetched.Topics =
            [
                .. (request.Topics ?? []).Select(t => new OffsetFetchResponse.OffsetFetchResponseTopics
                {
                    Name = t.Name, Partitions = [.. t.PartitionIndexes.Select(p => Partition(p, NothingCommitted, fetched.ErrorCode))],
                }),
            ];
        }

        return new OffsetFetchResponse
        {
            ErrorCode = ForClient(fetched.ErrorCode, request, context),
            Topics =
            [
                .. fetched.Topics.Select(t => new OffsetFetchResponse.OffsetFetchResponseTopic
                {
                    Name = t.Name,
                    Partitions =
                    [
                        .. t.Partitions.Select(p => new OffsetFetchResponse.OffsetFetchResponsePartition
                        {
                            PartitionIndex = p.PartitionIndex, CommittedOffset = p.CommittedOffset, CommittedLeaderEpoch = p.CommittedLeaderEpoch, Metadata = p.Metadata, ErrorCode = p.ErrorCode,
                        }),
                    ],
                }),
            ],
        };
    }

    private OffsetFetchResponse.OffsetFetchResponseGroup FetchInto(AnswerRoom room, GroupShard shard, OffsetFetchRequest.OffsetFetchRequestGroup asked, short version, bool requireStable, ShardContext now)
    {
        if (shard.FetchProblem(asked.GroupId, asked.MemberId, asked.MemberEpoch) is var problem and not ErrorCode.None)
        {
            return Failed(asked, problem);
        }

        if (!room.IsFull)
        {
            var fetched = Fetch(shard, asked, version, now);
            if (requireStable)
            {
                HoldBackUnstable(shard, fetched, version);
            }

            if (room.TryTake(fetched.Topics.Sum(t => BytesWith(t.Name) + t.Partitions.Sum(p => BytesWith(p.Metadata)))))
            {
                return fetched;
            }
        }

        return Failed(asked, TryAgain);
    }

    /// <summary>KIP-447: an offset that a transaction may still replace gets an error, and the client asks again.</summary>
    private void HoldBackUnstable(GroupShard shard, OffsetFetchResponse.OffsetFetchResponseGroup group, short version)
    {
        foreach (var topic in group.Topics)
        {
            var name = version >= TopicIdsSince ? metadata.Image.TopicOrNull(topic.TopicId)?.Name : topic.Name;
            for (var i = 0; name is not null && i < topic.Partitions.Count; i++)
            {
                if (shard.IsUnstable(group.GroupId, name, topic.Partitions[i].PartitionIndex))
                {
                    topic.Partitions[i] = Partition(topic.Partitions[i].PartitionIndex, NothingCommitted, ErrorCode.UnstableOffsetCommit);
                }
            }
        }
    }

    /// <summary>
    /// After NOT_COORDINATOR, a consumer of librdkafka does not ask again, and never reads its new partitions (its issue 5586).
    /// KAFKA_STORAGE_ERROR is the only error after which it finds the coordinator and also asks again.
    /// Its admin client would show that error to the user. Unlike a consumer, that asks for no stable offsets by default.
    /// </summary>
    private static ErrorCode ForClient(ErrorCode error, OffsetFetchRequest request, RequestContext context) =>
        error == ErrorCode.NotCoordinator && request.RequireStable && IsLibrdkafka(context.Client.SoftwareName) ? ErrorCode.KafkaStorageError : error;

    // Its bindings may give names of their own.
    private static bool IsLibrdkafka(string software) =>
        software.Contains("rdkafka", StringComparison.Ordinal) || software.StartsWith("confluent-kafka-", StringComparison.Ordinal) || software == "karafka";

    /// <summary>Decides whether the group's error is also copied to each partition in the answer.</summary>
    private static bool GivesErrorToPartitions(ErrorCode error, short version) => error switch
    {
        ErrorCode.None => false,
        // aiokafka reads only the partitions' errors. Without the copy it would believe that nothing is committed, and reset its position.
        TryAgain or ErrorCode.NotCoordinator => version <= LastVersionOfAiokafka,
        // Versions 0 and 1 have no error field for the group.
        _ => version < GroupErrorSince,
    };

    private static long BytesWith(string? text) => OffsetBytes + (sizeof(char) * (text?.Length ?? 0));

    private OffsetFetchResponse.OffsetFetchResponseGroup Fetch(GroupShard shard, OffsetFetchRequest.OffsetFetchRequestGroup asked, short version, ShardContext now)
    {
        var committed = shard.CommittedBy(asked.GroupId);
        return new OffsetFetchResponse.OffsetFetchResponseGroup
        {
            GroupId = asked.GroupId,
            Topics = asked.Topics is null
                ? All(shard, asked.GroupId, now)
                : [.. asked.Topics.GroupBy(t => ((string?)t.Name, t.TopicId), AskedTopicComparer.Instance).Select(t => Topic(committed, t.Key, t.SelectMany(p => p.PartitionIndexes), version, now))],
        };
    }

    private OffsetFetchResponse.OffsetFetchResponseGroup Failed(OffsetFetchRequest.OffsetFetchRequestGroup asked, ErrorCode error)
    {
        if (error is ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator)
        {
            var isCoordinator = groups.PartitionOf(asked.GroupId) is { } partition && (groups.Coordinates(partition) || WillCoordinate(partition));
            var isTemporary = isCoordinator || groups.IsStopping;
            error = isTemporary ? TryAgain : ErrorCode.NotCoordinator;
        }

        return new() { GroupId = asked.GroupId, ErrorCode = error };
    }

    // Another node may send a client here before this one has started the shard.
    private bool WillCoordinate(int partition) => metadata.Image.TopicOrNull(TopicNames.ConsumerOffsets)?.PartitionOrNull(partition) is { Replicas.Length: > 1 } state && state.Leader == nodeId;

    private List<OffsetFetchResponse.OffsetFetchResponseTopics> All(GroupShard shard, string groupId, ShardContext now) =>
    [
        .. from offset in shard.AllCommittedOffsets(groupId, now)
           group offset by offset.Topic into topic
           select new OffsetFetchResponse.OffsetFetchResponseTopics
           {
               Name = topic.Key,
               TopicId = metadata.Image.TopicOrNull(topic.Key)?.Id ?? Guid.Empty,
               Partitions = [.. topic.Select(o => Partition(o.Partition, o.Value, ErrorCode.None))],
           },
    ];

    // Each partition is answered once, even if the request repeats it. Otherwise a small request could get thousands of copies of a long metadata string.
    private OffsetFetchResponse.OffsetFetchResponseTopics Topic(
        GroupOffsets? committed, (string? Name, Guid TopicId) asked, IEnumerable<int> partitions, short version, ShardContext now)
    {
        var name = version >= TopicIdsSince ? metadata.Image.TopicOrNull(asked.TopicId)?.Name : asked.Name;
        var error = name is null ? ErrorCode.UnknownTopicId : ErrorCode.None;
        var offsetOf = name is null ? null : committed?.Of(name, now);
        return new OffsetFetchResponse.OffsetFetchResponseTopics
        {
            Name = asked.Name!,
            TopicId = asked.TopicId,
            Partitions = [.. partitions.Distinct(SeededComparer<int>.Instance).Select(p => Partition(p, offsetOf?.Invoke(p) ?? NothingCommitted, error))],
        };
    }

    private static OffsetFetchResponse.OffsetFetchResponsePartitions Partition(int index, OffsetCommitValue value, ErrorCode error) => new()
    {
        PartitionIndex = index, CommittedOffset = value.Offset, CommittedLeaderEpoch = value.LeaderEpoch, Metadata = value.Metadata, ErrorCode = error,
    };
}
