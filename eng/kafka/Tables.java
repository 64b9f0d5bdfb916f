import java.util.Map;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints a table from Kafka's libraries, with tabs between the cells. Tests compare FlyMQ's tables with it. */
public class Tables {
    public static void main(String[] args) {
        switch (args[0]) {
            case "errors" -> printErrors();
            case "configs" -> {
                printKeys("topic", LogConfig.configKeys());
                printKeys("group", GroupConfig.CONFIG_DEF.configKeys());
                printKeys("client-metrics", ClientMetricsConfigs.configDef().configKeys());
                printKeys("broker", AbstractKafkaConfig.CONFIG_DEF.configKeys());
            }
            default -> throw new IllegalArgumentException("The tables are errors and configs, not " + args[0]);
        }
    }

    /** Code, name, and whether a client retries. */
    static void printErrors() {
        for (Errors error : Errors.values()) {
            System.out.printf("%d\t%s\t%b%n", error.code(), error, error.exception() instanceof RetriableException);
        }
    }

    /** Scope, name, type, default, and the accepted values. */
    static void printKeys(String scope, Map<String, ConfigKey> keys) {
        for (ConfigKey key : keys.values()) {
            Object accepted = key.validator == null ? "" : key.validator;
            System.out.printf("%s\t%s\t%s\t%s\t%s%n", scope, key.name, key.type, key.defaultValue, accepted);
        }
    }
}
