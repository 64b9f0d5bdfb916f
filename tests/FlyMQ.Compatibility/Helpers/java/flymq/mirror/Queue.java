package flymq.mirror;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A share group that finishes the first jobs of its topic at Kafka, and the others at FlyMQ. */
final class Queue {
    static final String TOPIC = "orders.jobs";
    private static final String ID = "workers", ISOLATION = "share.isolation.level";
    private static final ConfigResource KEYS = new ConfigResource(ConfigResource.Type.GROUP, ID);
    private static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    private static final int FINISHED = 10, ALL = 25;

    private Queue() {}

    static void begin(Cluster kafka) throws Exception {
        var keys = List.of(set("share.auto.offset.reset", "earliest"), set(ISOLATION, "read_committed"));
        kafka.admin().incrementalAlterConfigs(Map.of(KEYS, keys)).all().get();
        // The start that Kafka tells may be behind its last acknowledgement.
        for (int from = 0; from < FINISHED; from += FINISHED / 2) {
            produce(kafka, from, from + FINISHED / 2);
            work(kafka, from, from + FINISHED / 2);
        }
        if (startAt(kafka) <= 0) throw new AssertionError("Kafka tells the start " + startAt(kafka));
        produce(kafka, FINISHED, ALL);
    }

    static void goOn(Cluster kafka, Cluster flymq) throws Exception {
        String isolation = flymq.admin().describeConfigs(List.of(KEYS)).all().get().get(KEYS).get(ISOLATION).value();
        if (!isolation.equals("read_committed")) throw new AssertionError("the share group has " + isolation);
        work(flymq, startAt(kafka), ALL);
    }

    private static int startAt(Cluster cluster) throws Exception {
        var starts = cluster.admin().listShareGroupOffsets(Map.of(ID, new ListShareGroupOffsetsSpec())).all().get().get(ID);
        return (int) starts.get(PARTITION).startOffset();
    }

    private static AlterConfigOp set(String key, String value) {
        return new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    }

    private static void produce(Cluster cluster, int from, int until) throws Exception {
        try (var producer = cluster.producer(Map.of())) {
            for (int job = from; job < until; job++) {
                producer.send(new ProducerRecord<>(TOPIC, 0, null, "" + job)).get();
            }
        }
    }

    /** Accepts exactly these jobs. */
    private static void work(Cluster cluster, int from, int until) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrap(), "group.id", ID, "share.acknowledgement.mode", "explicit");
        Set<Integer> done = new TreeSet<>();
        try (var worker = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            worker.subscribe(List.of(TOPIC));
            Cluster.until("the jobs from " + from + " are done", () -> {
                for (var job : worker.poll(Duration.ofMillis(200))) {
                    int number = Integer.parseInt(job.value());
                    if (number < from || number >= until) throw new AssertionError("a worker got the job " + number);
                    done.add(number);
                    worker.acknowledge(job, AcknowledgeType.ACCEPT);
                }
                worker.commitSync();
                return done.size() == until - from;
            });
        }
    }
}
