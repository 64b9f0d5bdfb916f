package flymq.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import flymq.sidebyside.WireConnection;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/**
 * Asks a broker every API: without any right, with the rights that it needs, with each of them missing, with all rights where one is denied, and with a resource that may not be described. Prints the errors, names
 * and ids of each answer. The clients differ by their address, which access rules can name: this works on a listener without authentication.
 * <p>Usage: {@code AccessTable HOST:PORT}. The broker allows everybody everything as long as there is no rule.
 */
public final class AccessTable {
    static final String TOPIC = "orders", SECRET = "secret", UNKNOWN = "unknown", GROUP = "readers", CLUSTER = "kafka-cluster";

    private static final String ADMIN = "127.0.0.1", CLIENT = "127.0.0.2";
    private static final List<ResourcePattern> EVERYTHING = List.of(
        resource(ResourceType.TOPIC, "*"), resource(ResourceType.GROUP, "*"), resource(ResourceType.CLUSTER, CLUSTER), resource(ResourceType.TRANSACTIONAL_ID, "*"));

    private final PrintStream out;
    private final Admin admin;
    private final WireConnection client;
    private final Set<String> asked = new TreeSet<>();

    private AccessTable(PrintStream out, Admin admin, WireConnection client) {
        this.out = out;
        this.admin = admin;
        this.client = client;
    }

    /** A right that an API may need. */
    record Right(AclOperation operation, ResourceType type, String name) {
        @Override
        public String toString() {
            return operation + " " + type + (type == ResourceType.CLUSTER ? "" : " " + name);
        }
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        System.setOut(System.err);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0])); WireConnection client = new WireConnection(args[0], CLIENT)) {
            AccessTable table = new AccessTable(out, admin, client);
            table.allow(ADMIN, EVERYTHING.stream().map(r -> new Right(AclOperation.ALL, r.resourceType(), r.name())).toList());
            new Rows(table).ask();
            table.printUnasked();
        }
        out.flush();
        Runtime.getRuntime().halt(0);
    }

    /** Asks in every column. The request is made anew each time, after the topics that it may have deleted. */
    void row(String name, int version, Rows.Request request, Right... needed) throws Exception {
        List<Right> rights = List.of(needed);
        column(name, "no right", version, request, List.of(), null);
        if (rights.isEmpty()) {
            return;
        }
        column(name, "needed rights", version, request, rights, null);
        if (rights.size() > 1) {
            for (Right missing : rights) {
                column(name, "without " + missing, version, request, rights.stream().filter(r -> r != missing).toList(), null);
            }
        }
        column(name, "all rights", version, request, all(), null);
        for (Right denied : rights) {
            column(name, denied + " denied", version, request, all(), denied);
        }
        for (Right right : rights) {
            if (right.operation() != AclOperation.DESCRIBE) {
                column(name, right + " but hidden", version, request, rights, new Right(AclOperation.DESCRIBE, right.type(), right.name()));
            }
        }
    }

    Uuid topic(String name) throws Exception {
        try {
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
        } catch (java.util.concurrent.ExecutionException exists) {
            if (!(exists.getCause() instanceof TopicExistsException)) {
                throw exists;
            }
        }
        while (true) {
            try {
                return admin.describeTopics(List.of(name)).allTopicNames().get().get(name).topicId();
            } catch (java.util.concurrent.ExecutionException notYet) {
                Thread.sleep(10);
            }
        }
    }

    /** Waits until the group has a coordinator that answers. */
    void coordinator() throws Exception {
        admin.listConsumerGroupOffsets(GROUP).partitionsToOffsetAndMetadata().get();
    }

    /** Makes a share group that reads both topics from their start. */
    void shareGroup(String group) throws Exception {
        admin.alterShareGroupOffsets(group, Map.of(new TopicPartition(TOPIC, 0), 0L, new TopicPartition(SECRET, 0), 0L)).all().get();
    }

    /** Sends a request that the next one needs, with the same rights. */
    void prepare(ApiMessage request, int version) throws Exception {
        client.ask(request, version);
    }

    /** Waits until the transactional id has a coordinator that knows it. */
    void transactionalId(String id) throws Exception {
        admin.fenceProducers(List.of(id)).all().get();
    }

    private void column(String name, String column, int version, Rows.Request request, List<Right> allowed, Right denied) throws Exception {
        allow(CLIENT, allowed);
        if (denied != null) {
            create(List.of(binding(CLIENT, denied, AclPermissionType.DENY)));
        }
        var message = request.make();
        asked.add(ApiKeys.forId(message.apiKey()).name);
        String answer;
        try {
            // The error of a broker that has just started and has no producer ids yet.
            do {
                answer = tell(client.ask(message, version));
            } while (answer.startsWith("errorCode " + Errors.COORDINATOR_LOAD_IN_PROGRESS.code() + ";"));
        } catch (java.io.EOFException closed) {
            answer = "closed";
        }
        out.println(name + " version " + version + ", " + column + " = " + answer);
        delete(CLIENT);
    }

    /** Errors, names, ids and rights in their order: the parts of an answer that access decides. */
    private static String tell(JsonNode answer) {
        List<String> facts = new ArrayList<>();
        collect(answer, facts);
        return String.join("; ", facts);
    }

    private static void collect(JsonNode node, List<String> facts) {
        if (node instanceof ObjectNode object) {
            object.properties().forEach(field -> {
                String key = field.getKey().toLowerCase(Locale.ROOT);
                if (key.endsWith("features") || key.endsWith("featuresepoch") || key.equals("nodes")) {
                    return;
                }
                if (field.getValue().isContainerNode()) {
                    if (!key.equals("configs") && !key.equals("apikeys") && !key.equals("brokers")) {
                        collect(field.getValue(), facts);
                    } else {
                        facts.add(field.getKey() + ": " + (field.getValue().isEmpty() ? "none" : "some"));
                    }
                } else if (key.endsWith("errorcode") || key.endsWith("name") || key.endsWith("authorizedoperations") || key.equals("topic") || key.equals("groupid")
                    || key.endsWith("offset") || key.endsWith("epoch") || key.equals("numpartitions") || key.equals("groupstate") || key.equals("principal")
                    || key.equals("transactionalid")) {
                    facts.add(field.getKey() + " " + field.getValue().asText());
                } else if (key.equals("topicid") || key.equals("memberid")) {
                    String id = field.getValue().asText();
                    facts.add(field.getKey() + (id.isEmpty() || id.equals(Uuid.ZERO_UUID.toString()) ? " none" : " some"));
                }
            });
        } else {
            List<String> elements = new ArrayList<>();
            node.forEach(element -> {
                List<String> inner = new ArrayList<>();
                collect(element, inner);
                elements.add("(" + String.join("; ", inner) + ")");
            });
            elements.sort(null);
            facts.addAll(elements);
        }
    }

    /** The APIs that the broker advertises and no row asks. */
    private void printUnasked() throws Exception {
        Collection<String> unasked = new TreeSet<>();
        client.ask(new ApiVersionsRequestData().setClientSoftwareName("apache-kafka-java").setClientSoftwareVersion("1"), 3).get("apiKeys")
            .forEach(api -> unasked.add(ApiKeys.forId(api.get("apiKey").asInt()).name));
        unasked.removeAll(asked);
        out.println("APIs without a row = " + unasked);
    }

    private static List<Right> all() {
        return EVERYTHING.stream().map(r -> new Right(AclOperation.ALL, r.resourceType(), r.name())).toList();
    }

    private void allow(String host, List<Right> rights) throws Exception {
        create(rights.stream().map(right -> binding(host, right, AclPermissionType.ALLOW)).toList());
    }

    /** Rules reach Kafka's authorizer a moment after they are created. It is the authorizer that describes them. */
    private void create(List<AclBinding> rules) throws Exception {
        if (rules.isEmpty()) {
            return;
        }
        admin.createAcls(rules).all().get();
        while (!admin.describeAcls(AclBindingFilter.ANY).values().get().containsAll(rules)) {
            Thread.sleep(5);
        }
    }

    private void delete(String host) throws Exception {
        AclBindingFilter ofHost = new AclBindingFilter(
            AclBindingFilter.ANY.patternFilter(), new org.apache.kafka.common.acl.AccessControlEntryFilter(null, host, AclOperation.ANY, AclPermissionType.ANY));
        if (admin.deleteAcls(List.of(ofHost)).all().get().isEmpty()) {
            return;
        }
        while (!admin.describeAcls(ofHost).values().get().isEmpty()) {
            Thread.sleep(5);
        }
    }

    private static AclBinding binding(String host, Right right, AclPermissionType permission) {
        return new AclBinding(resource(right.type, right.name), new AccessControlEntry("User:ANONYMOUS", host, right.operation, permission));
    }

    private static ResourcePattern resource(ResourceType type, String name) {
        return new ResourcePattern(type, name, PatternType.LITERAL);
    }
}
