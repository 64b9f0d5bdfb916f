using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Admin.Routes;

/// <summary>A group of any kind, as its coordinator has described it.</summary>
/// <param name="Type">As in <see cref="GroupInfo.Type"/>.</param>
/// <param name="Assignor">Empty while the group has no members, and while a classic group rebalances.</param>
internal sealed record DescribedGroup(string Type, string State, string Assignor, List<MemberInfo> Members)
{
    public const string Classic = "classic",
        Consumer = "consumer",
        Share = "share";

    private const sbyte ClassicMember = 0;

    /// <summary>Of a share group only. They need not exist, and the user may have no right to know them.</summary>
    public IReadOnlyList<string> SubscribedTopics { get; init; } = [];

    public static DescribedGroup Of(DescribeGroupsResponse.DescribedGroup group) =>
        new(
            Classic,
            group.GroupState,
            group.ProtocolData,
            group.Members.ConvertAll(m => new MemberInfo(
                m.MemberId,
                m.GroupInstanceId,
                m.ClientId,
                m.ClientHost.TrimStart('/'),
                group.ProtocolType == "consumer" ? AssignmentOf(m.MemberAssignment) : []
            ))
        );

    public static DescribedGroup Of(ConsumerGroupDescribeResponse.DescribedGroup group) =>
        new(
            Consumer,
            group.GroupState,
            group.Members.Count == 0 ? "" : group.AssignorName,
            group.Members.ConvertAll(m => new MemberInfo(
                m.MemberId,
                m.InstanceId,
                m.ClientId,
                m.ClientHost.TrimStart('/'),
                AssignmentOf(m.Assignment)
            )
            {
                Target = AssignmentOf(m.TargetAssignment),
                Protocol = m.MemberType == ClassicMember ? Classic : Consumer,
            })
        );

    public static DescribedGroup Of(ShareGroupDescribeResponse.DescribedGroup group) =>
        new(
            Share,
            group.GroupState,
            group.Members.Count == 0 ? "" : group.AssignorName,
            group.Members.ConvertAll(m => new MemberInfo(
                m.MemberId,
                InstanceId: null,
                m.ClientId,
                m.ClientHost.TrimStart('/'),
                m.Assignment.TopicPartitions.ConvertAll(t => new TopicPartitions(t.TopicName, t.Partitions))
            ))
        )
        {
            SubscribedTopics = [.. group.Members.SelectMany(m => m.SubscribedTopicNames).Distinct()],
        };

    private static List<TopicPartitions> AssignmentOf(ConsumerGroupDescribeResponse.Assignment assignment) =>
        assignment.TopicPartitions.ConvertAll(t => new TopicPartitions(t.TopicName, t.Partitions));

    private static List<TopicPartitions> AssignmentOf(byte[] bytes)
    {
        try
        {
            return VersionPrefixed
                .Decode<ConsumerProtocolAssignment>(bytes)
                .AssignedPartitions.ConvertAll(t => new TopicPartitions(t.Topic, t.Partitions));
        }
        catch (MalformedMessageException)
        {
            // Members choose these bytes, and have none during a rebalance.
            return [];
        }
    }
}
