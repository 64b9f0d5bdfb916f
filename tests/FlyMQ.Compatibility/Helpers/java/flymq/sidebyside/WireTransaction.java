package flymq.sidebyside;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Set;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.DescribeTransactionsRequestData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;

/**
 * A transactional producer that sends each request by itself, and does not change.
 *
 * @param version 1 adds partitions before it writes. 2 leaves that to the broker, and gets a new epoch with each transaction (KIP-890).
 */
record WireTransaction(WireConnection wire, int version, String name, long id, int epoch) {
    private static final int TRANSACTIONAL = 0x10, TRIES = 1_000;
    private static final Set<Errors> PASSING = Set.of(
        Errors.CONCURRENT_TRANSACTIONS, Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.COORDINATOR_NOT_AVAILABLE, Errors.NOT_COORDINATOR);

    static WireTransaction start(WireConnection wire, int version, String name, int timeoutMs) throws Exception {
        WireTransaction none = new WireTransaction(wire, version, name, -1, -1);
        return none.after(succeeded(none.init(timeoutMs)));
    }

    /** The first error in an answer. */
    static Errors errorOf(JsonNode answer) {
        return List.of("errorCode", "partitionErrorCode").stream().flatMap(field -> answer.findValues(field).stream())
            .map(code -> Errors.forCode(code.shortValue())).filter(error -> error != Errors.NONE).findFirst().orElse(Errors.NONE);
    }

    static JsonNode succeeded(JsonNode answer) {
        if (errorOf(answer) != Errors.NONE) {
            throw new IllegalStateException("refused: " + answer);
        }
        return answer;
    }

    WireTransaction as(long otherId, int otherEpoch) {
        return new WireTransaction(wire, version, name, otherId, otherEpoch);
    }

    /** The producer with the id and the epoch of an answer, if that has them. */
    WireTransaction after(JsonNode answer) {
        return answer.has("producerId") ? as(answer.get("producerId").asLong(), answer.get("producerEpoch").asInt()) : this;
    }

    JsonNode init(int timeoutMs) throws Exception {
        return ask(new InitProducerIdRequestData().setTransactionalId(name).setTransactionTimeoutMs(timeoutMs).setProducerId(id).setProducerEpoch((short) epoch), 5);
    }

    JsonNode addPartitions(String topic, Integer... partitions) throws Exception {
        AddPartitionsToTxnRequestData request = new AddPartitionsToTxnRequestData()
            .setV3AndBelowTransactionalId(name).setV3AndBelowProducerId(id).setV3AndBelowProducerEpoch((short) epoch);
        request.v3AndBelowTopics().add(new AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic().setName(topic).setPartitions(List.of(partitions)));
        return ask(request, 3);
    }

    JsonNode addOffsets(String group) throws Exception {
        return ask(new AddOffsetsToTxnRequestData().setTransactionalId(name).setProducerId(id).setProducerEpoch((short) epoch).setGroupId(group), 3);
    }

    JsonNode produce(Requests.Topic topic, int partition, int sequence) throws Exception {
        WireBatch batch = WireBatch.of(id, epoch, sequence, 1).with(WireBatch.ATTRIBUTES, TRANSACTIONAL);
        return ask(Requests.produce(topic, -1, Requests.to(partition, batch)).setTransactionalId(name), version == 1 ? 11 : 12);
    }

    /** Writes one record as a client of its version does. */
    void write(Requests.Topic topic, int partition, int sequence) throws Exception {
        if (version == 1) {
            succeeded(addPartitions(topic.name(), partition));
        }
        succeeded(produce(topic, partition, sequence));
    }

    TxnOffsetCommitRequestData offsets(String group, String topic, int partition, long offset) {
        var committed = new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition().setPartitionIndex(partition).setCommittedOffset(offset);
        return new TxnOffsetCommitRequestData().setTransactionalId(name).setProducerId(id).setProducerEpoch((short) epoch).setGroupId(group)
            .setTopics(List.of(new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic().setName(topic).setPartitions(List.of(committed))));
    }

    JsonNode commitOffsets(TxnOffsetCommitRequestData request) throws Exception {
        return ask(request, version == 1 ? 4 : 5);
    }

    JsonNode end(boolean commit) throws Exception {
        return ask(new EndTxnRequestData().setTransactionalId(name).setProducerId(id).setProducerEpoch((short) epoch).setCommitted(commit), version == 1 ? 4 : 5);
    }

    /** Ends the transaction, and waits for its markers. */
    WireTransaction ended(boolean commit) throws Exception {
        WireTransaction next = after(succeeded(end(commit)));
        settled();
        return next;
    }

    /** What the coordinator knows, once it has written all markers. */
    JsonNode settled() throws Exception {
        return describedAfter("Prepare");
    }

    JsonNode describedAfter(String state) throws Exception {
        for (int tries = 0; ; tries++) {
            JsonNode described = ask(new DescribeTransactionsRequestData().setTransactionalIds(List.of(name)), 0).at("/transactionStates/0");
            if (!described.get("transactionState").asText().startsWith(state) || tries == 3 * TRIES) {
                return described;
            }
            Thread.sleep(10);
        }
    }

    /** Asks again after the errors that depend on the moment. */
    JsonNode ask(ApiMessage request, int requestVersion) throws Exception {
        for (int tries = 0; ; tries++) {
            JsonNode answer = wire.ask(request, requestVersion);
            if (!PASSING.contains(errorOf(answer)) || tries == TRIES) {
                return answer;
            }
            Thread.sleep(20);
        }
    }
}
