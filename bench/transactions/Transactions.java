import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** Each producer commits one transaction after another. A transaction has a record of 100 bytes in each of two partitions. */
public class Transactions {
    static final int PARTITIONS = 4, RECORDS = 2;
    static final int[] PRODUCERS = {1, 16};

    final String kind, bootstrap;
    final Process process;
    final Map<Integer, List<Double>> rates = new TreeMap<>();
    int runs;

    Transactions(String kind, String binary, String peer, Path folder, int port) throws Exception {
        this.kind = kind;
        bootstrap = "127.0.0.1:" + port;
        String data = folder.resolve(kind).toString();
        List<String> command = new ArrayList<>(List.of("taskset", "-c", "0"));
        command.addAll(kind.startsWith("kafka")
            ? List.of(peer + "/broker.sh", data, "" + port)
            : List.of(binary, "--data_dir=" + data, "--listeners=clients=" + bootstrap, "--metadata.listen=127.0.0.1:" + (port + 1),
                "--health.listen=127.0.0.1:0", "--observability.metrics.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0"));
        command.addAll(switch (kind) {
            case "flymq", "kafka" -> List.of();
            case "flymq-interval" -> List.of("--storage.sync=interval");
            case "kafka-flush" -> List.of("log.flush.interval.messages=1");
            default -> throw new IllegalArgumentException("no broker is called " + kind);
        });
        process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(folder.resolve(kind + ".log").toFile()).start();
        Runtime.getRuntime().addShutdownHook(new Thread(this::end));
    }

    public static void main(String[] args) throws Exception {
        int seconds = Integer.parseInt(args[3]), rounds = Integer.parseInt(args[4]), port = 15000;
        System.out.println("| transactions per second | 1 producer | 16 producers |\n|---|---|---|");
        for (String kind : args[5].split(",")) {
            do port += 2; while (!isFree(port) || !isFree(port + 1));
            Transactions broker = new Transactions(kind, args[0], args[1], Path.of(args[2]), port);
            try {
                // Both JVMs compile their code meanwhile.
                broker.measure(16, 6 * seconds);
                for (int round = 0; round < rounds; round++) {
                    for (int producers : PRODUCERS) {
                        broker.rates.computeIfAbsent(producers, none -> new ArrayList<>()).add(broker.measure(producers, seconds));
                    }
                }
                System.out.printf("| %s | %s |%n", kind, String.join(" | ", broker.rates.values().stream().map(Transactions::summary).toList()));
            } finally {
                broker.end();
            }
        }
    }

    double measure(int producers, int seconds) throws Exception {
        String topic = "run-" + ++runs;
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "default.api.timeout.ms", 300_000))) {
            admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1))).all().get();
        }
        CyclicBarrier ready = new CyclicBarrier(producers);
        List<Callable<long[]>> work = new ArrayList<>();
        for (int i = 0; i < producers; i++) {
            int number = i;
            work.add(() -> produce(topic, number, ready, seconds));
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

    /** Returns the number of transactions and their nanoseconds. The first one opens the connections, and does not count. */
    long[] produce(String topic, int number, CyclicBarrier ready, int seconds) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", "producer-" + number, "linger.ms", 0);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            commit(producer, topic, number);
            ready.await(5, TimeUnit.MINUTES);
            long began = System.nanoTime(), count = 0;
            for (; System.nanoTime() - began < seconds * 1_000_000_000L; count++) {
                commit(producer, topic, number);
            }
            return new long[] {count, System.nanoTime() - began};
        }
    }

    static void commit(Producer<byte[], byte[]> producer, String topic, int number) {
        producer.beginTransaction();
        for (int i = 0; i < RECORDS; i++) {
            producer.send(new ProducerRecord<>(topic, (number + i) % PARTITIONS, null, new byte[100]));
        }
        producer.commitTransaction();
    }

    /** A read_committed reader must find as many records as were committed. */
    void check(String topic, long committed) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            long read = 0;
            for (long end = System.nanoTime() + 60_000_000_000L; read < committed && System.nanoTime() < end; ) {
                read += consumer.poll(Duration.ofMillis(100)).count();
            }
            if (read != committed) throw new IllegalStateException(kind + " has " + read + " of " + committed + " records");
        }
    }

    void end() {
        process.destroyForcibly().onExit().join();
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
