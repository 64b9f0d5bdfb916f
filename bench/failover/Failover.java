import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Three nodes, each the leader of one partition. Each in turn is killed or stopped while a producer writes to it. */
public class Failover {
    static final String TOPIC = "failover";

    final String kind, binary, scripts;
    final Path folder;
    final int[] ports = new int[3];
    final Process[] nodes = new Process[3];
    final String secret = UUID.randomUUID() + "" + UUID.randomUUID();

    Failover(String kind, String binary, String scripts, Path folder) {
        this.kind = kind;
        this.binary = binary;
        this.scripts = scripts;
        this.folder = folder;
    }

    public static void main(String[] args) throws Exception {
        System.out.println("| broker | leader killed | leader hangs | idle node |\n|---|---|---|---|");
        for (String kind : args[4].split(",")) {
            Failover cluster = new Failover(kind, args[0], args[1], Files.createDirectory(Path.of(args[2], kind)));
            Runtime.getRuntime().addShutdownHook(new Thread(cluster::end));
            try {
                cluster.measure(Integer.parseInt(args[3]));
            } finally {
                cluster.end();
            }
        }
    }

    void measure(int rounds) throws Exception {
        for (int i = 0, port = 15000; i < 3; port += 2) {
            if (isFree(port) && isFree(port + 1)) ports[i++] = port;
        }
        for (int i = 0; i < 3; i++) start(i);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap()))) {
            while (admin.describeCluster().nodes().get().size() < 3) Thread.sleep(200);
            var replicas = Map.of(0, List.of(1, 2, 3), 1, List.of(2, 3, 1), 2, List.of(3, 1, 2));
            admin.createTopics(List.of(new NewTopic(TOPIC, replicas))).all().get();
            heal(admin);
            Thread.sleep(10_000);
            long idle = Math.max(residentMiB(0), Math.max(residentMiB(1), residentMiB(2)));
            List<Double> killed = new ArrayList<>(), hung = new ArrayList<>();
            for (int round = 0; round < rounds; round++) {
                int node = round % 3;
                killed.add(pauseAfter("KILL", node));
                nodes[node].waitFor();
                start(node);
                heal(admin);
                hung.add(pauseAfter("STOP", node));
                signal("CONT", node);
                heal(admin);
            }
            System.out.printf("| %s | %s | %s | %d MiB |%n", kind, summary(killed), summary(hung), idle);
        }
    }

    /** The seconds from the signal until the first record that was sent after it is acknowledged. */
    double pauseAfter(String signal, int node) throws Exception {
        // At its defaults the client would wait 30 s for a node that hangs, whatever the cluster does.
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap(), "acks", "all", "linger.ms", 0,
            "request.timeout.ms", 1000, "retry.backoff.max.ms", 100, "reconnect.backoff.max.ms", 100);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            var record = new ProducerRecord<byte[], byte[]>(TOPIC, node, null, new byte[100]);
            for (int i = 0; i < 100; i++) producer.send(record).get();
            long began = System.nanoTime();
            signal(signal, node);
            producer.send(record).get();
            return (System.nanoTime() - began) / 1e9;
        }
    }

    /** Waits until all replicas are in sync, and each node leads its partition. */
    void heal(Admin admin) throws Exception {
        for (int calm = 0, tries = 0; calm < 5; tries++) {
            if (tries > 600) throw new IllegalStateException(kind + " does not heal");
            Thread.sleep(300);
            try {
                var partitions = admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions();
                boolean leads = partitions.stream().allMatch(p -> p.leader() != null && p.leader().id() == p.partition() + 1);
                calm = leads && partitions.stream().allMatch(p -> p.isr().size() == 3) ? calm + 1 : 0;
                if (!leads) admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
            } catch (ExecutionException notYet) {
                calm = 0;
            }
        }
    }

    void start(int i) throws Exception {
        String data = folder.resolve("node-" + i).toString();
        String voters = "1@127.0.0.1:" + (ports[0] + 1) + ",2@127.0.0.1:" + (ports[1] + 1) + ",3@127.0.0.1:" + (ports[2] + 1);
        ProcessBuilder command = kind.equals("kafka")
            ? new ProcessBuilder(scripts + "/broker.sh", data, "" + ports[i], "node.id=" + (i + 1),
                "controller.quorum.voters=" + voters, "min.insync.replicas=2")
            : new ProcessBuilder(binary, "--node.id=" + (i + 1), "--data_dir=" + data,
                "--listeners=clients=127.0.0.1:" + ports[i], "--cluster.nodes=" + voters.replace('@', '='),
                "--health.listen=127.0.0.1:0", "--observability.metrics.listen=127.0.0.1:0", "--admin.listen=127.0.0.1:0");
        command.environment().put("FLYMQ_CLUSTER_SECRET", secret);
        command.environment().put("KAFKA_CLUSTER_ID", "Zmx5bXEtZmFpbG92ZXItMQ");
        var log = ProcessBuilder.Redirect.appendTo(folder.resolve("node-" + i + ".log").toFile());
        nodes[i] = command.redirectErrorStream(true).redirectOutput(log).start();
    }

    void signal(String signal, int node) throws Exception {
        new ProcessBuilder("kill", "-" + signal, "" + nodes[node].pid()).start().waitFor();
    }

    void end() {
        for (Process node : nodes) {
            if (node != null) node.destroyForcibly().onExit().join();
        }
    }

    long residentMiB(int node) throws Exception {
        String line = Files.readAllLines(Path.of("/proc/" + nodes[node].pid() + "/status")).stream()
            .filter(l -> l.startsWith("VmRSS:")).findFirst().orElseThrow();
        return Long.parseLong(line.replaceAll("\\D", "")) / 1024;
    }

    String bootstrap() {
        return "127.0.0.1:" + ports[0] + ",127.0.0.1:" + ports[1] + ",127.0.0.1:" + ports[2];
    }

    static String summary(List<Double> seconds) {
        Collections.sort(seconds);
        return String.format(Locale.ROOT, "%.1f s (%.1f to %.1f)",
            seconds.get(seconds.size() / 2), seconds.get(0), seconds.get(seconds.size() - 1));
    }

    static boolean isFree(int port) {
        try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
            return true;
        } catch (java.io.IOException inUse) {
            return false;
        }
    }
}
