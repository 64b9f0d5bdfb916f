package flymq.mirror;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The clients of one side of a move. */
record Cluster(String bootstrap, Admin admin) {
    static final int PARTITIONS = 3;
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    /** All that a consumer sees of a record, but for the leader's epoch. */
    record Entry(long offset, String key, String value, String rest) {
        static Entry of(ConsumerRecord<String, String> record) {
            StringBuilder rest = new StringBuilder(record.timestampType() + "=" + record.timestamp());
            record.headers().forEach(h -> rest.append(" " + h.key() + "=" + new String(h.value(), StandardCharsets.UTF_8)));
            return new Entry(record.offset(), record.key(), record.value(), rest.toString());
        }
    }

    Cluster(String bootstrap) {
        this(bootstrap, Admin.create(Map.of("bootstrap.servers", bootstrap, "request.timeout.ms", 10_000)));
    }

    static List<TopicPartition> partitionsOf(List<String> topics) {
        return topics.stream().flatMap(t -> IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition(t, p))).toList();
    }

    static void until(String what, Callable<Boolean> holds) throws Exception {
        Throwable last = null;
        for (long end = System.nanoTime() + PATIENCE.toNanos(); System.nanoTime() < end; Thread.sleep(100)) {
            try {
                if (holds.call()) return;
            } catch (ExecutionException error) {
                if (!(error.getCause() instanceof RetriableException)) throw error;
                last = error.getCause();
            }
        }
        throw new AssertionError("not within the limit: " + what + (last == null ? "" : "; " + last));
    }

    KafkaProducer<String, String> producer(Map<String, Object> own) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "max.block.ms", 120_000,
            "request.timeout.ms", 10_000, "transaction.timeout.ms", 600_000, "buffer.memory", 4 << 20));
        config.putAll(own);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    KafkaConsumer<String, String> consumer(Map<String, Object> own) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", false,
            "fetch.max.wait.ms", 100, "default.api.timeout.ms", 120_000, "allow.auto.create.topics", false));
        config.putAll(own);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    Map<TopicPartition, Long> offsets(List<String> topics, OffsetSpec spec) throws Exception {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        until("the offsets are known", () -> {
            admin.listOffsets(partitionsOf(topics).stream().collect(Collectors.toMap(p -> p, p -> spec))).all().get()
                .forEach((partition, info) -> offsets.put(partition, info.offset()));
            return true;
        });
        return offsets;
    }

    Map<TopicPartition, Long> committed(String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().entrySet().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue().offset()));
    }

    /** Reads topics from their starts up to some offsets. */
    Map<TopicPartition, List<Entry>> read(List<String> topics, String isolation, Map<TopicPartition, Long> ends) throws Exception {
        try (var consumer = consumer(Map.of("isolation.level", isolation, "auto.offset.reset", "earliest"))) {
            consumer.assign(partitionsOf(topics));
            return drain(consumer, partitionsOf(topics), ends);
        }
    }

    static Map<TopicPartition, List<Entry>> drain(
            KafkaConsumer<String, String> consumer, List<TopicPartition> partitions, Map<TopicPartition, Long> ends) {
        Map<TopicPartition, List<Entry>> read = new TreeMap<>((a, b) -> a.toString().compareTo(b.toString()));
        partitions.forEach(partition -> read.put(partition, new ArrayList<>()));
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (!consumer.assignment().containsAll(partitions) || partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) {
            if (System.nanoTime() > end) throw new AssertionError("a consumer does not reach " + ends);
            for (var record : consumer.poll(Duration.ofMillis(100))) {
                var partition = new TopicPartition(record.topic(), record.partition());
                if (record.offset() < ends.get(partition)) read.get(partition).add(Entry.of(record));
            }
        }
        return read;
    }
}
