package flymq.mirror;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import flymq.mirror.Cluster.Entry;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/** The applications of a move from Kafka, and the checks after it. It takes its steps as {@code Helper} takes requests. */
public final class Move {
    private final Cluster kafka, flymq;
    private Load load;
    private Group group;
    private KafkaProducer<String, String> forgotten;

    private Move(String kafka, String flymq) {
        this.kafka = new Cluster(kafka);
        this.flymq = new Cluster(flymq);
    }

    /** Arguments: Kafka's address, FlyMQ's, and the password of the user mirror. */
    public static void main(String[] args) throws Exception {
        var json = new ObjectMapper();
        var move = new Move(args[0], args[1]);
        var requests = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = requests.readLine()) != null; ) {
            ObjectNode reply = json.createObjectNode();
            try {
                switch (json.readTree(line).get("op").asText()) {
                    case "begin" -> move.begin(args[2]);
                    case "advance" -> move.advance();
                    case "heal" -> move.heal();
                    case "stop" -> move.stop();
                    case "compare" -> move.compare();
                    case "go on" -> move.goOn();
                    default -> throw new IllegalArgumentException(line);
                }
                reply.put("ok", true);
            } catch (Throwable error) {
                var trace = new StringWriter();
                error.printStackTrace(new PrintWriter(trace));
                reply.put("code", -1).put("error", trace.toString());
            }
            System.out.println(json.writeValueAsString(reply));
        }
        Runtime.getRuntime().halt(0);
    }

    /** Runs the load until Kafka's logs have gaps and a start above 0. */
    private void begin(String password) throws Exception {
        Cluster.until("Kafka has three nodes", () -> kafka.admin().describeCluster().nodes().get().size() == 3);
        var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        kafka.admin().alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("mirror", scram, password))).all().get();
        // The rights that the manual names, and no others.
        kafka.admin().createAcls(List.of(
            right(ResourceType.TOPIC, "*", AclOperation.READ),
            right(ResourceType.TOPIC, "*", AclOperation.DESCRIBE_CONFIGS),
            right(ResourceType.GROUP, "*", AclOperation.DESCRIBE),
            right(ResourceType.GROUP, "*", AclOperation.DESCRIBE_CONFIGS),
            right(ResourceType.CLUSTER, "kafka-cluster", AclOperation.DESCRIBE_CONFIGS),
            right(ResourceType.CLUSTER, "kafka-cluster", AclOperation.DESCRIBE))).all().get();
        kafka.admin().createTopics(List.of(
            topic(Load.PLAIN, Map.of("retention.ms", "123456789")),
            topic(Load.COMPACTED, Map.of("cleanup.policy", "compact", "segment.ms", "3000", "min.cleanable.dirty.ratio", "0.01")),
            topic(Load.TRANSACTIONAL, Map.of("message.timestamp.type", "LogAppendTime")),
            topic(Queue.TOPIC, Map.of()),
            topic("other", Map.of()))).all().get();
        Queue.begin(kafka);
        load = new Load(kafka, "kafka");
        group = new Group(kafka);
        load.advance(10);
        var first = new TopicPartition(Load.PLAIN, 0);
        Cluster.until("the group has read the first records", () -> kafka.committed(Group.ID).getOrDefault(first, 0L) > 10);
        // This is within a batch.
        kafka.admin().deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(2))).all().get();
        List<String> compacted = List.of(Load.COMPACTED);
        Cluster.until("Kafka has compacted", () -> {
            var ends = kafka.offsets(compacted, OffsetSpec.latest());
            return kafka.read(compacted, "read_uncommitted", ends).entrySet().stream().allMatch(p -> p.getValue().size() < ends.get(p.getKey()));
        });
    }

    /** Waits until all producers have written more, and the mirror has that. */
    private void advance() throws Exception {
        load.advance(5);
        var ends = kafka.offsets(Load.TOPICS, OffsetSpec.latest());
        Cluster.until("the mirror reaches " + ends, () ->
            flymq.offsets(Load.TOPICS, OffsetSpec.latest()).entrySet().stream().allMatch(p -> p.getValue() >= ends.get(p.getKey())));
    }

    private void heal() throws Exception {
        for (Cluster cluster : List.of(kafka, flymq)) {
            Cluster.until("all replicas are in sync at " + cluster.bootstrap(), () ->
                cluster.admin().describeTopics(Load.TOPICS).allTopicNames().get().values().stream()
                    .flatMap(topic -> topic.partitions().stream()).allMatch(partition -> partition.isr().size() == 3));
        }
    }

    /** Stops the group while it has records left to read, and then the producers. One transaction stays open. */
    private void stop() throws Exception {
        group.stop();
        forgotten = kafka.producer(Map.of("transactional.id", "forgotten"));
        forgotten.initTransactions();
        forgotten.beginTransaction();
        load.advance(4);
        Load.records(Load.TRANSACTIONAL, "forgotten").forEach(forgotten::send);
        forgotten.flush();
        load.advance(4);
        load.stop();
    }

    /** After the promotion. */
    private void compare() throws Exception {
        var ends = kafka.offsets(Load.TOPICS, OffsetSpec.latest());
        Map<TopicPartition, Long> endsHere = new HashMap<>(ends);
        Cluster.partitionsOf(List.of(Load.TRANSACTIONAL)).forEach(partition -> endsHere.merge(partition, 1L, Long::sum));
        expect("the ends, with one marker for the open transaction", endsHere, flymq.offsets(Load.TOPICS, OffsetSpec.latest()));
        expect("the starts", kafka.offsets(Group.TOPICS, OffsetSpec.earliest()), flymq.offsets(Group.TOPICS, OffsetSpec.earliest()));
        Set<String> topics = new TreeSet<>(Load.TOPICS);
        topics.add(Queue.TOPIC);
        expect("the topics", topics, flymq.admin().listTopics().names().get());
        forgotten.abortTransaction();
        for (String isolation : List.of("read_uncommitted", "read_committed")) {
            var here = flymq.read(Load.TOPICS, isolation, ends);
            for (var there : kafka.read(Load.TOPICS, isolation, ends).entrySet()) {
                String what = there.getKey() + " with " + isolation;
                if (there.getKey().topic().equals(Load.COMPACTED)) compareCompacted(what, there.getValue(), here.get(there.getKey()));
                else expectList(what, there.getValue(), here.get(there.getKey()));
            }
        }
    }

    /** Each side compacts when it likes. So an offset may be on one side only, unless it is the last of its key. */
    private static void compareCompacted(String what, List<Entry> there, List<Entry> here) {
        Map<Long, Entry> byOffset = new HashMap<>();
        there.forEach(entry -> byOffset.put(entry.offset(), entry));
        here.forEach(entry -> expect(what, byOffset.getOrDefault(entry.offset(), entry), entry));
        expectList("the last of each key in " + what, lastOfKeys(there), lastOfKeys(here));
    }

    private static List<Entry> lastOfKeys(List<Entry> entries) {
        Map<String, Entry> last = new TreeMap<>();
        entries.forEach(entry -> last.put(entry.key(), entry));
        return List.copyOf(last.values());
    }

    /** The same producers and the same groups, at FlyMQ. */
    private void goOn() throws Exception {
        Queue.goOn(kafka, flymq);
        var committed = kafka.committed(Group.ID);
        expect("the group's offsets", committed, flymq.committed(Group.ID));
        var later = new Load(flymq, "flymq");
        later.advance(6);
        later.stop();
        var ends = flymq.offsets(Group.TOPICS, OffsetSpec.latest());
        List<String> values = new ArrayList<>(group.values);
        try (var member = Group.join(flymq, "none")) {
            for (var read : Cluster.drain(member, Cluster.partitionsOf(Group.TOPICS), ends).entrySet()) {
                expect("the first value in " + read.getKey() + " is Kafka's", true, read.getValue().get(0).value().startsWith("kafka"));
                read.getValue().forEach(entry -> values.add(entry.value()));
            }
        }
        Set<String> acknowledged = new TreeSet<>(load.acknowledged);
        acknowledged.addAll(later.acknowledged);
        expectList("what the group has read on both sides", List.copyOf(acknowledged), values.stream().sorted().toList());
    }

    private static void expect(String what, Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) throw new AssertionError(what + ": expected " + expected + ", but got " + actual);
    }

    private static void expectList(String what, List<?> expected, List<?> actual) {
        expect(what + " is empty", false, expected.isEmpty());
        for (int i = 0; i < Math.max(expected.size(), actual.size()); i++) {
            expect(what + " at " + i, i < expected.size() ? expected.get(i) : null, i < actual.size() ? actual.get(i) : null);
        }
    }

    private static NewTopic topic(String name, Map<String, String> configs) {
        return new NewTopic(name, Cluster.PARTITIONS, (short) 3).configs(configs);
    }

    private static AclBinding right(ResourceType type, String name, AclOperation operation) {
        return new AclBinding(new ResourcePattern(type, name, PatternType.LITERAL),
            new AccessControlEntry("User:mirror", "*", operation, AclPermissionType.ALLOW));
    }
}
