package flymq.mirror;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.RebalanceInProgressException;

/** The one member of a group, which commits all that it has read. */
final class Group {
    static final String ID = "billing";
    static final List<String> TOPICS = List.of(Load.PLAIN, Load.TRANSACTIONAL);

    final Set<String> values = ConcurrentHashMap.newKeySet();

    private final FutureTask<Void> reading;
    private volatile boolean stops;

    Group(Cluster cluster) {
        reading = new FutureTask<>(() -> read(cluster), null);
        new Thread(reading).start();
    }

    static KafkaConsumer<String, String> join(Cluster cluster, String reset) {
        var consumer = cluster.consumer(Map.of("group.id", ID, "isolation.level", "read_committed", "auto.offset.reset", reset));
        consumer.subscribe(TOPICS);
        return consumer;
    }

    void stop() throws Exception {
        stops = true;
        reading.get();
    }

    private void read(Cluster cluster) {
        try (var consumer = join(cluster, "earliest")) {
            for (boolean isCommitted = false; !stops || !isCommitted; ) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
                try {
                    consumer.commitSync();
                    isCommitted = true;
                } catch (CommitFailedException | RebalanceInProgressException joinsAgain) {
                    isCommitted = false;
                }
            }
        }
    }
}
