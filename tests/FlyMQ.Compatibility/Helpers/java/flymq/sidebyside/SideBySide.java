package flymq.sidebyside;

import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Asks a broker everything that Admin, Producer and Consumer can ask, in the ordinary way and in odd ones, and some things that only a socket of our
 * own can ask. Prints the answers without what differs between any two runs. Run against two brokers, the difference of the outputs is the difference of the brokers.
 * <p>Usage: {@code SideBySide HOST:PORT}. The broker is a fresh one, node 1, and nobody else uses it.
 */
public final class SideBySide {
    /** For answers that come at once or never: unknown partitions are asked for again until the time is over. */
    static final int IMPATIENT_MS = 3_000;
    static final int PATIENT_MS = 30_000;

    private final String bootstrap;
    private final Watched<Admin> admins = new Watched<>(Admin.class);
    private final Watched<Producer<byte[], byte[]>> producers = new Watched<>(type(Producer.class));
    private final Watched<Consumer<byte[], byte[]>> consumers = new Watched<>(type(Consumer.class));
    private final AtomicInteger barriers = new AtomicInteger(1_000);

    SideBySide(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        System.setOut(System.err);
        SideBySide clients = new SideBySide(args[0]);
        Names names = new Names(args[0]);
        Transcript transcript = new Transcript(out, names);
        try (Admin admin = clients.admin(PATIENT_MS); Admin impatient = clients.admin(IMPATIENT_MS); WireConnection wire = new WireConnection(args[0])) {
            new ClusterQuestions(transcript, admin, impatient).ask();
            new TopicQuestions(transcript, clients, admin).ask();
            new ConfigQuestions(transcript, clients, admin, impatient).ask();
            new ProducerQuestions(transcript, clients, admin).ask();
            new RecordQuestions(transcript, admin, impatient).ask();
            new ConsumerQuestions(transcript, clients, admin).ask();
            new GroupQuestions(transcript, clients, admin).ask();
            new NewerGroupQuestions(transcript, admin).ask();
            new TransactionQuestions(transcript, clients, admin, impatient).ask();
            new SecurityQuestions(transcript, clients, admin).ask();
            new WireQuestions(transcript, clients, admin, wire).ask();
            new WireGroupQuestions(transcript, wire).ask();
            new RebalanceQuestions(transcript, names, args[0], wire).ask();
            new CommitQuestions(transcript, clients, admin, wire).ask();
            new FetchQuestions(transcript, names, clients, admin, wire).ask();
            new OffsetQuestions(transcript, clients, admin, wire).ask();
            new WireProducerQuestions(transcript, clients, admin, wire, args[0]).ask();
            new WireTopicQuestions(transcript, clients, admin, wire).ask();
            new WireTransactionQuestions(transcript, clients, admin, wire).ask();
            new ConsumerGroupQuestions(transcript, clients, admin, wire).ask();
            new ShareGroupQuestions(transcript, clients, admin, wire).ask();
        }
        transcript.unused(clients.admins.name(), clients.admins.neverCalled());
        transcript.unused(clients.producers.name(), clients.producers.neverCalled());
        transcript.unused(clients.consumers.name(), clients.consumers.neverCalled());
        out.flush();
        Runtime.getRuntime().halt(0);
    }

    Admin admin(int limitMs) {
        return admins.watch(Admin.create(Map.<String, Object>of(
            "bootstrap.servers", bootstrap, "client.id", "side-by-side", "default.api.timeout.ms", limitMs, "request.timeout.ms", limitMs)));
    }

    Producer<byte[], byte[]> producer(Map<String, Object> more) {
        Map<String, Object> configs = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "client.id", "side-by-side", "linger.ms", 0, "max.block.ms", PATIENT_MS,
            "key.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer",
            "value.serializer", "org.apache.kafka.common.serialization.ByteArraySerializer"));
        configs.putAll(more);
        return producers.watch(new KafkaProducer<>(configs));
    }

    Consumer<byte[], byte[]> consumer(Map<String, Object> more) {
        Map<String, Object> configs = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "client.id", "side-by-side", "default.api.timeout.ms", PATIENT_MS, "auto.offset.reset", "earliest",
            "enable.auto.commit", false,
            "key.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer",
            "value.deserializer", "org.apache.kafka.common.serialization.ByteArrayDeserializer"));
        configs.putAll(more);
        return consumers.watch(new KafkaConsumer<>(configs));
    }

    /** Waits until the broker that answers has seen every change of metadata made so far: changes are seen in their order. */
    void settle(Admin admin) throws Exception {
        ConfigResource barrier = new ConfigResource(ConfigResource.Type.CLIENT_METRICS, "barrier");
        String value = String.valueOf(barriers.incrementAndGet());
        admin.incrementalAlterConfigs(Map.of(barrier, List.of(new AlterConfigOp(new ConfigEntry("interval.ms", value), AlterConfigOp.OpType.SET)))).all().get();
        while (true) {
            ConfigEntry seen = admin.describeConfigs(List.of(barrier)).all().get().get(barrier).get("interval.ms");
            if (seen != null && value.equals(seen.value())) {
                return;
            }
            Thread.sleep(10);
        }
    }

    /** Makes a topic, and waits until it can be written to: it is known a moment before. */
    Requests.Topic created(Admin admin, WireConnection wire, NewTopic topic) throws Exception {
        Requests.Topic made = new Requests.Topic(topic.name(), admin.createTopics(List.of(topic)).topicId(topic.name()).get());
        settle(admin);
        for (int partition = 0; partition < topic.numPartitions(); partition++) {
            while (wire.ask(Requests.offsets(made, Requests.at(partition, -1)), 9).at("/topics/0/partitions/0/errorCode").asInt() != 0) {
                Thread.sleep(10);
            }
        }
        return made;
    }

    @SuppressWarnings("unchecked")
    private static <T> Class<T> type(Class<?> raw) {
        return (Class<T>) raw;
    }
}
