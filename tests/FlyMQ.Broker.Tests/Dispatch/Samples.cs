using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Reflection;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Protocol.Messages.Telemetry;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Dispatch;

/// <summary>One small request of each API, written for every version, with what its answer has to say.</summary>
internal abstract class Sample
{
    /// <summary>Sends, and judges the answer.</summary>
    public abstract Task AskAsync(Client client, SampleBroker broker, short version);

    public abstract Task SendAsync(Client client, SampleBroker broker, short version);

    /// <summary>Sends the request once for each of its lists, with the list's elements repeated.</summary>
    /// <returns>Which list it was, and the bytes of request and answer.</returns>
    public abstract IAsyncEnumerable<(string List, int Asked, int Answered)> RepeatAsync(Client client, SampleBroker broker, short version, int times);

    /// <summary>Frames with the longest client id: the request as it is, with each of its strings as long as can be, and with all of them so.</summary>
    public abstract IEnumerable<(string Longest, byte[] Frame)> WithLongestStrings(SampleBroker broker, short version);
}

internal static class Samples
{
    private const sbyte TopicResource = 2;

    public static readonly IReadOnlyDictionary<ApiKey, Sample> All = new Dictionary<ApiKey, Sample>
    {
        [ApiKey.Produce] = Of<ProduceRequest, ProduceResponse>(
            (broker, version) => Named(Words.Produce(SampleBroker.Topic, Batches.Of("more"), partition: 1), broker, version),
            (response, broker, version) =>
            {
                var topic = Assert.Single(response.Responses);
                var answer = Assert.Single(topic.PartitionResponses);
                Assert.Equal(version < 3 ? ErrorCode.UnsupportedForMessageFormat : ErrorCode.None, answer.ErrorCode);
                Assert.Equal(1, answer.Index);
                Assert.Equal(version < 3, answer.BaseOffset < 0);
                Assert.Equal(version < 13 ? (SampleBroker.Topic, Guid.Empty) : ("", broker.TopicId), (topic.Name, topic.TopicId));
            }),
        [ApiKey.Fetch] = Of<FetchRequest, FetchResponse>(
            (broker, version) => Named(Words.Fetch(SampleBroker.Topic, 1), broker, version),
            (response, broker, version) =>
            {
                var topic = Assert.Single(response.Responses);
                var answer = Assert.Single(topic.Partitions);
                Assert.Equal(version < 13 ? (SampleBroker.Topic, Guid.Empty) : ("", broker.TopicId), (topic.Topic, topic.TopicId));
                if (version < 4)
                {
                    Assert.Equal(ErrorCode.UnsupportedForMessageFormat, answer.ErrorCode);
                    return;
                }

                Assert.Equal((ErrorCode.None, 3L), (answer.ErrorCode, answer.HighWatermark));
                Assert.Equal(["a", "b", "c"], answer.Values());
            }),
        [ApiKey.ListOffsets] = Of<ListOffsetsRequest, ListOffsetsResponse>(
            (_, _) => new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = SampleBroker.Topic, Partitions = [new() { PartitionIndex = 0, Timestamp = -1 }] }] },
            (response, _, version) =>
            {
                var answer = Assert.Single(Assert.Single(response.Topics).Partitions);
                Assert.Equal(ErrorCode.None, answer.ErrorCode);
                Assert.Equal(3, version == 0 ? Assert.Single(answer.OldStyleOffsets) : answer.Offset);
            }),
        [ApiKey.Metadata] = Of<MetadataRequest, MetadataResponse>(
            (_, _) => new MetadataRequest { Topics = [new() { Name = SampleBroker.Topic }] },
            (response, broker, version) =>
            {
                var topic = Assert.Single(response.Topics);
                Assert.Equal((ErrorCode.None, SampleBroker.Topic, 2), (topic.ErrorCode, topic.Name, topic.Partitions.Count));
                Assert.Equal(version < 10 ? Guid.Empty : broker.TopicId, topic.TopicId);
                Assert.All(topic.Partitions, p => Assert.Equal(TestBroker.NodeId, p.LeaderId));
                var node = Assert.Single(response.Brokers);
                Assert.Equal((TestBroker.NodeId, "broker.test", broker.Address.Port), (node.NodeId, node.Host, node.Port));
                Assert.Equal(version < 1 ? null : "rack-a", node.Rack);
            }),
        [ApiKey.OffsetCommit] = Of<OffsetCommitRequest, OffsetCommitResponse>(
            (broker, version) => new OffsetCommitRequest
            {
                GroupId = "committed-" + Text(version),
                Topics =
                [
                    new()
                    {
                        Name = version < 10 ? SampleBroker.Topic : "",
                        TopicId = version < 10 ? Guid.Empty : broker.TopicId,
                        Partitions = [new() { PartitionIndex = 1, CommittedOffset = 5, CommittedMetadata = "m" }],
                    },
                ],
            },
            (response, broker, version) =>
            {
                var topic = Assert.Single(response.Topics);
                var answer = Assert.Single(topic.Partitions);
                Assert.Equal((ErrorCode.None, 1), (answer.ErrorCode, answer.PartitionIndex));
                Assert.Equal(version < 10 ? (SampleBroker.Topic, Guid.Empty) : ("", broker.TopicId), (topic.Name, topic.TopicId));
            }),
        [ApiKey.OffsetFetch] = Of<OffsetFetchRequest, OffsetFetchResponse>(
            (broker, version) => version < 8
                ? new OffsetFetchRequest { GroupId = SampleBroker.Group, Topics = [new() { Name = SampleBroker.Topic, PartitionIndexes = [0] }] }
                : new OffsetFetchRequest
                {
                    Groups =
                    [
                        new()
                        {
                            GroupId = SampleBroker.Group,
                            Topics = [new() { Name = version < 10 ? SampleBroker.Topic : "", TopicId = version < 10 ? Guid.Empty : broker.TopicId, PartitionIndexes = [0] }],
                        },
                    ],
                },
            (response, _, version) => Assert.Equal(
                2,
                version < 8
                    ? Assert.Single(Assert.Single(response.Topics).Partitions).CommittedOffset
                    : Assert.Single(Assert.Single(Assert.Single(response.Groups).Topics).Partitions).CommittedOffset)),
        [ApiKey.FindCoordinator] = Of<FindCoordinatorRequest, FindCoordinatorResponse>(
            (_, version) => version < 4 ? new FindCoordinatorRequest { Key = SampleBroker.Group } : new FindCoordinatorRequest { CoordinatorKeys = [SampleBroker.Group] },
            (response, broker, version) =>
            {
                var found = version < 4
                    ? (response.ErrorCode, response.NodeId, response.Host, response.Port)
                    : Assert.Single(response.Coordinators) is var only ? (only.ErrorCode, only.NodeId, only.Host, only.Port) : default;
                Assert.Equal((ErrorCode.None, TestBroker.NodeId, "broker.test", broker.Address.Port), found);
            }),
        [ApiKey.JoinGroup] = Of<JoinGroupRequest, JoinGroupResponse>(
            (_, version) => new JoinGroupRequest
            {
                GroupId = "joined-" + Text(version), SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 10_000, ProtocolType = "consumer", Protocols = [new() { Name = "range" }],
            },
            (response, _, version) =>
            {
                Assert.Equal(version < 4 ? ErrorCode.None : ErrorCode.MemberIdRequired, response.ErrorCode);
                Assert.StartsWith(Client.Id, response.MemberId, StringComparison.Ordinal);
                Assert.Equal(version < 4 ? response.MemberId : "", response.Leader);
            }),
        [ApiKey.Heartbeat] = Of<HeartbeatRequest, HeartbeatResponse>(
            (_, _) => new HeartbeatRequest { GroupId = "nobody", MemberId = "nobody", GenerationId = 1 },
            (response, _, _) => Assert.Equal(ErrorCode.UnknownMemberId, response.ErrorCode)),
        [ApiKey.LeaveGroup] = Of<LeaveGroupRequest, LeaveGroupResponse>(
            (_, version) => version < 3
                ? new LeaveGroupRequest { GroupId = "nobody", MemberId = "nobody" }
                : new LeaveGroupRequest { GroupId = "nobody", Members = [new() { MemberId = "nobody" }] },
            (response, _, version) => Assert.Equal(ErrorCode.UnknownMemberId, version < 3 ? response.ErrorCode : Assert.Single(response.Members).ErrorCode)),
        [ApiKey.SyncGroup] = Of<SyncGroupRequest, SyncGroupResponse>(
            (_, _) => new SyncGroupRequest { GroupId = "nobody", MemberId = "nobody", GenerationId = 1, ProtocolType = "consumer", ProtocolName = "range" },
            (response, _, _) => Assert.Equal(ErrorCode.UnknownMemberId, response.ErrorCode)),
        [ApiKey.DescribeGroups] = Of<DescribeGroupsRequest, DescribeGroupsResponse>(
            (_, _) => new DescribeGroupsRequest { Groups = ["nobody"] },
            (response, _, version) =>
            {
                var group = Assert.Single(response.Groups);
                Assert.Equal(("nobody", "Dead", version < 6 ? ErrorCode.None : ErrorCode.GroupIdNotFound), (group.GroupId, group.GroupState, group.ErrorCode));
            }),
        [ApiKey.ListGroups] = Of<ListGroupsRequest, ListGroupsResponse>(
            (_, _) => new ListGroupsRequest(),
            (response, _, version) =>
            {
                Assert.Equal(ErrorCode.None, response.ErrorCode);
                var group = Assert.Single(response.Groups, g => g.GroupId == SampleBroker.Group);
                Assert.Equal(version < 4 ? "" : "Empty", group.GroupState);
            }),
        [ApiKey.DeleteGroups] = Of<DeleteGroupsRequest, DeleteGroupsResponse>(
            (_, _) => new DeleteGroupsRequest { GroupsNames = ["nobody"] },
            (response, _, _) => Assert.Equal(ErrorCode.GroupIdNotFound, Assert.Single(response.Results).ErrorCode)),
        [ApiKey.OffsetDelete] = Of<OffsetDeleteRequest, OffsetDeleteResponse>(
            (_, _) => new OffsetDeleteRequest { GroupId = "nobody", Topics = [new() { Name = SampleBroker.Topic, Partitions = [new() { PartitionIndex = 0 }] }] },
            (response, _, _) => Assert.Equal(ErrorCode.GroupIdNotFound, response.ErrorCode)),
        [ApiKey.SaslHandshake] = Of<SaslHandshakeRequest, SaslHandshakeResponse>(
            (_, _) => new SaslHandshakeRequest { Mechanism = "PLAIN" },
            (response, _, _) => Assert.Equal(ErrorCode.IllegalSaslState, response.ErrorCode)),
        [ApiKey.ApiVersions] = Of<ApiVersionsRequest, ApiVersionsResponse>(
            (_, _) => new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
            (response, _, _) => Assert.Equal(ErrorCode.None, response.ErrorCode)),
        [ApiKey.CreateTopics] = Of<CreateTopicsRequest, CreateTopicsResponse>(
            (_, version) => new CreateTopicsRequest { Topics = [new() { Name = "created-" + Text(version), NumPartitions = 1, ReplicationFactor = 1 }] },
            (response, _, version) =>
            {
                var created = Assert.Single(response.Topics);
                Assert.Equal(("created-" + Text(version), ErrorCode.None), (created.Name, created.ErrorCode));
                Assert.Equal(version < 5 ? -1 : 1, created.NumPartitions);
                Assert.Equal(version < 7, created.TopicId == Guid.Empty);
            }),
        [ApiKey.DeleteTopics] = Of<DeleteTopicsRequest, DeleteTopicsResponse>(
            (_, version) => version < 6 ? new DeleteTopicsRequest { TopicNames = ["nothing"] } : new DeleteTopicsRequest { Topics = [new() { Name = "nothing" }] },
            (response, _, _) =>
            {
                var answer = Assert.Single(response.Responses);
                Assert.Equal(("nothing", ErrorCode.UnknownTopicOrPartition), (answer.Name, answer.ErrorCode));
            }),
        [ApiKey.DeleteRecords] = Of<DeleteRecordsRequest, DeleteRecordsResponse>(
            (_, _) => new DeleteRecordsRequest { Topics = [new() { Name = SampleBroker.Topic, Partitions = [new() { PartitionIndex = 0, Offset = 0 }] }] },
            (response, _, _) =>
            {
                var answer = Assert.Single(Assert.Single(response.Topics).Partitions);
                Assert.Equal((ErrorCode.None, 0L), (answer.ErrorCode, answer.LowWatermark));
            }),
        [ApiKey.InitProducerId] = Of<InitProducerIdRequest, InitProducerIdResponse>(
            (_, _) => new InitProducerIdRequest { TransactionTimeoutMs = 1000 },
            (response, _, _) => Assert.Equal((ErrorCode.None, true, (short)0), (response.ErrorCode, response.ProducerId >= 0, response.ProducerEpoch))),
        // Nobody has asked for a transaction's coordinator, so this broker is none.
        [ApiKey.AddPartitionsToTxn] = Of<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>(
            (_, version) => version < 4
                ? new AddPartitionsToTxnRequest { V3AndBelowTransactionalId = "t", V3AndBelowTopics = [new() { Name = SampleBroker.Topic, Partitions = [0] }] }
                : new AddPartitionsToTxnRequest { Transactions = [new() { TransactionalId = "t", Topics = [new() { Name = SampleBroker.Topic, Partitions = [0] }] }] },
            (response, _, version) =>
            {
                var topic = Assert.Single(version < 4 ? response.ResultsByTopicV3AndBelow : Assert.Single(response.ResultsByTransaction).TopicResults);
                Assert.Equal((SampleBroker.Topic, ErrorCode.NotCoordinator), (topic.Name, Assert.Single(topic.ResultsByPartition).PartitionErrorCode));
            }),
        [ApiKey.AddOffsetsToTxn] = Of<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>(
            (_, _) => new AddOffsetsToTxnRequest { TransactionalId = "t", GroupId = SampleBroker.Group },
            (response, _, _) => Assert.Equal(ErrorCode.NotCoordinator, response.ErrorCode)),
        [ApiKey.EndTxn] = Of<EndTxnRequest, EndTxnResponse>(
            (_, _) => new EndTxnRequest { TransactionalId = "t" },
            (response, _, _) => Assert.Equal(ErrorCode.NotCoordinator, response.ErrorCode)),
        [ApiKey.TxnOffsetCommit] = Of<TxnOffsetCommitRequest, TxnOffsetCommitResponse>(
            (broker, version) => new TxnOffsetCommitRequest
            {
                TransactionalId = "t", GroupId = SampleBroker.Group,
                Topics = [new() { Name = version < 6 ? SampleBroker.Topic : "", TopicId = version < 6 ? Guid.Empty : broker.TopicId, Partitions = [new() { PartitionIndex = 0 }] }],
            },
            (response, _, version) => Assert.Equal(
                version < 2 ? ErrorCode.CoordinatorNotAvailable : ErrorCode.CoordinatorLoadInProgress, Assert.Single(Assert.Single(response.Topics).Partitions).ErrorCode)),
        [ApiKey.WriteTxnMarkers] = Of<WriteTxnMarkersRequest, WriteTxnMarkersResponse>(
            (_, _) => new WriteTxnMarkersRequest { Markers = [new() { ProducerId = 5, Topics = [new() { Name = "nothing", PartitionIndexes = [0] }] }] },
            (response, _, _) => Assert.Equal(ErrorCode.UnknownTopicOrPartition, Assert.Single(Assert.Single(Assert.Single(response.Markers).Topics).Partitions).ErrorCode)),
        [ApiKey.DescribeTransactions] = Of<DescribeTransactionsRequest, DescribeTransactionsResponse>(
            (_, _) => new DescribeTransactionsRequest { TransactionalIds = ["t"] },
            (response, _, _) => Assert.Equal(("t", ErrorCode.NotCoordinator), (Assert.Single(response.TransactionStates).TransactionalId, response.TransactionStates[0].ErrorCode))),
        [ApiKey.ListTransactions] = Of<ListTransactionsRequest, ListTransactionsResponse>(
            (_, _) => new ListTransactionsRequest { StateFilters = ["Odd"] },
            (response, _, _) => Assert.Equal((ErrorCode.None, "Odd"), (response.ErrorCode, Assert.Single(response.UnknownStateFilters)))),
        [ApiKey.OffsetForLeaderEpoch] = Of<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>(
            (_, _) => new OffsetForLeaderEpochRequest { Topics = [new() { Topic = SampleBroker.Topic, Partitions = [new() { Partition = 0, LeaderEpoch = 0 }] }] },
            (response, _, version) =>
            {
                var answer = Assert.Single(Assert.Single(response.Topics).Partitions);
                Assert.Equal((ErrorCode.None, 3L, version < 1 ? -1 : 0), (answer.ErrorCode, answer.EndOffset, answer.LeaderEpoch));
            }),
        [ApiKey.DescribeAcls] = Of<DescribeAclsRequest, DescribeAclsResponse>(
            (_, _) => new DescribeAclsRequest { ResourceTypeFilter = 1, Operation = 1, PermissionType = 1 },
            (response, _, _) => Assert.Equal(ErrorCode.SecurityDisabled, response.ErrorCode)),
        [ApiKey.CreateAcls] = Of<CreateAclsRequest, CreateAclsResponse>(
            (_, _) => new CreateAclsRequest { Creations = [new() { ResourceType = TopicResource, ResourceName = SampleBroker.Topic, Principal = "User:anna", Host = "*", Operation = 3, PermissionType = 3 }] },
            (response, _, _) => Assert.Equal(ErrorCode.SecurityDisabled, Assert.Single(response.Results).ErrorCode)),
        [ApiKey.DeleteAcls] = Of<DeleteAclsRequest, DeleteAclsResponse>(
            (_, _) => new DeleteAclsRequest { Filters = [new() { ResourceTypeFilter = 1, Operation = 1, PermissionType = 1 }] },
            (response, _, _) => Assert.Equal(ErrorCode.SecurityDisabled, Assert.Single(response.FilterResults).ErrorCode)),
        [ApiKey.DescribeConfigs] = Of<DescribeConfigsRequest, DescribeConfigsResponse>(
            (_, version) => new DescribeConfigsRequest
            {
                Resources = [new() { ResourceType = TopicResource, ResourceName = SampleBroker.Topic, ConfigurationKeys = ["retention.ms"] }], IncludeSynonyms = version >= 1,
            },
            (response, _, version) =>
            {
                var result = Assert.Single(response.Results);
                var config = Assert.Single(result.Configs);
                Assert.Equal((ErrorCode.None, "retention.ms", "604800000"), (result.ErrorCode, config.Name, config.Value));
                Assert.Equal(version < 1, config.IsDefault);
                Assert.Equal(version < 1 ? -1 : 5, config.ConfigSource);
                Assert.Equal(version < 3 ? 0 : 5, config.ConfigType);
            }),
        [ApiKey.AlterConfigs] = Of<AlterConfigsRequest, AlterConfigsResponse>(
            (_, _) => new AlterConfigsRequest
            {
                Resources = [new() { ResourceType = TopicResource, ResourceName = SampleBroker.Topic, Configs = [new() { Name = "flush.ms", Value = "1000" }] }], ValidateOnly = true,
            },
            (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(response.Responses).ErrorCode)),
        [ApiKey.IncrementalAlterConfigs] = Of<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(
            (_, _) => new IncrementalAlterConfigsRequest
            {
                Resources = [new() { ResourceType = TopicResource, ResourceName = SampleBroker.Topic, Configs = [new() { Name = "flush.ms", Value = "1000" }] }], ValidateOnly = true,
            },
            (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(response.Responses).ErrorCode)),
        [ApiKey.ListConfigResources] = Of<ListConfigResourcesRequest, ListConfigResourcesResponse>(
            (_, _) => new ListConfigResourcesRequest(),
            (response, _, version) =>
            {
                Assert.Equal(ErrorCode.None, response.ErrorCode);
                Assert.Equal(version > 0, response.ConfigResources.Exists(r => r.ResourceType == TopicResource && r.ResourceName == SampleBroker.Topic));
            }),
        [ApiKey.DescribeLogDirs] = Of<DescribeLogDirsRequest, DescribeLogDirsResponse>(
            (_, _) => new DescribeLogDirsRequest { Topics = [new() { Topic = SampleBroker.Topic, Partitions = [0] }] },
            (response, _, version) =>
            {
                var folder = Assert.Single(response.Results);
                Assert.Equal(ErrorCode.None, folder.ErrorCode);
                Assert.True(Assert.Single(Assert.Single(folder.Topics).Partitions).PartitionSize > 0);
                Assert.Equal(version >= 4, folder.TotalBytes > 0);
            }),
        [ApiKey.CreatePartitions] = Of<CreatePartitionsRequest, CreatePartitionsResponse>(
            (_, _) => new CreatePartitionsRequest { Topics = [new() { Name = SampleBroker.Topic, Count = 3 }], ValidateOnly = true },
            (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(response.Results).ErrorCode)),
        [ApiKey.ElectLeaders] = Of<ElectLeadersRequest, ElectLeadersResponse>(
            (_, _) => new ElectLeadersRequest { TopicPartitions = [new() { Topic = SampleBroker.Topic, Partitions = [0] }] },
            (response, _, _) => Assert.Equal(ErrorCode.ElectionNotNeeded, Assert.Single(Assert.Single(response.ReplicaElectionResults).PartitionResult).ErrorCode)),
        [ApiKey.UpdateFeatures] = Of<UpdateFeaturesRequest, UpdateFeaturesResponse>(
            (_, _) => new UpdateFeaturesRequest { FeatureUpdates = [new() { Feature = "metadata.version", MaxVersionLevel = 33 }] },
            (response, _, _) => Assert.Equal(ErrorCode.InvalidUpdateVersion, response.ErrorCode)),
        [ApiKey.AddRaftVoter] = Of<AddRaftVoterRequest, AddRaftVoterResponse>(
            (_, _) => new AddRaftVoterRequest { VoterId = 4 },
            (response, _, _) => Assert.StartsWith("The voters of FlyMQ are fixed", response.ErrorMessage, StringComparison.Ordinal)),
        [ApiKey.RemoveRaftVoter] = Of<RemoveRaftVoterRequest, RemoveRaftVoterResponse>(
            (_, _) => new RemoveRaftVoterRequest { VoterId = 4 },
            (response, _, _) => Assert.StartsWith("The voters of FlyMQ are fixed", response.ErrorMessage, StringComparison.Ordinal)),
        [ApiKey.UnregisterBroker] = Of<UnregisterBrokerRequest, UnregisterBrokerResponse>(
            (_, _) => new UnregisterBrokerRequest { BrokerId = 99 },
            (response, _, _) => Assert.Equal(ErrorCode.BrokerIdNotRegistered, response.ErrorCode)),
        [ApiKey.AlterPartitionReassignments] = Of<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>(
            (_, _) => new AlterPartitionReassignmentsRequest { Topics = [new() { Name = SampleBroker.Topic, Partitions = [new()] }] },
            (response, _, _) => Assert.Equal(ErrorCode.NoReassignmentInProgress, Assert.Single(Assert.Single(response.Responses).Partitions).ErrorCode)),
        [ApiKey.ListPartitionReassignments] = Of<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>((_, _) => new ListPartitionReassignmentsRequest(), (response, _, _) => Assert.Empty(response.Topics)),
        [ApiKey.DescribeClientQuotas] = Of<DescribeClientQuotasRequest, DescribeClientQuotasResponse>((_, _) => new DescribeClientQuotasRequest(), (response, _, _) => Assert.Empty(response.Entries!)),
        [ApiKey.AlterClientQuotas] = Of<AlterClientQuotasRequest, AlterClientQuotasResponse>(
            (_, _) => new AlterClientQuotasRequest { ValidateOnly = true, Entries = [new() { Entity = [new() { EntityType = "user", EntityName = "anna" }], Ops = [new() { Key = "producer_byte_rate", Value = 1 }] }] },
            (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(response.Entries).ErrorCode)),
        [ApiKey.DescribeUserScramCredentials] = Of<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(
            (_, _) => new DescribeUserScramCredentialsRequest { Users = [new() { Name = "anna" }] },
            (response, _, _) => Assert.Equal(ErrorCode.ResourceNotFound, Assert.Single(response.Results).ErrorCode)),
        [ApiKey.SaslAuthenticate] = Of<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            (_, _) => new SaslAuthenticateRequest(), (response, _, _) => Assert.Equal(ErrorCode.IllegalSaslState, response.ErrorCode)),
        [ApiKey.ConsumerGroupHeartbeat] = Of<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>(
            (_, _) => new ConsumerGroupHeartbeatRequest { GroupId = "newer", MemberId = "m", MemberEpoch = -3 }, (response, _, _) => Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode)),
        [ApiKey.ConsumerGroupDescribe] = Of<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(
            (_, _) => new ConsumerGroupDescribeRequest { GroupIds = ["newer"] }, (response, _, _) => Assert.Equal(ErrorCode.GroupIdNotFound, Assert.Single(response.Groups).ErrorCode)),
        [ApiKey.ShareGroupHeartbeat] = Of<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(
            (_, _) => new ShareGroupHeartbeatRequest { GroupId = "queue", MemberId = "m", MemberEpoch = -2 }, (response, _, _) => Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode)),
        [ApiKey.ShareGroupDescribe] = Of<ShareGroupDescribeRequest, ShareGroupDescribeResponse>(
            (_, _) => new ShareGroupDescribeRequest { GroupIds = ["queue"] }, (response, _, _) => Assert.Equal(ErrorCode.GroupIdNotFound, Assert.Single(response.Groups).ErrorCode)),
        [ApiKey.ShareFetch] = Of<ShareFetchRequest, ShareFetchResponse>(
            (_, _) => new ShareFetchRequest { GroupId = "queue", MemberId = "m", ShareSessionEpoch = 1 }, (response, _, _) => Assert.Equal(ErrorCode.ShareSessionNotFound, response.ErrorCode)),
        [ApiKey.ShareAcknowledge] = Of<ShareAcknowledgeRequest, ShareAcknowledgeResponse>(
            (_, _) => new ShareAcknowledgeRequest { GroupId = "queue", MemberId = "m" }, (response, _, _) => Assert.Equal(ErrorCode.InvalidShareSessionEpoch, response.ErrorCode)),
        [ApiKey.DescribeShareGroupOffsets] = Of<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(
            (_, _) => new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = "queue" }] }, (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(response.Groups).ErrorCode)),
        [ApiKey.AlterShareGroupOffsets] = Of<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(
            (_, _) => new AlterShareGroupOffsetsRequest { GroupId = "queue", Topics = [new() { TopicName = "no-such-topic", Partitions = [new()] }] },
            (response, _, _) => Assert.Equal(ErrorCode.UnknownTopicOrPartition, response.Responses[0].Partitions[0].ErrorCode)),
        [ApiKey.DeleteShareGroupOffsets] = Of<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>(
            (_, _) => new DeleteShareGroupOffsetsRequest { GroupId = "queue" }, (response, _, _) => Assert.Equal(ErrorCode.GroupIdNotFound, response.ErrorCode)),
        [ApiKey.CreateDelegationToken] = Of<CreateDelegationTokenRequest, CreateDelegationTokenResponse>(
            (_, _) => new CreateDelegationTokenRequest(), (response, _, _) => Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, response.ErrorCode)),
        [ApiKey.RenewDelegationToken] = Of<RenewDelegationTokenRequest, RenewDelegationTokenResponse>(
            (_, _) => new RenewDelegationTokenRequest(), (response, _, _) => Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, response.ErrorCode)),
        [ApiKey.ExpireDelegationToken] = Of<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse>(
            (_, _) => new ExpireDelegationTokenRequest(), (response, _, _) => Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, response.ErrorCode)),
        [ApiKey.DescribeDelegationToken] = Of<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse>(
            (_, _) => new DescribeDelegationTokenRequest(), (response, _, _) => Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, response.ErrorCode)),
        [ApiKey.AlterUserScramCredentials] = Of<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(
            (_, _) => new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "anna", Mechanism = 1 }] },
            (response, _, _) => Assert.Equal(ErrorCode.ResourceNotFound, Assert.Single(response.Results).ErrorCode)),
        [ApiKey.DescribeQuorum] = Of<DescribeQuorumRequest, DescribeQuorumResponse>(
            (_, _) => new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] },
            (response, _, version) =>
            {
                var partition = Assert.Single(Assert.Single(response.Topics).Partitions);
                var leader = Assert.Single(partition.CurrentVoters);
                Assert.Equal((TestBroker.NodeId, TestBroker.NodeId, version >= 1, version >= 1), (partition.LeaderId, leader.ReplicaId, leader.LastFetchTimestamp > 0, leader.LastCaughtUpTimestamp > 0));
            }),
        [ApiKey.DescribeCluster] = Of<DescribeClusterRequest, DescribeClusterResponse>(
            (_, _) => new DescribeClusterRequest(),
            (response, broker, _) =>
            {
                var node = Assert.Single(response.Brokers);
                Assert.Equal((TestBroker.NodeId, broker.Address.Port, "rack-a"), (node.BrokerId, node.Port, node.Rack));
                Assert.Equal((ErrorCode.None, TestBroker.NodeId), (response.ErrorCode, response.ControllerId));
            }),
        [ApiKey.DescribeProducers] = Of<DescribeProducersRequest, DescribeProducersResponse>(
            (_, _) => new DescribeProducersRequest { Topics = [new() { Name = SampleBroker.Topic, PartitionIndexes = [0] }] },
            (response, _, _) => Assert.Equal(ErrorCode.None, Assert.Single(Assert.Single(response.Topics).Partitions).ErrorCode)),
        [ApiKey.DescribeTopicPartitions] = Of<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>(
            (_, _) => new DescribeTopicPartitionsRequest { Topics = [new() { Name = SampleBroker.Topic }] },
            (response, broker, _) => Assert.Equal((broker.TopicId, 2), Assert.Single(response.Topics) is var topic ? (topic.TopicId, topic.Partitions.Count) : default)),
        [ApiKey.GetTelemetrySubscriptions] = Of<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse>(
            (_, _) => new GetTelemetrySubscriptionsRequest(),
            (response, _, _) => Assert.True(response.ErrorCode == ErrorCode.None && response.ClientInstanceId != Guid.Empty && response.RequestedMetrics.Count == 0)),
        [ApiKey.PushTelemetry] = Of<PushTelemetryRequest, PushTelemetryResponse>(
            (_, _) => new PushTelemetryRequest { ClientInstanceId = Guid.NewGuid(), SubscriptionId = 1, Metrics = [1, 2, 3] },
            (response, _, _) => Assert.Equal(ErrorCode.UnknownSubscriptionId, response.ErrorCode)),
    };

    private static ProduceRequest Named(ProduceRequest request, SampleBroker broker, short version)
    {
        foreach (var topic in request.TopicData.Where(_ => version >= 13))
        {
            (topic.Name, topic.TopicId) = ("", broker.TopicId);
        }

        return request;
    }

    private static FetchRequest Named(FetchRequest request, SampleBroker broker, short version)
    {
        foreach (var topic in request.Topics.Where(_ => version >= 13))
        {
            (topic.Topic, topic.TopicId) = ("", broker.TopicId);
        }

        return request;
    }

    private static string Text(short version) => version.ToString(CultureInfo.InvariantCulture);

    private static Sample Of<TRequest, TResponse>(Func<SampleBroker, short, TRequest> request, Action<TResponse, SampleBroker, short> check)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> => new Typed<TRequest, TResponse>(request, check);

    private sealed class Typed<TRequest, TResponse>(Func<SampleBroker, short, TRequest> request, Action<TResponse, SampleBroker, short> check) : Sample
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        public override async Task AskAsync(Client client, SampleBroker broker, short version) => check(await client.AskAsync<TRequest, TResponse>(request(broker, version), version), broker, version);

        public override Task SendAsync(Client client, SampleBroker broker, short version) => client.SendAsync<TRequest, TResponse>(request(broker, version), version);

        public override async IAsyncEnumerable<(string List, int Asked, int Answered)> RepeatAsync(Client client, SampleBroker broker, short version, int times)
        {
            for (var i = 0; i < ListsOf(request(broker, version)).Count; i++)
            {
                var repeated = request(broker, version);
                var (name, list) = ListsOf(repeated)[i];
                var elements = list.Cast<object>().ToList();
                for (var n = 1; n < times; n++)
                {
                    elements.ForEach(e => list.Add(e));
                }

                var (frame, _) = client.Encode<TRequest, TResponse>(repeated, version);
                await client.SendBytesAsync(frame);
                yield return (name, frame.Length, (await client.ReceiveFrameAsync()).Length);
            }
        }

        public override IEnumerable<(string Longest, byte[] Frame)> WithLongestStrings(SampleBroker broker, short version)
            => LongestStrings.Variants<TRequest, TResponse>(() => request(broker, version), version);

        private static List<(string Name, IList List)> ListsOf(object message) =>
        [
            .. from property in message.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
               where property.PropertyType.IsGenericType && property.PropertyType.GetGenericTypeDefinition() == typeof(List<>)
               let list = (IList?)property.GetValue(message)
               where list is { Count: > 0 }
               from found in list[0] is string or ValueType ? [(property.Name, list)] : ListsOf(list[0]!).Prepend((property.Name, list))
               select found,
        ];
    }
}
