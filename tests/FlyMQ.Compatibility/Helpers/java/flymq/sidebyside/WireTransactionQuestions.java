package flymq.sidebyside;

import static flymq.sidebyside.WireTransaction.errorOf;
import static flymq.sidebyside.WireTransaction.succeeded;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.DescribeProducersRequestData;
import org.apache.kafka.common.message.DescribeTransactionsRequestData;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.ListTransactionsRequestData;
import org.apache.kafka.common.message.OffsetFetchRequestData;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData;

/** Transactions of both versions, request by request: limits, what readers and groups see, old clients' errors, and markers that an operator writes. */
final class WireTransactionQuestions {
    private static final int TIMEOUT_MS = 600_000, MAX_TIMEOUT_MS = 900_000;
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;
    private final WireConnection wire;
    /** Each broker gives other producer ids. */
    private final Map<Long, String> producers = new HashMap<>();

    WireTransactionQuestions(Transcript transcript, SideBySide clients, Admin admin, WireConnection wire) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
        this.wire = wire;
    }

    void ask() throws Exception {
        WireTransaction nobody = new WireTransaction(wire, 1, "nobody", -1, -1);
        for (byte type = 0; type < 2; type++) {
            succeeded(nobody.ask(new FindCoordinatorRequestData().setKeyType(type).setCoordinatorKeys(List.of("any")), 6));
        }
        timeouts();
        for (int version : List.of(1, 2)) {
            readers(version);
            groups(version);
            oddWrites(version);
            markers(version);
        }
        oldClients();
        lists();
        new TransactionStateQuestions(transcript, wire, topic("states", 2)).ask();
    }

    private void timeouts() {
        for (int timeoutMs : List.of(-1, 0, 1, MAX_TIMEOUT_MS, MAX_TIMEOUT_MS + 1, Integer.MAX_VALUE)) {
            WireTransaction producer = new WireTransaction(wire, 1, "timeout " + timeoutMs, -1, -1);
            asked("InitProducerId with a time-out of " + timeoutMs, () -> producer.init(timeoutMs));
            asked("the id after a time-out of " + timeoutMs, producer::settled);
        }
        asked("InitProducerId of a new id with a producer", () -> new WireTransaction(wire, 1, "new with a producer", 7_000_000, 3).init(TIMEOUT_MS));
    }

    private void readers(int version) throws Exception {
        String of = "version " + version + ", ";
        Requests.Topic topic = topic("read-" + version, 1);
        WireTransaction first = start(version, "first"), second = start(version, "second");
        first.write(topic, 0, 0);
        second.write(topic, 0, 0);
        first.write(topic, 0, 1);
        read(of + "two open", topic, 0);
        asked(of + "DescribeTransactions of an open one", first::settled);
        second.ended(true);
        read(of + "the later one committed", topic, 0);
        WireTransaction next = first.ended(false);
        read(of + "the earlier one aborted", topic, 0);
        asked(of + "DescribeTransactions of an aborted one", first::settled);
        next.write(topic, 0, version == 1 ? 2 : 0);
        read(of + "open again", topic, 0);
        next.ended(true);
        for (long offset : List.of(0L, 2L, 4L, 5L, 7L)) {
            read(of + "all ended, from " + offset, topic, offset);
        }
    }

    private void read(String what, Requests.Topic topic, long offset) {
        for (byte isolation = 0; isolation < 2; isolation++) {
            byte level = isolation;
            String how = what + (level == 0 ? ", uncommitted, " : ", committed, ");
            asked(how + "Fetch", () -> wire.ask(Requests.fetch(topic, Requests.from(0, offset)).setIsolationLevel(level), 12));
            for (long time : offset == 0 ? List.of(-1L, -3L, 1_000L) : List.<Long>of()) {
                asked(how + "ListOffsets at " + time, () -> wire.ask(Requests.offsets(topic, Requests.at(0, time)).setIsolationLevel(level), 9));
            }
        }
        if (offset == 0) {
            asked(what + ", DescribeProducers", () -> producersOf(topic));
        }
    }

    private void groups(int version) throws Exception {
        String of = "version " + version + ", ", group = "offsets-" + version, topic = topic(group, 1).name();
        WireTransaction producer = start(version, "offsets");
        for (boolean commit : List.of(true, false)) {
            String what = of + "offsets that are " + (commit ? "committed" : "aborted");
            if (version == 1) {
                succeeded(producer.addOffsets(group));
            }
            WireTransaction open = producer;
            asked(what, () -> open.commitOffsets(open.offsets(group, topic, 0, commit ? 5 : 9)));
            offsets(what + ", before", group, topic);
            producer = producer.ended(commit);
            offsets(what + ", afterwards", group, topic);
        }
        WireTransaction last = producer;
        if (version == 1) {
            succeeded(last.addOffsets(group));
        }
        asked(of + "offsets of an unknown topic", () -> last.commitOffsets(last.offsets(group, "unknown", 0, 1)));
        asked(of + "offsets of an unknown partition", () -> last.commitOffsets(last.offsets(group, topic, 9, 1)));
        asked(of + "offsets of an unknown member", () -> last.commitOffsets(last.offsets(group, topic, 0, 1).setMemberId("unknown").setGenerationIdOrMemberEpoch(1)));
        asked(of + "offsets of a wrong generation", () -> last.commitOffsets(last.offsets(group, topic, 0, 1).setGenerationIdOrMemberEpoch(7)));
        asked(of + "offsets with too much metadata", () -> {
            var request = last.offsets(group, topic, 0, 1);
            request.topics().get(0).partitions().get(0).setCommittedMetadata("m".repeat(5_000));
            return last.commitOffsets(request);
        });
        last.ended(true);
        offsets(of + "offsets that were refused", group, topic);
    }

    private void offsets(String what, String group, String topic) {
        var partitions = new OffsetFetchRequestData.OffsetFetchRequestTopics().setName(topic).setPartitionIndexes(List.of(0));
        for (boolean stable : List.of(false, true)) {
            asked(what + ", OffsetFetch" + (stable ? " of stable ones" : ""), () -> wire.ask(new OffsetFetchRequestData().setRequireStable(stable)
                .setGroups(List.of(new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(group).setTopics(List.of(partitions)))), 8));
        }
    }

    private void oddWrites(int version) throws Exception {
        String of = "version " + version + ", ";
        Requests.Topic topic = topic("odd-" + version, 3);
        WireTransaction producer = start(version, "odd"), unknown = new WireTransaction(wire, version, "unknown", 7_100_000 + version, 0);
        asked(of + "AddPartitionsToTxn with an unknown partition", () -> producer.addPartitions(topic.name(), 0, 9));
        asked(of + "AddPartitionsToTxn of an unknown topic", () -> producer.addPartitions("unknown", 0));
        asked(of + "the id after unknown partitions", producer::settled);
        refused(of + "AddPartitionsToTxn of an unknown id", () -> unknown.addPartitions(topic.name(), 0));
        refused(of + "AddOffsetsToTxn of an unknown id", () -> unknown.addOffsets("odd"));
        refused(of + "Produce of an unknown id", () -> unknown.produce(topic, 0, 0));
        refused(of + "EndTxn of an unknown id", () -> unknown.end(true));
        refused(of + "EndTxn of an empty id", () -> new WireTransaction(wire, version, "", 1, 0).end(true));
        producer.write(topic, 0, 0);
        asked(of + "Produce again", () -> producer.produce(topic, 0, 0));
        refused(of + "Produce after a gap", () -> producer.produce(topic, 0, 5));
        refused(of + "Produce outside the open transaction", () -> wire.ask(
            Requests.produce(topic, -1, Requests.to(0, WireBatch.of(producer.id(), producer.epoch(), 1, 1))), version == 1 ? 11 : 12));
        refused(of + "Produce without the transactional id", () -> new WireTransaction(wire, version, null, producer.id(), producer.epoch()).produce(topic, 0, 1));
        if (version == 1) {
            succeeded(producer.addPartitions(topic.name(), 1));
        }
        refused(of + "Produce that begins with a later sequence", () -> producer.produce(topic, 1, 5));
        producer.ended(true);
        refused(of + "Produce that comes after the commit", () -> producer.produce(topic, 0, 1));
        refused(of + "Produce that is repeated after the commit", () -> producer.produce(topic, 0, 0));
    }

    private void markers(int version) throws Exception {
        String of = "version " + version + ", WriteTxnMarkers ";
        Requests.Topic topic = topic("marked-" + version, 1);
        WireTransaction.start(wire, version, "marked-" + version, TIMEOUT_MS);
        WireTransaction producer = start(version, "marked");
        producer.write(topic, 0, 0);
        asked(of + "with an older epoch", () -> abort(producer.as(producer.id(), producer.epoch() - 1), topic.name(), 0, 5));
        asked(of + "of an unknown partition", () -> abort(producer, topic.name(), 9, 5));
        asked(of + "of an open transaction", () -> abort(producer, topic.name(), 0, 5));
        asked(of + "of an older coordinator", () -> abort(producer, topic.name(), 0, 4));
        read(of + "has aborted", topic, 0);
    }

    private JsonNode abort(WireTransaction producer, String topic, int partition, int coordinatorEpoch) throws Exception {
        return wire.ask(new WriteTxnMarkersRequestData().setMarkers(List.of(new WriteTxnMarkersRequestData.WritableTxnMarker()
            .setProducerId(producer.id()).setProducerEpoch((short) producer.epoch()).setCoordinatorEpoch(coordinatorEpoch)
            .setTopics(List.of(new WriteTxnMarkersRequestData.WritableTxnMarkerTopic().setName(topic).setPartitionIndexes(List.of(partition)))))), 1);
    }

    /** Clients from before KIP-588 do not know PRODUCER_FENCED. */
    private void oldClients() throws Exception {
        WireTransaction zombie = start(1, "old");
        start(1, "old");
        for (int version = 0; version <= 3; version++) {
            int asked = version;
            refused("a zombie's EndTxn version " + version, () -> wire.ask(
                new EndTxnRequestData().setTransactionalId(zombie.name()).setProducerId(zombie.id()).setCommitted(true), asked));
            AddPartitionsToTxnRequestData add = new AddPartitionsToTxnRequestData().setV3AndBelowTransactionalId(zombie.name()).setV3AndBelowProducerId(zombie.id());
            add.v3AndBelowTopics().add(new AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic().setName("read-1").setPartitions(List.of(0)));
            refused("a zombie's AddPartitionsToTxn version " + version, () -> wire.ask(add, asked));
        }
        for (int version : List.of(3, 4)) {
            refused("a zombie's InitProducerId version " + version, () -> wire.ask(new InitProducerIdRequestData()
                .setTransactionalId(zombie.name()).setTransactionTimeoutMs(TIMEOUT_MS).setProducerId(zombie.id()).setProducerEpoch((short) 0), version));
        }
    }

    private void lists() throws Exception {
        long id = start(1, "listed").id();
        listed("all", new ListTransactionsRequestData());
        listed("by states", new ListTransactionsRequestData().setStateFilters(List.of("Ongoing", "CompleteCommit", "Unheard")));
        listed("by an unknown state alone", new ListTransactionsRequestData().setStateFilters(List.of("ongoing")));
        listed("by producers", new ListTransactionsRequestData().setProducerIdFilters(List.of(id, 7_200_000L)));
        listed("of an hour or more", new ListTransactionsRequestData().setStateFilters(List.of("Ongoing")).setDurationFilter(3_600_000));
        listed("of any duration", new ListTransactionsRequestData().setStateFilters(List.of("Ongoing")).setDurationFilter(0));
        for (String pattern : List.of("first-.", "first", "", "(")) {
            listed("by the pattern '" + pattern + "'", new ListTransactionsRequestData().setTransactionalIdPattern(pattern));
        }
        asked("DescribeTransactions of known, unknown and empty ids", () -> wire.ask(
            new DescribeTransactionsRequestData().setTransactionalIds(List.of("listed-1", "unknown", "")), 0));
    }

    private void listed(String what, ListTransactionsRequestData request) {
        asked("ListTransactions " + what, () -> wire.ask(request, 2));
    }

    private JsonNode producersOf(Requests.Topic topic) throws Exception {
        DescribeProducersRequestData request = new DescribeProducersRequestData();
        request.topics().add(new DescribeProducersRequestData.TopicRequest().setName(topic.name()).setPartitionIndexes(List.of(0)));
        return wire.ask(request, 0);
    }

    private Requests.Topic topic(String name, int partitions) throws Exception {
        // Markers are decades younger than the records. Kafka would begin a new segment, and end each fetch there.
        Map<String, String> configs = Map.of("retention.ms", "-1", "segment.ms", String.valueOf(Long.MAX_VALUE));
        return clients.created(admin, wire, new NewTopic(name, partitions, (short) 1).configs(configs));
    }

    private WireTransaction start(int version, String name) throws Exception {
        WireTransaction producer = WireTransaction.start(wire, version, name + "-" + version, TIMEOUT_MS);
        producers.put(producer.id(), producer.name());
        return producer;
    }

    private void refused(String what, Callable<JsonNode> request) {
        transcript.ask("transactions: " + what, () -> errorOf(request.call()).name());
    }

    private void asked(String what, Callable<JsonNode> request) {
        transcript.ask("transactions: " + what, () -> {
            JsonNode answer = request.call();
            for (JsonNode parent : answer.findParents("producerId")) {
                long id = parent.get("producerId").asLong();
                ((ObjectNode) parent).put("producerId", id < 0 ? "none" : producers.getOrDefault(id, "some"));
            }
            return answer;
        });
    }
}
