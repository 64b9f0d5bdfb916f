package flymq.access;

import static flymq.access.AccessTable.CLUSTER;
import static flymq.access.AccessTable.GROUP;
import static flymq.access.AccessTable.SECRET;
import static flymq.access.AccessTable.TOPIC;
import static flymq.access.AccessTable.UNKNOWN;

import flymq.access.AccessTable.Right;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.AlterClientQuotasRequestData;
import org.apache.kafka.common.message.AlterConfigsRequestData;
import org.apache.kafka.common.message.AlterPartitionReassignmentsRequestData;
import org.apache.kafka.common.message.AlterUserScramCredentialsRequestData;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.message.ConsumerGroupDescribeRequestData;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.CreateDelegationTokenRequestData;
import org.apache.kafka.common.message.CreatePartitionsRequestData;
import org.apache.kafka.common.message.CreateTopicsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.message.DeleteGroupsRequestData;
import org.apache.kafka.common.message.DeleteRecordsRequestData;
import org.apache.kafka.common.message.DeleteTopicsRequestData;
import org.apache.kafka.common.message.DescribeAclsRequestData;
import org.apache.kafka.common.message.DescribeClientQuotasRequestData;
import org.apache.kafka.common.message.DescribeClusterRequestData;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeDelegationTokenRequestData;
import org.apache.kafka.common.message.DescribeGroupsRequestData;
import org.apache.kafka.common.message.DescribeLogDirsRequestData;
import org.apache.kafka.common.message.DescribeProducersRequestData;
import org.apache.kafka.common.message.DescribeQuorumRequestData;
import org.apache.kafka.common.message.DescribeTopicPartitionsRequestData;
import org.apache.kafka.common.message.DescribeUserScramCredentialsRequestData;
import org.apache.kafka.common.message.ElectLeadersRequestData;
import org.apache.kafka.common.message.ExpireDelegationTokenRequestData;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.GetTelemetrySubscriptionsRequestData;
import org.apache.kafka.common.message.HeartbeatRequestData;
import org.apache.kafka.common.message.IncrementalAlterConfigsRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.JoinGroupRequestData;
import org.apache.kafka.common.message.LeaveGroupRequestData;
import org.apache.kafka.common.message.ListConfigResourcesRequestData;
import org.apache.kafka.common.message.ListGroupsRequestData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.message.ListPartitionReassignmentsRequestData;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.message.OffsetDeleteRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData;
import org.apache.kafka.common.message.OffsetForLeaderEpochRequestData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.PushTelemetryRequestData;
import org.apache.kafka.common.message.RenewDelegationTokenRequestData;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.message.SyncGroupRequestData;
import org.apache.kafka.common.message.UnregisterBrokerRequestData;
import org.apache.kafka.common.message.UpdateFeaturesRequestData;
import org.apache.kafka.common.message.AddRaftVoterRequestData;
import org.apache.kafka.common.message.RemoveRaftVoterRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.resource.ResourceType;

/** One small request of each API, and the rights that it needs. Requests about topics name one that exists, one that the client never may see, and one that is not there. */
final class Rows {
    private static final List<String> NAMES = List.of(TOPIC, SECRET, UNKNOWN);
    private static final String NEW = "orders.new";
    private static final byte TOPIC_CONFIG = 2, BROKER_CONFIG = 4, GROUP_CONFIG = 32;
    private final AccessTable table;
    private Uuid id;
    private Uuid secretId;
    private int made;

    Rows(AccessTable table) {
        this.table = table;
    }

    interface Request {
        ApiMessage make() throws Exception;
    }

    void ask() throws Exception {
        again();
        records();
        groups();
        new TransactionRows(table).ask();
        topics();
        cluster();
        configs();
        security();

        // Last, because Kafka makes a topic for share groups, and because the two topics are empty by now.
        new ShareRows(table, id, secretId).ask();
    }

    private void records() throws Exception {
        Right write = topic(AclOperation.WRITE), read = topic(AclOperation.READ), describe = topic(AclOperation.DESCRIBE), delete = topic(AclOperation.DELETE);
        for (int version : List.of(12, 13)) {
            table.row("Produce", version, () -> produce(version), write);
        }
        for (int version : List.of(12, 17)) {
            table.row("Fetch", version, () -> fetch(version, -1), read);
            table.row("Fetch by a broker", version, () -> fetch(version, 1), cluster(AclOperation.CLUSTER_ACTION));
        }
        table.row("ListOffsets", 9, () -> new ListOffsetsRequestData().setReplicaId(-1).setTopics(NAMES.stream().map(
            name -> new ListOffsetsRequestData.ListOffsetsTopic().setName(name).setPartitions(List.of(new ListOffsetsRequestData.ListOffsetsPartition().setTimestamp(-2)))).toList()), describe);
        table.row("DeleteRecords", 2, () -> new DeleteRecordsRequestData().setTimeoutMs(10_000).setTopics(NAMES.stream().map(name -> new DeleteRecordsRequestData.DeleteRecordsTopic()
            .setName(name).setPartitions(List.of(new DeleteRecordsRequestData.DeleteRecordsPartition().setOffset(0)))).toList()), delete);
        table.row("OffsetForLeaderEpoch", 4, this::epochs, describe);
        table.row("OffsetForLeaderEpoch by a broker", 4, this::epochs, cluster(AclOperation.CLUSTER_ACTION));
        table.row("DescribeProducers", 0, () -> new DescribeProducersRequestData().setTopics(new DescribeProducersRequestData.TopicRequestCollection(
            NAMES.stream().map(name -> new DescribeProducersRequestData.TopicRequest().setName(name).setPartitionIndexes(List.of(0))).iterator())), read);
        table.row("InitProducerId", 4, () -> new InitProducerIdRequestData().setTransactionalId(null), cluster(AclOperation.IDEMPOTENT_WRITE));
        table.row("InitProducerId of a writer", 4, () -> new InitProducerIdRequestData().setTransactionalId(null), write);
    }

    private void groups() throws Exception {
        table.coordinator();
        Right read = group(AclOperation.READ), describe = group(AclOperation.DESCRIBE), delete = group(AclOperation.DELETE);
        table.row("FindCoordinator", 3, () -> new FindCoordinatorRequestData().setKey(GROUP), describe);
        table.row("FindCoordinator", 6, () -> new FindCoordinatorRequestData().setCoordinatorKeys(List.of(GROUP, "others")), describe);
        for (int version : List.of(3, 9)) {
            table.row("JoinGroup", version, () -> new JoinGroupRequestData().setGroupId(GROUP).setSessionTimeoutMs(1).setProtocolType("consumer"), read);
        }
        table.row("SyncGroup", 5, () -> new SyncGroupRequestData().setGroupId(GROUP).setMemberId("m").setProtocolType("consumer").setProtocolName("range"), read);
        table.row("Heartbeat", 4, () -> new HeartbeatRequestData().setGroupId(GROUP).setMemberId("m"), read);
        table.row("ConsumerGroupHeartbeat", 1, () -> new ConsumerGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId("m").setMemberEpoch(1)
            .setSubscribedTopicNames(List.of(TOPIC)), read, topic(AclOperation.DESCRIBE));
        table.row("ConsumerGroupDescribe", 1, () -> new ConsumerGroupDescribeRequestData().setGroupIds(List.of(GROUP, "others")).setIncludeAuthorizedOperations(true), describe);
        table.row("LeaveGroup", 5, () -> new LeaveGroupRequestData().setGroupId(GROUP).setMembers(List.of(new LeaveGroupRequestData.MemberIdentity().setMemberId("m"))), read);
        for (int version : List.of(9, 10)) {
            table.row("OffsetCommit", version, () -> commit(version), read, topic(AclOperation.READ));
        }
        for (int version : List.of(1, 7, 9, 10)) {
            table.row("OffsetFetch", version, () -> offsets(version, false), describe, topic(AclOperation.DESCRIBE));
        }
        table.row("OffsetFetch of all", 9, () -> offsets(9, true), describe, topic(AclOperation.DESCRIBE));
        table.row("OffsetDelete", 0, this::forget, delete, topic(AclOperation.READ));
        table.row("DescribeGroups", 5, () -> new DescribeGroupsRequestData().setGroups(List.of(GROUP, "others")).setIncludeAuthorizedOperations(true), describe);
        table.row("ListGroups", 5, ListGroupsRequestData::new, describe);
        table.row("ListGroups of the cluster", 5, ListGroupsRequestData::new, cluster(AclOperation.DESCRIBE));
        table.row("DeleteGroups", 2, () -> new DeleteGroupsRequestData().setGroupsNames(List.of("no-such-group", GROUP)), delete);
    }

    private void topics() throws Exception {
        Right describe = topic(AclOperation.DESCRIBE), createAny = cluster(AclOperation.CREATE);
        table.row("Metadata", 10, () -> metadata(10, false), describe);
        table.row("Metadata by id", 12, () -> metadata(12, true), describe);
        table.row("Metadata of all", 10, () -> metadata(10, false).setTopics(null), describe);
        table.row("Metadata that creates", 10, () -> metadata(10, false).setAllowAutoTopicCreation(true).setTopics(List.of(new MetadataRequestData.MetadataRequestTopic().setName("new." + ++made))),
            new Right(AclOperation.DESCRIBE, ResourceType.TOPIC, "*"), createAny);
        table.row("DescribeTopicPartitions", 0, () -> new DescribeTopicPartitionsRequestData().setTopics(
            NAMES.stream().map(name -> new DescribeTopicPartitionsRequestData.TopicRequest().setName(name)).toList()), describe);
        table.row("DescribeTopicPartitions of all", 0, DescribeTopicPartitionsRequestData::new, describe);
        table.row("CreateTopics", 7, this::create,
            new Right(AclOperation.CREATE, ResourceType.TOPIC, NEW), new Right(AclOperation.DESCRIBE_CONFIGS, ResourceType.TOPIC, NEW));
        table.row("CreateTopics by the cluster's right", 7, this::create, createAny);
        table.row("CreatePartitions", 3, () -> {
            CreatePartitionsRequestData.CreatePartitionsTopicCollection all = new CreatePartitionsRequestData.CreatePartitionsTopicCollection();
            NAMES.forEach(name -> all.add(new CreatePartitionsRequestData.CreatePartitionsTopic().setName(name).setCount(3).setAssignments(null)));
            return new CreatePartitionsRequestData().setValidateOnly(true).setTimeoutMs(10_000).setTopics(all);
        }, topic(AclOperation.ALTER));
        Right delete = topic(AclOperation.DELETE);
        table.row("DeleteTopics", 5, () -> {
            again();
            return new DeleteTopicsRequestData().setTimeoutMs(10_000).setTopicNames(NAMES);
        }, delete);
        table.row("DeleteTopics by id", 6, () -> {
            again();
            return new DeleteTopicsRequestData().setTimeoutMs(10_000).setTopics(List.of(
                new DeleteTopicsRequestData.DeleteTopicState().setName(null).setTopicId(id), new DeleteTopicsRequestData.DeleteTopicState().setName(null).setTopicId(new Uuid(1, 2))));
        }, delete);
        table.row("DeleteTopics by the cluster's right", 5, () -> {
            again();
            return new DeleteTopicsRequestData().setTimeoutMs(10_000).setTopicNames(NAMES);
        }, cluster(AclOperation.DELETE));
        again();
    }

    private void cluster() throws Exception {
        Right describe = cluster(AclOperation.DESCRIBE), alter = cluster(AclOperation.ALTER);
        table.row("ApiVersions", 3, () -> new ApiVersionsRequestData().setClientSoftwareName("table").setClientSoftwareVersion("1"));
        table.row("DescribeCluster", 1, () -> new DescribeClusterRequestData().setIncludeClusterAuthorizedOperations(true), describe);
        table.row("DescribeLogDirs", 4, DescribeLogDirsRequestData::new, describe);
        table.row("DescribeQuorum", 2, () -> new DescribeQuorumRequestData().setTopics(List.of(
            new DescribeQuorumRequestData.TopicData().setTopicName("unknown").setPartitions(List.of(new DescribeQuorumRequestData.PartitionData())))), describe);
        table.row("AlterPartitionReassignments", 1, () -> new AlterPartitionReassignmentsRequestData().setTopics(NAMES.stream().map(name -> new AlterPartitionReassignmentsRequestData.ReassignableTopic()
            .setName(name).setPartitions(List.of(new AlterPartitionReassignmentsRequestData.ReassignablePartition()))).toList()), alter);
        table.row("ListPartitionReassignments", 0, () -> new ListPartitionReassignmentsRequestData().setTopics(null), describe);
        table.row("UnregisterBroker", 0, () -> new UnregisterBrokerRequestData().setBrokerId(77), alter);
        table.row("UpdateFeatures", 2, () -> new UpdateFeaturesRequestData().setValidateOnly(true), alter);
        table.row("AddRaftVoter", 0, () -> {
            AddRaftVoterRequestData.ListenerCollection listeners = new AddRaftVoterRequestData.ListenerCollection();
            listeners.add(new AddRaftVoterRequestData.Listener().setName("CONTROLLER").setHost("127.0.0.1").setPort(9));
            return new AddRaftVoterRequestData().setClusterId(null).setVoterId(77).setVoterDirectoryId(new Uuid(1, 2)).setListeners(listeners);
        }, alter);
        table.row("RemoveRaftVoter", 0, () -> new RemoveRaftVoterRequestData().setClusterId(null).setVoterId(77).setVoterDirectoryId(new Uuid(1, 2)), alter);
        table.row("ElectLeaders", 2, () -> {
            ElectLeadersRequestData.TopicPartitionsCollection all = new ElectLeadersRequestData.TopicPartitionsCollection();
            NAMES.forEach(name -> all.add(new ElectLeadersRequestData.TopicPartitions().setTopic(name).setPartitions(List.of(0))));
            return new ElectLeadersRequestData().setTopicPartitions(all).setTimeoutMs(10_000);
        }, alter);
        table.row("GetTelemetrySubscriptions", 0, GetTelemetrySubscriptionsRequestData::new);
        table.row("PushTelemetry", 0, PushTelemetryRequestData::new);
    }

    private void configs() throws Exception {
        for (Object[] kind : new Object[][] {
            {"a topic", TOPIC_CONFIG, TOPIC, ResourceType.TOPIC, "retention.ms"}, {"an unknown topic", TOPIC_CONFIG, UNKNOWN, ResourceType.TOPIC, "retention.ms"},
            {"a broker", BROKER_CONFIG, "1", ResourceType.CLUSTER, "log.retention.ms"}, {"a group", GROUP_CONFIG, GROUP, ResourceType.GROUP, "consumer.session.timeout.ms"}}) {
            byte type = (byte) kind[1];
            String name = (String) kind[2], key = (String) kind[4];
            Right describe = right(AclOperation.DESCRIBE_CONFIGS, (ResourceType) kind[3]), alter = right(AclOperation.ALTER_CONFIGS, (ResourceType) kind[3]);
            table.row("DescribeConfigs of " + kind[0], 4, () -> new DescribeConfigsRequestData().setResources(
                List.of(new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(type).setResourceName(name).setConfigurationKeys(List.of(key)))), describe);
            table.row("AlterConfigs of " + kind[0], 2, () -> {
                AlterConfigsRequestData.AlterableConfigCollection values = new AlterConfigsRequestData.AlterableConfigCollection();
                values.add(new AlterConfigsRequestData.AlterableConfig().setName(key).setValue("50000"));
                AlterConfigsRequestData.AlterConfigsResourceCollection all = new AlterConfigsRequestData.AlterConfigsResourceCollection();
                all.add(new AlterConfigsRequestData.AlterConfigsResource().setResourceType(type).setResourceName(name).setConfigs(values));
                return new AlterConfigsRequestData().setValidateOnly(true).setResources(all);
            }, alter);
            table.row("IncrementalAlterConfigs of " + kind[0], 1, () -> {
                IncrementalAlterConfigsRequestData.AlterableConfigCollection values = new IncrementalAlterConfigsRequestData.AlterableConfigCollection();
                values.add(new IncrementalAlterConfigsRequestData.AlterableConfig().setName(key).setValue("50000"));
                IncrementalAlterConfigsRequestData.AlterConfigsResourceCollection all = new IncrementalAlterConfigsRequestData.AlterConfigsResourceCollection();
                all.add(new IncrementalAlterConfigsRequestData.AlterConfigsResource().setResourceType(type).setResourceName(name).setConfigs(values));
                return new IncrementalAlterConfigsRequestData().setValidateOnly(true).setResources(all);
            }, alter);
        }
        table.row("ListConfigResources", 1, () -> new ListConfigResourcesRequestData().setResourceTypes(List.of(BROKER_CONFIG)), cluster(AclOperation.DESCRIBE_CONFIGS));
    }

    private void security() throws Exception {
        Right describe = cluster(AclOperation.DESCRIBE), alter = cluster(AclOperation.ALTER);
        table.row("SaslHandshake", 1, () -> new SaslHandshakeRequestData().setMechanism("PLAIN"));
        table.row("SaslAuthenticate", 2, SaslAuthenticateRequestData::new);
        table.row("CreateDelegationToken", 3, CreateDelegationTokenRequestData::new);
        table.row("RenewDelegationToken", 2, RenewDelegationTokenRequestData::new);
        table.row("ExpireDelegationToken", 2, ExpireDelegationTokenRequestData::new);
        table.row("DescribeDelegationToken", 3, DescribeDelegationTokenRequestData::new);
        table.row("DescribeAcls", 3, () -> new DescribeAclsRequestData().setResourceTypeFilter((byte) 6).setOperation((byte) 1).setPermissionType((byte) 1).setPatternTypeFilter((byte) 1), describe);
        table.row("CreateAcls", 3, () -> new CreateAclsRequestData().setCreations(List.of(rule(""), rule("no colon"))), alter);
        table.row("DeleteAcls", 3, () -> new DeleteAclsRequestData().setFilters(List.of(
            new DeleteAclsRequestData.DeleteAclsFilter().setResourceTypeFilter((byte) 6).setOperation((byte) 1).setPermissionType((byte) 1))), alter);
        table.row("DescribeUserScramCredentials", 0, () -> new DescribeUserScramCredentialsRequestData().setUsers(
            List.of(new DescribeUserScramCredentialsRequestData.UserName().setName("nobody"))), describe);
        table.row("AlterUserScramCredentials", 0, () -> new AlterUserScramCredentialsRequestData().setDeletions(
            List.of(new AlterUserScramCredentialsRequestData.ScramCredentialDeletion().setName("nobody").setMechanism((byte) 1))), alter);
        table.row("DescribeClientQuotas", 1, DescribeClientQuotasRequestData::new, cluster(AclOperation.DESCRIBE_CONFIGS));
        table.row("AlterClientQuotas", 1, () -> new AlterClientQuotasRequestData().setValidateOnly(true).setEntries(List.of(new AlterClientQuotasRequestData.EntryData()
            .setEntity(List.of(new AlterClientQuotasRequestData.EntityData().setEntityType("user").setEntityName("nobody")))
            .setOps(List.of(new AlterClientQuotasRequestData.OpData().setKey("producer_byte_rate").setValue(1_000_000))))), cluster(AclOperation.ALTER_CONFIGS));
    }

    private ApiMessage produce(int version) {
        ProduceRequestData.TopicProduceDataCollection all = new ProduceRequestData.TopicProduceDataCollection();
        forEach(version >= 13, (name, id) -> all.add(new ProduceRequestData.TopicProduceData().setName(name).setTopicId(id).setPartitionData(
            List.of(new ProduceRequestData.PartitionProduceData().setRecords(MemoryRecords.withRecords(Compression.NONE, new SimpleRecord("value".getBytes(StandardCharsets.UTF_8))))))));
        return new ProduceRequestData().setAcks((short) -1).setTimeoutMs(10_000).setTopicData(all);
    }

    private ApiMessage fetch(int version, int replica) {
        List<FetchRequestData.FetchTopic> all = new ArrayList<>();
        forEach(version >= 13, (name, id) -> all.add(new FetchRequestData.FetchTopic().setTopic(name).setTopicId(id).setPartitions(
            List.of(new FetchRequestData.FetchPartition().setPartitionMaxBytes(1 << 20)))));
        FetchRequestData request = new FetchRequestData().setMaxBytes(1 << 20).setTopics(all);
        return version >= 15 ? request.setReplicaState(new FetchRequestData.ReplicaState().setReplicaId(replica)) : request.setReplicaId(replica);
    }

    private ApiMessage epochs() {
        OffsetForLeaderEpochRequestData.OffsetForLeaderTopicCollection all = new OffsetForLeaderEpochRequestData.OffsetForLeaderTopicCollection();
        NAMES.forEach(name -> all.add(new OffsetForLeaderEpochRequestData.OffsetForLeaderTopic().setTopic(name).setPartitions(
            List.of(new OffsetForLeaderEpochRequestData.OffsetForLeaderPartition()))));
        return new OffsetForLeaderEpochRequestData().setReplicaId(-1).setTopics(all);
    }

    private ApiMessage commit(int version) {
        List<OffsetCommitRequestData.OffsetCommitRequestTopic> all = new ArrayList<>();
        forEach(version >= 10, (name, id) -> all.add(new OffsetCommitRequestData.OffsetCommitRequestTopic().setName(name).setTopicId(id).setPartitions(
            List.of(new OffsetCommitRequestData.OffsetCommitRequestPartition().setCommittedOffset(1)))));
        return new OffsetCommitRequestData().setGroupId(GROUP).setTopics(all);
    }

    private ApiMessage offsets(int version, boolean ofAll) {
        if (version < 8) {
            return new OffsetFetchRequestData().setGroupId(GROUP).setTopics(
                NAMES.stream().map(name -> new OffsetFetchRequestData.OffsetFetchRequestTopic().setName(name).setPartitionIndexes(List.of(0))).toList());
        }
        List<OffsetFetchRequestData.OffsetFetchRequestTopics> all = new ArrayList<>();
        forEach(version >= 10, (name, id) -> all.add(new OffsetFetchRequestData.OffsetFetchRequestTopics().setName(name).setTopicId(id).setPartitionIndexes(List.of(0))));
        return new OffsetFetchRequestData().setGroups(List.of(new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(GROUP).setTopics(ofAll ? null : all)));
    }

    private ApiMessage forget() {
        OffsetDeleteRequestData.OffsetDeleteRequestTopicCollection all = new OffsetDeleteRequestData.OffsetDeleteRequestTopicCollection();
        NAMES.forEach(name -> all.add(new OffsetDeleteRequestData.OffsetDeleteRequestTopic().setName(name).setPartitions(
            List.of(new OffsetDeleteRequestData.OffsetDeleteRequestPartition().setPartitionIndex(0)))));
        return new OffsetDeleteRequestData().setGroupId(GROUP).setTopics(all);
    }

    private MetadataRequestData metadata(int version, boolean byId) {
        List<MetadataRequestData.MetadataRequestTopic> all = new ArrayList<>();
        forEach(byId, (name, id) -> all.add(new MetadataRequestData.MetadataRequestTopic().setName(byId ? null : name).setTopicId(byId ? id : Uuid.ZERO_UUID)));
        MetadataRequestData request = new MetadataRequestData().setTopics(all).setAllowAutoTopicCreation(false).setIncludeTopicAuthorizedOperations(true);
        return version <= 10 ? request.setIncludeClusterAuthorizedOperations(true) : request;
    }

    private ApiMessage create() {
        CreateTopicsRequestData.CreatableTopicCollection all = new CreateTopicsRequestData.CreatableTopicCollection();
        // Only judged, so that the topic is new in each column.
        List.of(NEW, "other.new").forEach(name -> all.add(new CreateTopicsRequestData.CreatableTopic().setName(name).setNumPartitions(1).setReplicationFactor((short) 1)));
        return new CreateTopicsRequestData().setTopics(all).setValidateOnly(true).setTimeoutMs(10_000);
    }

    private static CreateAclsRequestData.AclCreation rule(String principal) {
        return new CreateAclsRequestData.AclCreation().setResourceType((byte) 2).setResourceName(principal.isEmpty() ? "" : "t").setPrincipal(principal.isEmpty() ? "User:a" : principal)
            .setHost("*").setOperation((byte) 3).setPermissionType((byte) 3);
    }

    private void again() throws Exception {
        id = table.topic(TOPIC);
        secretId = table.topic(SECRET);
    }

    /** The version of a request decides whether it has names or ids. */
    private void forEach(boolean ids, BiConsumer<String, Uuid> use) {
        use.accept(ids ? "" : TOPIC, ids ? id : Uuid.ZERO_UUID);
        use.accept(ids ? "" : SECRET, ids ? secretId : Uuid.ZERO_UUID);
        use.accept(ids ? "" : UNKNOWN, ids ? new Uuid(1, 2) : Uuid.ZERO_UUID);
    }

    private static Right topic(AclOperation operation) {
        return right(operation, ResourceType.TOPIC);
    }

    private static Right group(AclOperation operation) {
        return right(operation, ResourceType.GROUP);
    }

    private static Right cluster(AclOperation operation) {
        return right(operation, ResourceType.CLUSTER);
    }

    private static Right right(AclOperation operation, ResourceType type) {
        return new Right(operation, type, type == ResourceType.TOPIC ? TOPIC : type == ResourceType.GROUP ? GROUP : type == ResourceType.CLUSTER ? CLUSTER : "transaction");
    }
}
