import java.io.IOException;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** Copies topics, records and the positions of groups from a cluster whose clients are stopped. It only reads the source. */
public record CopyCluster(Admin source, Admin target, Consumer<byte[], byte[]> reader, Producer<byte[], byte[]> writer) {
    /** A cluster's defaults for these decide which records stay, so each topic takes them along. */
    private static final Set<String> INHERITED = Set.of("cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes");

    public static void main(String[] args) throws Exception {
        require(args.length == 2 || args.length == 3, "Arguments: FROM TO [TOPIC_REGEX]. A cluster is host:port, or a client's .properties file.");
        Properties from = settings(args[0]), to = settings(args[1]);
        from.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", "false", "auto.offset.reset", "none"));
        to.putAll(Map.of("acks", "all", "enable.idempotence", "true"));
        to.putIfAbsent("max.request.size", 32 << 20);
        try (var source = Admin.create(from);
                var target = Admin.create(to);
                var reader = new KafkaConsumer<>(from, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                var writer = new KafkaProducer<>(to, new ByteArraySerializer(), new ByteArraySerializer())) {
            new CopyCluster(source, target, reader, writer).copyTopics(args.length == 3 ? args[2] : ".*");
        }
    }

    private void copyTopics(String pattern) throws Exception {
        var topics = source.listTopics().names().get().stream().filter(name -> name.matches(pattern)).sorted().toList();
        require(!topics.isEmpty(), "No topic matches " + pattern);
        var taken = target.listTopics().names().get().stream().filter(topics::contains).toList();
        require(taken.isEmpty(), "The target already has " + taken + ". Delete them there, or leave them out.");

        var positions = new HashMap<TopicPartition, Map<String, OffsetAndMetadata>>();
        for (var group : source.listGroups(ListGroupsOptions.forConsumerGroups()).all().get()) {
            source.listConsumerGroupOffsets(group.groupId()).partitionsToOffsetAndMetadata().get().forEach((partition, offset) -> {
                if (offset != null) {
                    positions.computeIfAbsent(partition, any -> new HashMap<>()).put(group.groupId(), offset);
                }
            });
        }

        var copiedEnds = new HashMap<TopicPartition, Long>();
        for (String topic : topics) {
            int partitions = reader.partitionsFor(topic).size();
            create(topic, partitions);
            for (int index = 0; index < partitions; index++) {
                var partition = new TopicPartition(topic, index);
                copiedEnds.put(partition, copyPartition(partition, positions.getOrDefault(partition, Map.of())));
            }
        }

        var latest = new HashMap<TopicPartition, OffsetSpec>();
        copiedEnds.keySet().forEach(partition -> latest.put(partition, OffsetSpec.latest()));
        source.listOffsets(latest).all().get().forEach((partition, end) -> require(
                end.offset() == copiedEnds.get(partition),
                "The copy is incomplete: " + partition + " has a running producer or an open transaction."));
    }

    private void create(String topic, int partitions) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        var configs = new HashMap<String, String>();
        for (var entry : source.describeConfigs(List.of(resource)).all().get().get(resource).entries()) {
            boolean isInherited = INHERITED.contains(entry.name()) && !entry.isDefault();
            if (isInherited || entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) {
                configs.put(entry.name(), entry.value());
            }
        }
        target.createTopics(List.of(new NewTopic(topic, Optional.of(partitions), Optional.empty()).configs(configs))).all().get();
    }

    /** Returns the source's offset at which the copy ends. */
    private long copyPartition(TopicPartition partition, Map<String, OffsetAndMetadata> groups) throws Exception {
        reader.assign(List.of(partition));
        reader.seekToBeginning(List.of(partition));
        long end = reader.endOffsets(List.of(partition)).get(partition), copied = 0;
        // The copy has no gaps, so a group's new offset is the number of records that it has read.
        var read = new HashMap<String, Long>();
        while (reader.position(partition) < end) {
            var sent = new ArrayList<Future<RecordMetadata>>();
            for (var record : reader.poll(Duration.ofSeconds(1))) {
                Long time = record.timestamp() < 0 ? null : record.timestamp();
                sent.add(writer.send(new ProducerRecord<>(record.topic(), record.partition(), time, record.key(), record.value(), record.headers())));
                groups.forEach((group, position) -> read.merge(group, record.offset() < position.offset() ? 1L : 0L, Long::sum));
            }
            writer.flush();
            for (var answer : sent) {
                require(answer.get().offset() == copied++, "Another producer writes to the target.");
            }
        }

        for (String group : groups.keySet()) {
            var position = new OffsetAndMetadata(read.getOrDefault(group, 0L), groups.get(group).metadata());
            target.alterConsumerGroupOffsets(group, Map.of(partition, position)).all().get();
        }
        System.out.println(partition + ": " + copied + " records, " + groups.size() + " groups");
        return end;
    }

    private static Properties settings(String cluster) throws IOException {
        var settings = new Properties();
        if (cluster.endsWith(".properties")) {
            try (var file = Files.newInputStream(Path.of(cluster))) {
                settings.load(file);
            }
        } else {
            settings.put("bootstrap.servers", cluster);
        }
        return settings;
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            System.err.println(problem);
            System.exit(1);
        }
    }
}
