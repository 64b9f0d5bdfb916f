package flymq.access;

import static flymq.access.AccessTable.CLUSTER;
import static flymq.access.AccessTable.GROUP;
import static flymq.access.AccessTable.SECRET;
import static flymq.access.AccessTable.TOPIC;
import static flymq.access.AccessTable.UNKNOWN;

import flymq.access.AccessTable.Right;
import java.util.List;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.DescribeTransactionsRequestData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.ListTransactionsRequestData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.resource.ResourceType;

/** The rows of transactions. Their producer id is wrong, so a request that is allowed changes nothing. */
final class TransactionRows {
    private static final String ID = "transaction";
    private static final long PRODUCER = 7_000_000;
    private static final List<String> NAMES = List.of(TOPIC, SECRET, UNKNOWN);
    private final AccessTable table;

    TransactionRows(AccessTable table) {
        this.table = table;
    }

    void ask() throws Exception {
        table.transactionalId(ID);
        Right write = new Right(AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, ID), describe = new Right(AclOperation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, ID);
        Right writeTopic = new Right(AclOperation.WRITE, ResourceType.TOPIC, TOPIC), readTopic = new Right(AclOperation.READ, ResourceType.TOPIC, TOPIC);
        Right readGroup = new Right(AclOperation.READ, ResourceType.GROUP, GROUP);
        table.row("FindCoordinator of a transaction", 6, () -> new FindCoordinatorRequestData().setKeyType((byte) 1).setCoordinatorKeys(List.of(ID)), describe);
        table.row("InitProducerId of a transaction", 4, () -> new InitProducerIdRequestData().setTransactionalId(ID).setTransactionTimeoutMs(1000), write);
        table.row("AddPartitionsToTxn", 3, () -> add(List.of(TOPIC)), write, writeTopic);
        table.row("AddPartitionsToTxn of several topics", 3, () -> add(NAMES), write, writeTopic);
        table.row("AddOffsetsToTxn", 4, () -> new AddOffsetsToTxnRequestData().setTransactionalId(ID).setProducerId(PRODUCER).setGroupId(GROUP), write, readGroup);
        for (int version : List.of(11, 12)) {
            table.row("Produce in a transaction", version, TransactionRows::produce, write, writeTopic);
        }
        for (int version : List.of(4, 5)) {
            table.row("TxnOffsetCommit", version, TransactionRows::commit, write, readGroup, readTopic);
            table.row("EndTxn", version, () -> new EndTxnRequestData().setTransactionalId(ID).setProducerId(PRODUCER), write);
        }
        table.row("DescribeTransactions", 0, () -> new DescribeTransactionsRequestData().setTransactionalIds(List.of(ID, "other")), describe);
        table.row("ListTransactions", 1, ListTransactionsRequestData::new, describe);
        table.row("WriteTxnMarkers", 1, TransactionRows::markers, new Right(AclOperation.ALTER, ResourceType.CLUSTER, CLUSTER));
        table.row("WriteTxnMarkers by a broker", 1, TransactionRows::markers, new Right(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER));
    }

    private static ApiMessage add(List<String> topics) {
        AddPartitionsToTxnRequestData request = new AddPartitionsToTxnRequestData().setV3AndBelowTransactionalId(ID).setV3AndBelowProducerId(PRODUCER);
        topics.forEach(name -> request.v3AndBelowTopics().add(new AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic().setName(name).setPartitions(List.of(0))));
        return request;
    }

    private static ApiMessage produce() {
        ProduceRequestData request = new ProduceRequestData().setTransactionalId(ID).setAcks((short) -1).setTimeoutMs(10_000);
        MemoryRecords records = MemoryRecords.withTransactionalRecords(Compression.NONE, PRODUCER, (short) 0, 0, new SimpleRecord(1_000, new byte[1]));
        request.topicData().add(new ProduceRequestData.TopicProduceData().setName(TOPIC).setPartitionData(List.of(new ProduceRequestData.PartitionProduceData().setRecords(records))));
        return request;
    }

    private static ApiMessage commit() {
        return new TxnOffsetCommitRequestData().setTransactionalId(ID).setProducerId(PRODUCER).setGroupId(GROUP).setTopics(NAMES.stream().map(
            name -> new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic().setName(name)
                .setPartitions(List.of(new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition()))).toList());
    }

    private static ApiMessage markers() {
        return new WriteTxnMarkersRequestData().setMarkers(List.of(new WriteTxnMarkersRequestData.WritableTxnMarker().setProducerId(PRODUCER)
            .setTopics(List.of(new WriteTxnMarkersRequestData.WritableTxnMarkerTopic().setName(UNKNOWN).setPartitionIndexes(List.of(0))))));
    }
}
