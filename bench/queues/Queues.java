import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** Workers of a share group accept every record, and wait for the answer before they poll again. Only answered records count. */
public class Queues {
    static final int PARTITIONS = 4, WORKERS = 8, BATCH = 500, WAITING = 100_000, DUE = 200;
    static final String JOBS = "jobs", DELIVER_AT = "flymq-deliver-at", CODEC = System.getenv().getOrDefault("CODEC", "none");

    final String bootstrap;
    final Process broker;
    final Admin admin;
    int groups;

    Queues(String kind, String binary, String scripts, Path folder, int port) throws IOException {
        bootstrap = "127.0.0.1:" + port;
        String data = folder.resolve(kind).toString();
        List<String> command = new ArrayList<>(List.of("taskset", "-c", "0"));
        command.addAll(kind.startsWith("kafka")
            ? List.of(scripts + "/broker.sh", data, "" + port)
            : List.of(binary, "--data_dir=" + data, "--listeners=clients=" + bootstrap, "--metadata.listen=127.0.0.1:" + (port + 1),
                "--health.listen=127.0.0.1:0", "--observability.metrics.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0", "--schemas.listen=127.0.0.1:0"));
        command.addAll(switch (kind) {
            case "flymq", "kafka" -> List.of();
            case "flymq-interval" -> List.of("--storage.sync=interval");
            case "kafka-flush" -> List.of("log.flush.interval.messages=1");
            default -> throw new IllegalArgumentException("no broker is called " + kind);
        });
        broker = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(Path.of(data + ".log").toFile()).start();
        Runtime.getRuntime().addShutdownHook(new Thread(broker::destroyForcibly));
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "default.api.timeout.ms", 300_000));
    }

    public static void main(String[] args) throws Exception {
        int seconds = Integer.parseInt(args[3]), rounds = Integer.parseInt(args[4]), records = Integer.parseInt(args[6]), port = 15100;
        System.out.println("| broker | in batches: records/s | broker's CPU, µs/record | one at a time: records/s | broker's CPU, µs/record "
            + "| a worker's join to first record, ms | a consumer's join to partitions, ms | latest delayed record, ms |\n|---|---|---|---|---|---|---|---|");
        for (String kind : args[5].split(",")) {
            do port += 2; while (!isFree(port) || !isFree(port + 1));
            Queues queues = new Queues(kind, args[0], args[1], Path.of(args[2]), port);
            try {
                queues.fill(JOBS, PARTITIONS, records, () -> 0);
                System.out.printf(Locale.ROOT, "| %s | %s | %s | %,d | %,d | %s |%n", kind, queues.rates(BATCH, seconds, rounds, records),
                    queues.rates(1, seconds, rounds, records), queues.joinMs(), queues.rebalanceMs(), kind.startsWith("kafka") ? "no delays" : queues.latenessMs());
            } finally {
                queues.admin.close(Duration.ZERO);
                queues.broker.destroyForcibly().waitFor();
            }
        }
    }

    static boolean isFree(int port) {
        try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return socket.isBound();
        } catch (IOException taken) {
            return false;
        }
    }

    /** @param partitions 0 for a topic that exists. @param deliverAt gives each record's time, or 0 for none. */
    void fill(String topic, int partitions, int records, LongSupplier deliverAt) throws Exception {
        if (partitions > 0) admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "linger.ms", 20, "compression.type", CODEC, "max.in.flight.requests.per.connection", 1);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            Future<RecordMetadata> last = null;
            Random random = new Random(1);
            for (int i = 0; i < records; i++) {
                var record = new ProducerRecord<byte[], byte[]>(topic, null, Arrays.copyOf(
                    ("{\"job\":" + i + ",\"customer\":" + random.nextInt() + ",\"task\":\"send the invoice\",\"key\":\"" + Long.toHexString(random.nextLong()) + "\"}").getBytes(StandardCharsets.UTF_8), 100));
                long at = deliverAt.getAsLong();
                if (at > 0) record.headers().add(DELIVER_AT, Long.toString(at).getBytes(StandardCharsets.UTF_8));
                last = producer.send(record);
            }
            last.get();
        }
    }

    /** The medians of the rounds. Those before them let both JVMs compile their code. */
    String rates(int batch, int seconds, int rounds, int records) throws Exception {
        List<double[]> results = new ArrayList<>();
        for (int round = -rounds; round < rounds; round++) {
            double[] result = measure(batch, seconds, records);
            if (round >= 0) results.add(result);
        }
        double[] rates = results.stream().mapToDouble(r -> r[0]).sorted().toArray(), costs = results.stream().mapToDouble(r -> r[1]).sorted().toArray();
        return String.format(Locale.ROOT, "%,.0f | %.2f", rates[rounds / 2], costs[rounds / 2]);
    }

    /** Returns records per second, and microseconds of the broker for each. The clock starts when all workers have had records. */
    double[] measure(int batch, int seconds, int records) throws Exception {
        String group = newGroup(Map.of());
        AtomicLong accepted = new AtomicLong();
        long[] began = new long[3];
        CyclicBarrier ready = new CyclicBarrier(WORKERS, () -> {
            began[0] = System.nanoTime();
            began[1] = cpuNanos();
            began[2] = accepted.get();
        });
        long[] ended = new long[3];
        CyclicBarrier done = new CyclicBarrier(WORKERS, () -> {
            ended[0] = System.nanoTime();
            ended[1] = cpuNanos();
            ended[2] = accepted.get();
        });
        Callable<Void> work = () -> {
            try (var worker = open(group, JOBS, batch)) {
                for (long limit = System.nanoTime() + 120_000_000_000L; accept(worker, accepted) == 0; ) {
                    if (System.nanoTime() > limit) throw new TimeoutException("a worker gets no records");
                }
                ready.await(5, TimeUnit.MINUTES);
                // The last records are left alone, because workers would wait for them in vain.
                while (System.nanoTime() - began[0] < seconds * 1_000_000_000L && accepted.get() < records * 0.9) accept(worker, accepted);
                done.await(5, TimeUnit.MINUTES);
            }
            return null;
        };
        ExecutorService threads = Executors.newFixedThreadPool(WORKERS);
        try {
            for (Future<Void> result : threads.invokeAll(Collections.nCopies(WORKERS, work))) result.get();
        } finally {
            threads.shutdownNow();
        }
        double count = ended[2] - began[2];
        return new double[] {count * 1e9 / (ended[0] - began[0]), (ended[1] - began[1]) / 1e3 / count};
    }

    static int accept(KafkaShareConsumer<byte[], byte[]> worker, AtomicLong accepted) {
        ConsumerRecords<byte[], byte[]> jobs = worker.poll(Duration.ofMillis(100));
        worker.commitSync().forEach((partition, error) -> accepted.addAndGet(error.isPresent() ? 0 : jobs.records(partition.topicPartition()).size()));
        return jobs.count();
    }

    long joinMs() throws Exception {
        String group = newGroup(Map.of());
        long began = System.nanoTime();
        try (var worker = open(group, JOBS, 1)) {
            while (worker.poll(Duration.ofMillis(10)).isEmpty()) {
                if (System.nanoTime() - began > 120_000_000_000L) throw new TimeoutException("a worker gets no records");
            }
            return (System.nanoTime() - began) / 1_000_000;
        }
    }

    /** The slowest of three members that join a running KIP-848 group, whose members have to give partitions up. */
    long rebalanceMs() throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", "consumers", "group.protocol", "consumer");
        List<KafkaConsumer<byte[], byte[]>> members = new ArrayList<>();
        long slowest = 0;
        try {
            while (members.size() < PARTITIONS) {
                var member = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                members.add(member);
                long began = System.nanoTime();
                member.subscribe(List.of(JOBS));
                while (member.assignment().isEmpty()) {
                    if (System.nanoTime() - began > 120_000_000_000L) throw new TimeoutException("a member gets no partitions");
                    members.forEach(each -> each.poll(Duration.ofMillis(5)));
                }
                if (members.size() > 1) slowest = Math.max(slowest, (System.nanoTime() - began) / 1_000_000);
                // Longer than the least time between two assignments.
                for (long until = System.nanoTime() + 1_300_000_000L; System.nanoTime() < until; ) members.forEach(each -> each.poll(Duration.ofMillis(5)));
            }
        } finally {
            members.forEach(KafkaConsumer::close);
        }
        return slowest;
    }

    /** Some records become due, 10 ms apart, behind many that wait for an hour. */
    String latenessMs() throws Exception {
        String group = newGroup(Map.of("share.delay.max.ms", "7200000", "share.partition.max.waiting.records", "" + 2 * WAITING));
        AtomicLong far = new AtomicLong(System.currentTimeMillis() + 3_600_000);
        fill("delayed", 1, WAITING, far::incrementAndGet);
        AtomicLong soon = new AtomicLong(System.currentTimeMillis() + 3000);
        fill("delayed", 0, DUE, () -> soon.addAndGet(10));
        long latest = 0;
        try (var worker = open(group, "delayed", BATCH)) {
            for (int got = 0; got < DUE; ) {
                if (System.currentTimeMillis() > soon.get() + 60_000) throw new TimeoutException("a delayed record does not come");
                for (ConsumerRecord<byte[], byte[]> job : worker.poll(Duration.ofMillis(100))) {
                    long late = System.currentTimeMillis() - Long.parseLong(new String(job.headers().lastHeader(DELIVER_AT).value(), StandardCharsets.UTF_8));
                    if (late < 0) throw new IllegalStateException("a record has come " + -late + " ms early");
                    latest = Math.max(latest, late);
                    got++;
                }
            }
        }
        return Long.toString(latest);
    }

    String newGroup(Map<String, String> settings) throws Exception {
        ConfigResource group = new ConfigResource(ConfigResource.Type.GROUP, "workers-" + ++groups);
        Map<String, String> all = new HashMap<>(settings);
        all.put("share.auto.offset.reset", "earliest");
        admin.incrementalAlterConfigs(Map.of(group, all.entrySet().stream()
            .map(setting -> new AlterConfigOp(new ConfigEntry(setting.getKey(), setting.getValue()), AlterConfigOp.OpType.SET)).toList())).all().get();
        while (!admin.describeConfigs(List.of(group)).all().get().get(group).get("share.auto.offset.reset").value().equals("earliest")) Thread.sleep(10);
        return group.name();
    }

    KafkaShareConsumer<byte[], byte[]> open(String group, String topic, int batch) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "max.poll.records", batch,
            "share.acquire.mode", batch == 1 ? "record_limit" : "batch_optimized");
        var worker = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        worker.subscribe(List.of(topic));
        return worker;
    }

    long cpuNanos() {
        return broker.info().totalCpuDuration().orElseThrow().toNanos();
    }
}
