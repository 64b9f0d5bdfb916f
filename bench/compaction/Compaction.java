import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** Fills one partition, switches it to compaction, and times the cleaner. Then it checks every record that is left. */
public class Compaction {
    static final String TOPIC = "compaction";
    static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    static final int VALUE_BYTES = 200, RECORD_BYTES = VALUE_BYTES + 19;

    final String kind;
    final Path folder;
    final int port, records;
    final int[] lastOffsets;
    Process broker;

    Compaction(String kind, Path folder, long bytes, int keys) {
        this.kind = kind;
        this.folder = folder;
        records = (int) (bytes / RECORD_BYTES);
        lastOffsets = new int[Math.min(keys, records)];
        int free = 15000;
        while (!isFree(free) || !isFree(free + 1)) free += 2;
        port = free;
    }

    public static void main(String[] args) throws Exception {
        System.out.println("| broker | before | after | time | rate | CPU time |\n|---|---|---|---|---|---|");
        for (String kind : args[5].split(",")) {
            Path folder = Files.createTempDirectory(Path.of(args[2]), kind);
            Compaction run = new Compaction(kind, folder, Long.parseLong(args[3]) << 20, Integer.parseInt(args[4]));
            Runtime.getRuntime().addShutdownHook(new Thread(run::end));
            try {
                run.start(args[0], args[1]);
                run.measure();
            } finally {
                run.end();
            }
            new ProcessBuilder("rm", "-rf", folder.toString()).start().waitFor();
        }
    }

    void start(String binary, String scripts) throws IOException {
        String data = folder.resolve("data").toString();
        ProcessBuilder command = kind.equals("kafka")
            ? new ProcessBuilder(scripts + "/broker.sh", data, "" + port, "log.cleaner.backoff.ms=100")
            : new ProcessBuilder(binary, "--data_dir=" + data, "--listeners=clients=127.0.0.1:" + port,
                "--observability.metrics.listen=127.0.0.1:" + (port + 1), "--health.listen=127.0.0.1:0",
                "--admin.listen=127.0.0.1:0", "--storage.cleaner_backoff_ms=100");
        broker = command.redirectErrorStream(true).redirectOutput(folder.resolve("broker.log").toFile()).start();
    }

    void measure() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", address()))) {
            var configs = Map.of("segment.bytes", "" + (256 << 20), "min.cleanable.dirty.ratio", "0");
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1).configs(configs))).all().get();
            fill(admin);
            Thread.sleep(3000);
            new ProcessBuilder("sync", "-f", folder.toString()).start().waitFor();
            double before = mebibytes(admin);
            Duration cpuBefore = cpuTime();
            long began = System.nanoTime();
            set(admin, "cleanup.policy", "compact");
            while (!isClean()) {
                if (!broker.isAlive() || System.nanoTime() - began > 1200e9) {
                    throw new IllegalStateException(kind + " does not clean:\n" + Files.readString(folder.resolve("broker.log")));
                }
                Thread.sleep(50);
            }
            double seconds = (System.nanoTime() - began) / 1e9, cpu = cpuTime().minus(cpuBefore).toMillis() / 1e3;
            check();
            System.out.printf(Locale.ROOT, "| %s | %.0f MiB | %.0f MiB | %.1f s | %.0f MiB/s | %.1f s |%n",
                kind, before, mebibytes(admin), seconds, before / seconds, cpu);
        }
    }

    /** Writes each key once and then random keys. A last record closes the segment before it. */
    void fill(Admin admin) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", address(), "batch.size", 65536, "linger.ms", 20);
        var failure = new AtomicReference<Exception>();
        var random = new Random(1);
        byte[] value = new byte[VALUE_BYTES];
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer())) {
            for (int offset = 0; offset < records; offset++) {
                int key = offset < lastOffsets.length ? offset : random.nextInt(lastOffsets.length);
                lastOffsets[key] = offset;
                ByteBuffer.wrap(value).putInt(offset);
                producer.send(new ProducerRecord<>(TOPIC, "" + (1_000_000_000 + key), value),
                    (written, error) -> failure.compareAndSet(null, error));
            }
            producer.flush();
            set(admin, "segment.ms", "1");
            Thread.sleep(2000);
            producer.send(new ProducerRecord<>(TOPIC, "end", value)).get();
        }
        if (failure.get() != null) throw failure.get();
    }

    boolean isClean() throws IOException {
        if (kind.equals("kafka")) {
            Path checkpoint = folder.resolve("data/logs/cleaner-offset-checkpoint");
            return Files.exists(checkpoint) && Files.readAllLines(checkpoint).contains(TOPIC + " 0 " + records);
        }
        try (var page = URI.create("http://127.0.0.1:" + (port + 1) + "/metrics").toURL().openStream()) {
            List<String> lines = new String(page.readAllBytes()).lines().toList();
            String label = "{topic=\"" + TOPIC + "\"} 0";
            return lines.contains("flymq_cleaner_dirty_ratio" + label) && !lines.contains("flymq_cleaner_passes_total" + label);
        }
    }

    void check() {
        int found = 0;
        Map<String, Object> settings = Map.of("bootstrap.servers", address());
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seek(PARTITION, 0);
            while (consumer.position(PARTITION) <= records) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.key().equals("end")) continue;
                    int last = lastOffsets[Integer.parseInt(record.key()) - 1_000_000_000];
                    if (record.offset() != last || ByteBuffer.wrap(record.value()).getInt() != last) {
                        throw new IllegalStateException(kind + " has a wrong record at offset " + record.offset());
                    }
                    found++;
                }
            }
        }
        if (found != lastOffsets.length) throw new IllegalStateException(kind + " has " + found + " keys left");
    }

    void set(Admin admin, String key, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, TOPIC), List.of(change))).all().get();
    }

    double mebibytes(Admin admin) throws Exception {
        int node = admin.describeCluster().nodes().get().iterator().next().id();
        var folders = admin.describeLogDirs(List.of(node)).allDescriptions().get().get(node);
        return folders.values().iterator().next().replicaInfos().get(PARTITION).size() / 1048576.0;
    }

    Duration cpuTime() {
        return broker.info().totalCpuDuration().orElseThrow();
    }

    String address() {
        return "127.0.0.1:" + port;
    }

    void end() {
        if (broker != null) broker.destroyForcibly().onExit().join();
    }

    static boolean isFree(int port) {
        try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return true;
        } catch (IOException taken) {
            return false;
        }
    }
}
