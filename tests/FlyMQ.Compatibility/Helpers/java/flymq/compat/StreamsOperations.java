package flymq.compat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/** Kafka Streams with exactly_once_v2. It counts the words of a topic, and writes every new count to another. */
final class StreamsOperations {
    private static final String STORE = "counts";
    private final AtomicLong restored = new AtomicLong();
    private volatile Throwable failure;
    private KafkaStreams streams;

    StreamsOperations(Map<String, Helper.Operation> operations) {
        operations.put("countWords", this::start);
        operations.put("restoredRecords", request -> Helper.JSON.valueToTree(restored()));
        operations.put("storedCounts", request -> stored());
    }

    private JsonNode start(JsonNode request) {
        Properties configs = new Properties();
        configs.putAll(Map.of(
            "bootstrap.servers", request.get("bootstrap").asText(), "application.id", request.get("application").asText(), "state.dir", request.get("stateDir").asText(),
            "processing.guarantee", "exactly_once_v2", "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            // Without a cache, each word gives a record.
            "statestore.cache.max.bytes", 0,
            "session.timeout.ms", 15_000, "transaction.timeout.ms", 30_000));
        // Only segments that are closed can be cleaned.
        Map<String, String> changelog = Map.of("segment.ms", "1000", "min.cleanable.dirty.ratio", "0.01");
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(request.get("input").asText())
            .flatMapValues(line -> List.of(line.split(" ")))
            .groupBy((key, word) -> word)
            .count(Materialized.<String, Long, KeyValueStore<Bytes, byte[]>>as(STORE).withLoggingEnabled(changelog))
            .toStream()
            .mapValues(count -> count.toString())
            .to(request.get("output").asText());
        streams = new KafkaStreams(builder.build(), configs);
        streams.setUncaughtExceptionHandler(error -> {
            failure = error;
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.setGlobalStateRestoreListener(new StateRestoreListener() {
            @Override
            public void onRestoreStart(TopicPartition partition, String store, long from, long to) {
            }

            @Override
            public void onBatchRestored(TopicPartition partition, String store, long end, long records) {
                restored.addAndGet(records);
            }

            @Override
            public void onRestoreEnd(TopicPartition partition, String store, long records) {
            }
        });
        streams.start();
        return null;
    }

    /** The records that the application has read from its changelog. Throws if it has failed. */
    private long restored() {
        if (failure != null) {
            throw new IllegalStateException("the application has failed: " + failure + ", caused by " + failure.getCause());
        }
        return restored.get();
    }

    /** Null while the store is not there. */
    private JsonNode stored() {
        if (streams.state() != KafkaStreams.State.RUNNING) {
            return null;
        }
        ObjectNode counts = Helper.JSON.createObjectNode();
        try (var all = streams.store(StoreQueryParameters.fromNameAndType(STORE, QueryableStoreTypes.<String, Long>keyValueStore())).all()) {
            all.forEachRemaining(count -> counts.put(count.key, count.value));
        }
        return counts;
    }
}
