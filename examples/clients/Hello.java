import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Hello {
    public static void main(String[] args) throws Exception {
        String servers = args.length > 0 ? args[0] : "localhost:9092";

        Map<String, Object> writing = Map.of("bootstrap.servers", servers);
        try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            var written = producer.send(new ProducerRecord<>("hello-java", "world", "hello from java")).get();
            System.out.println("written at offset " + written.offset());
        }

        Map<String, Object> reading =
                Map.of("bootstrap.servers", servers, "group.id", "java-readers", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("hello-java"));
            for (var read : consumer.poll(Duration.ofMinutes(1))) {
                System.out.println(read.key() + ": " + read.value());
            }
        }
    }
}
