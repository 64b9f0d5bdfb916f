package flymq.mirror;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;

/** An idempotent and a transactional producer for each codec. No value comes twice. */
final class Load {
    static final String PLAIN = "orders.plain", COMPACTED = "orders.compacted", TRANSACTIONAL = "orders.transactional";
    static final List<String> TOPICS = List.of(PLAIN, COMPACTED, TRANSACTIONAL);
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    private static final int RECORDS_OF_STEP = 12;

    /** The values of the plain topic and of committed transactions. */
    final Set<String> acknowledged = ConcurrentHashMap.newKeySet();

    private final String side;
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> producers = new ArrayList<>();
    private final List<AtomicLong> steps = new ArrayList<>();
    private volatile boolean stops;

    private interface Step {
        void run(KafkaProducer<String, String> producer, String name, long step) throws Exception;
    }

    Load(Cluster cluster, String side) {
        this.side = side;
        for (String codec : CODECS) {
            start(cluster, "idempotent-" + codec, Map.of("compression.type", codec), this::write);
            start(cluster, "transactional-" + codec, Map.of("compression.type", codec, "transactional.id", codec), this::transact);
        }
    }

    /** Waits until each producer has made some more steps. */
    void advance(int more) throws Exception {
        List<Long> goals = steps.stream().map(done -> done.get() + more).toList();
        Cluster.until("the producers go on at " + side, () -> {
            boolean all = true;
            for (int i = 0; i < goals.size(); i++) {
                if (producers.get(i).isDone()) producers.get(i).get();
                all &= steps.get(i).get() >= goals.get(i);
            }
            return all;
        });
    }

    void stop() throws Exception {
        stops = true;
        for (Future<?> producer : producers) producer.get();
        threads.shutdown();
    }

    private void start(Cluster cluster, String name, Map<String, Object> config, Step step) {
        AtomicLong done = new AtomicLong();
        steps.add(done);
        producers.add(threads.submit(() -> {
            try (var producer = cluster.producer(config)) {
                if (config.containsKey("transactional.id")) producer.initTransactions();
                for (; !stops; done.incrementAndGet()) {
                    step.run(producer, side + "-" + name + "-" + done, done.get());
                    Thread.sleep(200);
                }
            }
            return null;
        }));
    }

    private void write(KafkaProducer<String, String> producer, String name, long step) throws Exception {
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        List<ProducerRecord<String, String>> plain = records(PLAIN, name);
        plain.forEach(record -> sent.add(producer.send(record)));
        for (int i = 0; i < RECORDS_OF_STEP; i++) {
            long n = step * RECORDS_OF_STEP + i;
            sent.add(producer.send(new ProducerRecord<>(COMPACTED, "key-" + n % 100, n % 7 == 0 ? null : name)));
        }
        for (Future<RecordMetadata> one : sent) one.get();
        plain.forEach(record -> acknowledged.add(record.value()));
    }

    private void transact(KafkaProducer<String, String> producer, String name, long step) {
        List<ProducerRecord<String, String>> records = records(TRANSACTIONAL, name);
        producer.beginTransaction();
        try {
            records.forEach(producer::send);
            producer.flush();
            if (step % 3 != 2) {
                producer.commitTransaction();
                records.forEach(record -> acknowledged.add(record.value()));
                return;
            }
        } catch (KafkaException error) {
            // If the producer cannot go on, the abort throws too.
            System.err.println(name + " aborts after " + error);
        }
        producer.abortTransaction();
    }

    static List<ProducerRecord<String, String>> records(String topic, String name) {
        List<ProducerRecord<String, String>> records = new ArrayList<>();
        for (int i = 0; i < RECORDS_OF_STEP; i++) {
            var record = new ProducerRecord<>(topic, i % Cluster.PARTITIONS, i % 2 == 0 ? null : "k" + i, name + "-" + i + " " + "x".repeat(100));
            record.headers().add("step", name.getBytes(StandardCharsets.UTF_8));
            records.add(record);
        }
        return records;
    }
}
