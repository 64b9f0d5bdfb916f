package flymq.queue;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Members of a share group that work until they are killed. They release a job whose value begins with "poison", and accept the others.
 * Each line of their diary is an event, the time in microseconds, and a job's value: "got", or "accepted" once the broker has answered.
 *
 * <p>Usage: {@code Workers HOST:PORT GROUP TOPIC MEMBERS DIARY}
 */
public final class Workers {
    private Workers() {
    }

    public static void main(String[] args) throws IOException {
        FileOutputStream diary = new FileOutputStream(args[4], true);
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            Map<String, Object> settings = Map.of(
                "bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit", "max.poll.records", 20,
                "share.acquire.mode", i % 2 == 0 ? "record_limit" : "batch_optimized");
            Thread worker = new Thread(() -> work(settings, args[2], diary));
            worker.setUncaughtExceptionHandler((thread, error) -> write(diary, "failed", List.of(error.toString().replace('\n', ' '))));
            worker.start();
        }
    }

    private static void work(Map<String, Object> settings, String topic, FileOutputStream diary) {
        KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            ConsumerRecords<String, String> jobs = consumer.poll(Duration.ofSeconds(1));
            for (ConsumerRecord<String, String> job : jobs) {
                consumer.acknowledge(job, job.value().startsWith("poison") ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
            }
            jobs.partitions().forEach(partition -> write(diary, "got", jobs.records(partition).stream().map(ConsumerRecord::value).toList()));
            for (Map.Entry<TopicIdPartition, Optional<KafkaException>> outcome : consumer.commitSync().entrySet()) {
                if (outcome.getValue().isEmpty()) {
                    write(diary, "accepted", jobs.records(outcome.getKey().topicPartition()).stream()
                        .map(ConsumerRecord::value).filter(value -> !value.startsWith("poison")).toList());
                }
            }
        }
    }

    /** One write, so that a kill leaves whole lines. */
    private static void write(FileOutputStream diary, String event, List<String> values) {
        Instant now = Instant.now();
        StringBuilder lines = new StringBuilder();
        values.forEach(value -> lines.append(event).append(' ').append(now.getEpochSecond() * 1_000_000 + now.getNano() / 1000).append(' ').append(value).append('\n'));
        try {
            diary.write(lines.toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
