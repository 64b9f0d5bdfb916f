package flymq.access;

import static flymq.access.AccessTable.SECRET;
import static flymq.access.AccessTable.TOPIC;
import static flymq.access.AccessTable.UNKNOWN;

import flymq.access.AccessTable.Right;
import java.util.List;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.message.AlterShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.DescribeShareGroupOffsetsRequestData;
import org.apache.kafka.common.message.ShareAcknowledgeRequestData;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.message.ShareGroupDescribeRequestData;
import org.apache.kafka.common.message.ShareGroupHeartbeatRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.resource.ResourceType;

/** The rows of share groups (KIP-932). */
final class ShareRows {
    private static final String GROUP = "workers", MEMBER = "AAAAAAAAAAEAAAAAAAAAAg";
    private static final List<String> NAMES = List.of(TOPIC, SECRET, UNKNOWN);
    private final AccessTable table;
    private final List<Uuid> ids;

    ShareRows(AccessTable table, Uuid id, Uuid secretId) {
        this.table = table;
        this.ids = List.of(id, secretId);
    }

    void ask() throws Exception {
        Right read = group(AclOperation.READ), describe = group(AclOperation.DESCRIBE);
        Right readTopic = topic(AclOperation.READ), describeTopic = topic(AclOperation.DESCRIBE);
        table.shareGroup(GROUP);
        table.row("ShareGroupHeartbeat", 1, () -> new ShareGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId(MEMBER).setMemberEpoch(1)
            .setSubscribedTopicNames(List.of(TOPIC)), read, describeTopic);
        table.row("ShareGroupDescribe", 1, () -> new ShareGroupDescribeRequestData().setGroupIds(List.of("others")), new Right(AclOperation.DESCRIBE, ResourceType.GROUP, "others"));
        table.row("ShareFetch", 2, this::fetch, read, readTopic);
        table.row("ShareAcknowledge", 2, this::acknowledge, read, readTopic);
        table.row("DescribeShareGroupOffsets", 1, this::describe, describe, describeTopic);
        table.row("AlterShareGroupOffsets", 0, this::alter, read, readTopic);
        table.row("DeleteShareGroupOffsets", 0, () -> {
            table.shareGroup(GROUP);
            return new DeleteShareGroupOffsetsRequestData().setGroupId(GROUP).setTopics(
                NAMES.stream().map(name -> new DeleteShareGroupOffsetsRequestData.DeleteShareGroupOffsetsRequestTopic().setTopicName(name)).toList());
        }, group(AclOperation.DELETE), readTopic);
    }

    private ShareFetchRequestData fetch() {
        ShareFetchRequestData request = new ShareFetchRequestData().setGroupId(GROUP).setMemberId(MEMBER).setMaxRecords(1).setBatchSize(1);
        for (Uuid id : ids) {
            ShareFetchRequestData.FetchTopic topic = new ShareFetchRequestData.FetchTopic().setTopicId(id);
            topic.partitions().add(new ShareFetchRequestData.FetchPartition());
            request.topics().add(topic);
        }
        return request;
    }

    private ApiMessage acknowledge() throws Exception {
        table.prepare(fetch(), 2);
        ShareAcknowledgeRequestData request = new ShareAcknowledgeRequestData().setGroupId(GROUP).setMemberId(MEMBER).setShareSessionEpoch(1);
        for (Uuid id : ids) {
            ShareAcknowledgeRequestData.AcknowledgeTopic topic = new ShareAcknowledgeRequestData.AcknowledgeTopic().setTopicId(id);
            topic.partitions().add(new ShareAcknowledgeRequestData.AcknowledgePartition().setAcknowledgementBatches(
                List.of(new ShareAcknowledgeRequestData.AcknowledgementBatch().setFirstOffset(1).setLastOffset(0).setAcknowledgeTypes(List.of((byte) 1)))));
            request.topics().add(topic);
        }
        return request;
    }

    private ApiMessage describe() {
        return new DescribeShareGroupOffsetsRequestData().setGroups(List.of(new DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestGroup()
            .setGroupId(GROUP).setTopics(NAMES.stream().map(
                name -> new DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestTopic().setTopicName(name).setPartitions(List.of(0))).toList())));
    }

    private ApiMessage alter() {
        AlterShareGroupOffsetsRequestData request = new AlterShareGroupOffsetsRequestData().setGroupId(GROUP);
        NAMES.forEach(name -> request.topics().add(new AlterShareGroupOffsetsRequestData.AlterShareGroupOffsetsRequestTopic().setTopicName(name).setPartitions(
            List.of(new AlterShareGroupOffsetsRequestData.AlterShareGroupOffsetsRequestPartition()))));
        return request;
    }

    private static Right group(AclOperation operation) {
        return new Right(operation, ResourceType.GROUP, GROUP);
    }

    private static Right topic(AclOperation operation) {
        return new Right(operation, ResourceType.TOPIC, TOPIC);
    }
}
