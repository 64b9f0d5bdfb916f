import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.serialization.*;

/** Each producer commits one transaction after another. A transaction has a record of 100 bytes in each of two partitions. */
public class Transactions {
    static final int PARTITIONS = 4, RECORDS = 2;
    static final int[] PRODUCERS = {1, 16};

    final String kind, bootstrap;
    final int nodes;
    final List<Process> processes = new CopyOnWriteArrayList<>();
    final Map<Integer, List<Double>> rates = new TreeMap<>();
    final AtomicLong early = new AtomicLong(), unexplained = new AtomicLong();
    int runs;

    /** Each node takes two ports, the first of them for clients. */
    Transactions(String kind, int nodes, String binary, String scripts, Path folder, int port) throws Exception {
        this.kind = kind;
        this.nodes = nodes;
        bootstrap = "127.0.0.1:" + port;
        Runtime.getRuntime().addShutdownHook(new Thread(this::end));
        String secret = UUID.randomUUID().toString(), clusterId = Uuid.randomUuid().toString();
        String voters = IntStream.rangeClosed(1, nodes).mapToObj(id -> id + "@127.0.0.1:" + (port + 2 * id - 1)).collect(Collectors.joining(","));
        for (int id = 1; id <= nodes; id++) {
            String data = folder.resolve(kind + "-" + id).toString();
            int own = port + 2 * id - 2;
            List<String> command = new ArrayList<>(List.of("taskset", "-c", "0"));
            command.addAll(kind.startsWith("kafka")
                ? List.of(scripts + "/broker.sh", data, "" + own)
                : List.of(binary, "--data_dir=" + data, "--listeners=clients=127.0.0.1:" + own, "--metadata.listen=127.0.0.1:" + (own + 1),
                    "--health.listen=127.0.0.1:0", "--observability.metrics.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0"));
            if (nodes > 1) {
                command.addAll(kind.startsWith("kafka")
                    ? List.of("node.id=" + id, "controller.quorum.voters=" + voters, "min.insync.replicas=2", "offsets.topic.replication.factor=3",
                        "transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2")
                    : List.of("--node.id=" + id, "--cluster.nodes=" + voters.replace('@', '='), "--cluster.secret=" + secret));
            }
            command.addAll(switch (kind) {
                case "flymq", "kafka" -> List.of();
                case "flymq-interval" -> List.of("--storage.sync=interval");
                case "kafka-flush" -> List.of("log.flush.interval.messages=1");
                default -> throw new IllegalArgumentException("no broker is called " + kind);
            });
            var builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(Path.of(data + ".log").toFile());
            builder.environment().put("KAFKA_CLUSTER_ID", clusterId);
            processes.add(builder.start());
        }
    }

    public static void main(String[] args) throws Exception {
        int seconds = Integer.parseInt(args[3]), rounds = Integer.parseInt(args[4]), nodes = Integer.parseInt(args[6]), port = 15000;
        long count = Long.parseLong(args[7]);
        System.out.println(count > 0
            ? "| 16 producers | transactions | per second | EndTxn before any batch | other InvalidTxnStateException |\n|---|---|---|---|---|"
            : "| transactions per second | 1 producer | 16 producers |\n|---|---|---|");
        for (String kind : args[5].split(",")) {
            do port += 2 * nodes; while (!IntStream.range(port, port + 2 * nodes).allMatch(Transactions::isFree));
            Transactions broker = new Transactions(kind, nodes, args[0], args[1], Path.of(args[2]), port);
            try {
                System.out.printf("| %s | %s |%n", kind, count > 0 ? broker.count(count) : broker.rates(seconds, rounds));
            } finally {
                broker.end();
            }
        }
    }

    String rates(int seconds, int rounds) throws Exception {
        // Both JVMs compile their code meanwhile.
        measure(16, 6 * seconds, Long.MAX_VALUE);
        for (int round = 0; round < rounds; round++) {
            for (int producers : PRODUCERS) {
                rates.computeIfAbsent(producers, none -> new ArrayList<>()).add(measure(producers, seconds, Long.MAX_VALUE));
            }
        }
        return String.join(" | ", rates.values().stream().map(Transactions::summary).toList());
    }

    String count(long count) throws Exception {
        double rate = measure(16, Integer.MAX_VALUE, count);
        return String.format(Locale.ROOT, "%,d | %,.0f | %d | %d", count, rate, early.get(), unexplained.get());
    }

    /** Ends after the seconds, or when the producers have tried so many transactions together. */
    double measure(int producers, int seconds, long count) throws Exception {
        String topic = "run-" + ++runs;
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "default.api.timeout.ms", 300_000))) {
            for (int tries = 0; admin.describeCluster().nodes().get().size() < nodes; tries++) {
                if (tries == 3000) throw new IllegalStateException("not all nodes of " + kind + " have started");
                Thread.sleep(100);
            }
            admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) nodes))).all().get();
        }
        CyclicBarrier ready = new CyclicBarrier(producers);
        AtomicLong left = new AtomicLong(count);
        List<Callable<long[]>> work = new ArrayList<>();
        for (int i = 0; i < producers; i++) {
            int number = i;
            work.add(() -> produce(topic, number, ready, seconds, left));
        }
        ExecutorService threads = Executors.newFixedThreadPool(producers);
        long committed = 0;
        double rate = 0;
        try {
            for (Future<long[]> result : threads.invokeAll(work)) {
                committed += result.get()[0] + 1;
                rate += result.get()[0] * 1e9 / result.get()[1];
            }
        } finally {
            threads.shutdownNow();
        }
        check(topic, committed * RECORDS);
        return rate;
    }

    /** Returns the number of commits and their nanoseconds. The first one opens the connections, and does not count. */
    long[] produce(String topic, int number, CyclicBarrier ready, int seconds, AtomicLong left) throws Exception {
        Producer<byte[], byte[]> producer = open(number);
        try {
            while (!commit(producer, topic, number)) {
                producer.close();
                producer = open(number);
            }
            ready.await(5, TimeUnit.MINUTES);
            long began = System.nanoTime(), count = 0;
            while (System.nanoTime() - began < seconds * 1_000_000_000L && left.getAndDecrement() > 0) {
                if (commit(producer, topic, number)) {
                    count++;
                } else {
                    producer.close();
                    producer = open(number);
                }
            }
            return new long[] {count, System.nanoTime() - began};
        } finally {
            producer.close();
        }
    }

    Producer<byte[], byte[]> open(int number) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", "producer-" + number, "linger.ms", 0);
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }

    /** Returns false after an InvalidTxnStateException, which ends a producer. docs/clients.md has the client's race. */
    boolean commit(Producer<byte[], byte[]> producer, String topic, int number) {
        AtomicLong acknowledged = new AtomicLong();
        producer.beginTransaction();
        for (int i = 0; i < RECORDS; i++) {
            producer.send(new ProducerRecord<>(topic, (number + i) % PARTITIONS, null, new byte[100]),
                (stored, error) -> acknowledged.addAndGet(error == null ? 1 : 0));
        }
        try {
            producer.commitTransaction();
            return true;
        } catch (InvalidTxnStateException e) {
            (acknowledged.get() == 0 ? early : unexplained).incrementAndGet();
            System.err.printf("%s refused a commit of producer-%d with %d acknowledged records: %s%n", kind, number, acknowledged.get(), e);
            return false;
        }
    }

    /** A read_committed reader must find as many records as were committed. */
    void check(String topic, long committed) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            long read = 0;
            for (long end = System.nanoTime() + 60_000_000_000L; read < committed && System.nanoTime() < end; ) {
                int polled = consumer.poll(Duration.ofMillis(100)).count();
                read += polled;
                if (polled > 0) end = System.nanoTime() + 60_000_000_000L;
            }
            if (read != committed) throw new IllegalStateException(kind + " has " + read + " of " + committed + " records");
        }
    }

    void end() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }

    static String summary(List<Double> rates) {
        Collections.sort(rates);
        return String.format(Locale.ROOT, "%,.0f (%,.0f to %,.0f)", rates.get(rates.size() / 2), rates.get(0), rates.get(rates.size() - 1));
    }

    static boolean isFree(int port) {
        try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return true;
        } catch (java.io.IOException inUse) {
            return false;
        }
    }
}
