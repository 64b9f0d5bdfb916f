package flymq.compat;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Consume, transform, produce: see Transformation on the C# side. */
final class TransactionOperations {
    TransactionOperations(Map<String, Helper.Operation> operations) {
        operations.put("transform", TransactionOperations::transform);
    }

    private static JsonNode transform(JsonNode request) {
        String bootstrap = request.get("bootstrap").asText(), group = request.get("group").asText();
        Map<String, Object> reading = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "group.id", group, "isolation.level", "read_committed", "enable.auto.commit", false,
            "auto.offset.reset", "earliest", "max.poll.records", request.get("size").asInt()));
        Map<String, Object> writing = Map.of("bootstrap.servers", bootstrap, "transactional.id", group);
        int aborted = 0;
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
             var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of(request.get("input").asText()));
            for (int done = 0, transactions = 0; done < request.get("count").asInt(); ) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(request.get("output").asText(), record.partition(), record.key(), record.value().toUpperCase(Locale.ROOT)));
                }
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                if (++transactions % request.get("abortEvery").asInt() != 0) {
                    producer.commitTransaction();
                    done += records.count();
                    continue;
                }
                producer.flush();
                producer.abortTransaction();
                aborted += records.count();
                consumer.committed(consumer.assignment()).forEach((partition, committed) -> consumer.seek(partition, committed == null ? 0 : committed.offset()));
            }
        }
        return Helper.JSON.valueToTree(aborted);
    }
}
