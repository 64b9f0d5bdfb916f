package flymq.sidebyside;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.AlterConfigsOptions;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeConfigsOptions;
import org.apache.kafka.clients.admin.ListConfigResourcesOptions;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.ConfigResource.Type;

/** Configurations of every kind of resource: described whole, and changed key by key. */
final class ConfigQuestions {
    private static final String CONTROLLER_LOGGER = "org.apache.kafka.controller.QuorumController";
    private final Transcript transcript;
    private final SideBySide clients;
    private final Admin admin;
    private final Admin impatient;

    ConfigQuestions(Transcript transcript, SideBySide clients, Admin admin, Admin impatient) {
        this.transcript = transcript;
        this.clients = clients;
        this.admin = admin;
        this.impatient = impatient;
    }

    void ask() throws Exception {
        describe();
        topics();
        brokers();
        groups();
        clientMetrics();
        loggers();
        requests();
        clients.settle(admin);
        transcript.ask("listConfigResources", () -> admin.listConfigResources().all());
        transcript.ask("listConfigResources of two kinds", () -> admin.listConfigResources(Set.of(Type.TOPIC, Type.GROUP), new ListConfigResourcesOptions()).all());
        transcript.ask("listConfigResources of an unknown kind", () -> admin.listConfigResources(Set.of(Type.UNKNOWN), new ListConfigResourcesOptions()).all());
        transcript.ask("listClientMetricsResources", () -> admin.listClientMetricsResources().all());
    }

    private void describe() {
        DescribeConfigsOptions whole = new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true);
        for (ConfigResource resource : List.of(
            new ConfigResource(Type.TOPIC, "orders"), new ConfigResource(Type.BROKER, "1"), new ConfigResource(Type.GROUP, "new-group"),
            new ConfigResource(Type.CLIENT_METRICS, "new-subscription"))) {
            transcript.ask("describeConfigs of " + resource.type(), () -> admin.describeConfigs(List.of(resource), whole).values().get(resource).get().entries());
        }
        for (ConfigResource resource : List.of(
            new ConfigResource(Type.TOPIC, "unknown"), new ConfigResource(Type.TOPIC, ""), new ConfigResource(Type.TOPIC, "a b"), new ConfigResource(Type.BROKER, ""),
            new ConfigResource(Type.BROKER, "abc"), new ConfigResource(Type.GROUP, ""), new ConfigResource(Type.CLIENT_METRICS, ""),
            new ConfigResource(Type.UNKNOWN, "x"))) {
            transcript.ask("describeConfigs of " + resource.type() + " '" + resource.name() + "'", () -> admin.describeConfigs(List.of(resource)).values().get(resource).get().entries());
        }
    }

    private void topics() throws Exception {
        ConfigResource orders = new ConfigResource(Type.TOPIC, "orders");
        altered(orders, OpType.SET, "retention.ms", "1000");
        altered(orders, OpType.SET, "retention.ms", "week");
        altered(orders, OpType.SET, "retention.ms", "-7");
        altered(orders, OpType.SET, "retention.ms", "");
        altered(orders, OpType.SET, "retention.ms", null);
        altered(orders, OpType.SET, "retention.ms", " 2000 ");
        altered(orders, OpType.SET, "segment.bytes", "1");
        altered(orders, OpType.SET, "max.message.bytes", "99999999999");
        altered(orders, OpType.SET, "min.insync.replicas", "0");
        altered(orders, OpType.SET, "min.insync.replicas", "2");
        altered(orders, OpType.SET, "compression.type", "rar");
        altered(orders, OpType.SET, "message.format.version", "3.0");
        altered(orders, OpType.SET, "remote.storage.enable", "true");
        altered(orders, OpType.SET, "preallocate", "maybe");
        altered(orders, OpType.SET, "no.such.key", "1");
        altered(orders, OpType.SET, "", "1");
        altered(orders, OpType.DELETE, "no.such.key", null);
        altered(orders, OpType.DELETE, "retention.bytes", null);
        altered(orders, OpType.APPEND, "cleanup.policy", "compact");
        altered(orders, OpType.APPEND, "cleanup.policy", "shred");
        altered(orders, OpType.SUBTRACT, "cleanup.policy", "compact");
        altered(orders, OpType.SUBTRACT, "cleanup.policy", "delete");
        altered(orders, OpType.APPEND, "retention.ms", "1");
        altered(orders, OpType.APPEND, "no.such.key", "1");
        altered(orders, OpType.SET, "leader.replication.throttled.replicas", "0:1,1:1");
        altered(orders, OpType.SET, "leader.replication.throttled.replicas", "all of them");
        altered(orders, OpType.DELETE, "leader.replication.throttled.replicas", null);
        altered(new ConfigResource(Type.TOPIC, "unknown"), OpType.SET, "retention.ms", "1000");
        altered(new ConfigResource(Type.TOPIC, ""), OpType.SET, "retention.ms", "1000");
        described("TOPIC after the changes", orders);
    }

    private void brokers() throws Exception {
        ConfigResource broker = new ConfigResource(Type.BROKER, "1");
        ConfigResource all = new ConfigResource(Type.BROKER, "");
        altered(broker, OpType.SET, "num.io.threads", "9");
        altered(all, OpType.SET, "log.cleaner.threads", "2");
        altered(all, OpType.SET, "num.io.threads", "0");
        altered(all, OpType.SET, "num.io.threads", "many");
        altered(all, OpType.SET, "log.retention.ms", "0");
        altered(all, OpType.SET, "log.retention.ms", "12345678");
        altered(broker, OpType.SET, "log.retention.hours", "3");
        altered(broker, OpType.SET, "follower.replication.throttled.rate", "1000000");
        altered(broker, OpType.SET, "leader.replication.throttled.rate", "1000000");
        altered(broker, OpType.SET, "leader.replication.throttled.rate", "-1");
        altered(broker, OpType.SET, "num.partitions", "4");
        altered(broker, OpType.SET, "node.id", "4");
        altered(broker, OpType.SET, "no.such.key", "1");
        altered(all, OpType.SET, "no.such.key", "1");
        altered(broker, OpType.DELETE, "no.such.key", null);
        altered(all, OpType.DELETE, "no.such.key", null);
        altered(broker, OpType.DELETE, "node.id", null);
        altered(broker, OpType.SET, "max.connections", "500");
        altered(all, OpType.SET, "max.connections.per.ip", "400");
        altered(broker, OpType.SET, "max.connections.per.ip", "-1");
        for (String id : List.of("99", "abc")) {
            ConfigResource other = new ConfigResource(Type.BROKER, id);
            transcript.ask("incrementalAlterConfigs of BROKER '" + id + "'", () -> impatient.incrementalAlterConfigs(Map.of(other, List.of(change(OpType.SET, "num.io.threads", "9")))).all());
        }
        described("BROKER after the changes", broker);
        described("all BROKERs after the changes", all);
        altered(broker, OpType.DELETE, "num.io.threads", null);
        altered(broker, OpType.DELETE, "max.connections", null);
        altered(all, OpType.DELETE, "max.connections.per.ip", null);
        altered(all, OpType.DELETE, "log.retention.ms", null);
    }

    private void groups() throws Exception {
        ConfigResource group = new ConfigResource(Type.GROUP, "configured");
        altered(group, OpType.SET, "consumer.session.timeout.ms", "50000");
        altered(group, OpType.SET, "consumer.session.timeout.ms", "1");
        altered(group, OpType.SET, "consumer.session.timeout.ms", "99999999");
        altered(group, OpType.SET, "consumer.heartbeat.interval.ms", "1");
        altered(group, OpType.SET, "consumer.heartbeat.interval.ms", "99999999");
        altered(group, OpType.SET, "consumer.heartbeat.interval.ms", "six");
        altered(group, OpType.SET, "share.session.timeout.ms", "1");
        altered(group, OpType.SET, "share.session.timeout.ms", "99999999");
        altered(group, OpType.SET, "share.heartbeat.interval.ms", "99999999");
        altered(group, OpType.SET, "share.record.lock.duration.ms", "1");
        altered(group, OpType.SET, "share.record.lock.duration.ms", "99999999");
        altered(group, OpType.SET, "share.delivery.count.limit", "1");
        altered(group, OpType.SET, "share.delivery.count.limit", "99999");
        altered(group, OpType.SET, "share.partition.max.record.locks", "1");
        altered(group, OpType.SET, "share.partition.max.record.locks", "99999999");
        altered(group, OpType.SET, "share.auto.offset.reset", "by_duration:PT1H");
        altered(group, OpType.SET, "share.auto.offset.reset", "yesterday");
        altered(group, OpType.SET, "share.isolation.level", "dirty");
        altered(group, OpType.SET, "streams.session.timeout.ms", "1");
        altered(group, OpType.SET, "streams.session.timeout.ms", "99999999");
        altered(group, OpType.SET, "streams.heartbeat.interval.ms", "99999999");
        altered(group, OpType.SET, "streams.num.standby.replicas", "99");
        altered(group, OpType.SET, "streams.num.standby.replicas", "-1");
        altered(group, OpType.SET, "streams.num.warmup.replicas", "999");
        altered(group, OpType.SET, "streams.initial.rebalance.delay.ms", "99999999");
        altered(group, OpType.SET, "streams.assignor.name", "x");
        altered(group, OpType.SET, "errors.deadletterqueue.topic.name", "a b");
        altered(group, OpType.SET, "no.such.key", "1");
        altered(group, OpType.DELETE, "no.such.key", null);
        altered(new ConfigResource(Type.GROUP, ""), OpType.SET, "consumer.session.timeout.ms", "50000");
        described("GROUP after the changes", group);
    }

    private void clientMetrics() throws Exception {
        ConfigResource subscription = new ConfigResource(Type.CLIENT_METRICS, "subscription");
        altered(subscription, OpType.SET, "interval.ms", "60000");
        altered(subscription, OpType.SET, "interval.ms", "1");
        altered(subscription, OpType.SET, "interval.ms", "99999999");
        altered(subscription, OpType.SET, "match", "client_id=a.*");
        altered(subscription, OpType.SET, "match", "client_id=(");
        altered(subscription, OpType.SET, "match", "shoe_size=9");
        altered(subscription, OpType.SET, "match", "client_id");
        altered(subscription, OpType.APPEND, "metrics", "org.apache.kafka.producer.");
        altered(subscription, OpType.SET, "metrics", "");
        altered(subscription, OpType.SET, "no.such.key", "1");
        altered(subscription, OpType.DELETE, "no.such.key", null);
        altered(new ConfigResource(Type.CLIENT_METRICS, ""), OpType.SET, "interval.ms", "60000");
        described("CLIENT_METRICS after the changes", subscription);
        altered(subscription, OpType.DELETE, "interval.ms", null);
    }

    private void loggers() {
        ConfigResource logger = new ConfigResource(Type.BROKER_LOGGER, "1");
        transcript.ask("describeConfigs of BROKER_LOGGER, the root", () -> admin.describeConfigs(List.of(logger)).values().get(logger).get().get("root"));
        transcript.ask("describeConfigs of BROKER_LOGGER with others beside the root", () -> admin.describeConfigs(List.of(logger)).values().get(logger).get().entries().size() > 1);
        for (String id : List.of("99", "", "abc")) {
            ConfigResource other = new ConfigResource(Type.BROKER_LOGGER, id);
            transcript.ask("describeConfigs of BROKER_LOGGER '" + id + "'", () -> impatient.describeConfigs(List.of(other)).values().get(other).get().entries());
        }
        altered(logger, OpType.SET, "root", "WARN");
        transcript.ask("describeConfigs of BROKER_LOGGER, the root after the change", () -> admin.describeConfigs(List.of(logger)).values().get(logger).get().get("root"));
        altered(logger, OpType.SET, "root", "LOUD");
        altered(logger, OpType.SET, "root", "warn");
        altered(logger, OpType.SET, "root", null);
        altered(logger, OpType.DELETE, "root", null);
        altered(logger, OpType.APPEND, "root", "WARN");
        altered(logger, OpType.SET, "no.such.logger", "WARN");
        altered(logger, OpType.DELETE, "no.such.logger", null);
        altered(logger, OpType.SET, CONTROLLER_LOGGER, "DEBUG");
        altered(logger, OpType.DELETE, CONTROLLER_LOGGER, null);
    }

    private void requests() {
        ConfigResource orders = new ConfigResource(Type.TOPIC, "orders");
        transcript.ask("incrementalAlterConfigs of nothing", () -> admin.incrementalAlterConfigs(Map.of()));
        transcript.ask("incrementalAlterConfigs of no keys", () -> admin.incrementalAlterConfigs(Map.of(orders, List.of())).all());
        transcript.ask("incrementalAlterConfigs of a key twice", () -> admin.incrementalAlterConfigs(Map.of(orders, Arrays.asList(
            change(OpType.SET, "retention.ms", "1"), change(OpType.DELETE, "retention.ms", null)))).all());
        transcript.ask("incrementalAlterConfigs, validated only", () -> admin.incrementalAlterConfigs(
            Map.of(orders, List.of(change(OpType.SET, "retention.ms", "77"))), new AlterConfigsOptions().validateOnly(true)).all());
        transcript.ask("incrementalAlterConfigs of a good and a bad key", () -> admin.incrementalAlterConfigs(Map.of(orders, List.of(
            change(OpType.SET, "retention.ms", "88"), change(OpType.SET, "segment.ms", "never")))).all());
        transcript.ask("describeConfigs of TOPIC after what was refused", () -> {
            clients.settle(admin);
            return admin.describeConfigs(List.of(orders)).values().get(orders).get().get("retention.ms");
        });
    }

    private void described(String what, ConfigResource resource) throws Exception {
        clients.settle(admin);
        transcript.ask("describeConfigs of " + what, () -> admin.describeConfigs(List.of(resource)).values().get(resource).get().entries().stream()
            .filter(entry -> entry.source() != ConfigEntry.ConfigSource.DEFAULT_CONFIG && entry.source() != ConfigEntry.ConfigSource.STATIC_BROKER_CONFIG).toList());
    }

    private void altered(ConfigResource resource, OpType operation, String key, String value) {
        transcript.ask("incrementalAlterConfigs of " + resource.type() + " '" + resource.name() + "': " + operation + " " + key + (operation == OpType.DELETE ? "" : "='" + value + "'"),
            () -> admin.incrementalAlterConfigs(Map.of(resource, List.of(change(operation, key, value)))).all());
    }

    private static AlterConfigOp change(OpType operation, String key, String value) {
        return new AlterConfigOp(new ConfigEntry(key, value), operation);
    }
}
