using static FlyMQ.Metadata.Configs.ConfigRule;
using static FlyMQ.Metadata.Configs.ConfigType;

namespace FlyMQ.Metadata.Configs;

/// <summary>
/// Broker keys that Kafka's tools and old scripts change while a broker runs, and that steer parts FlyMQ does not have. Setting one is accepted
/// and kept, so that the script goes on. Keys that secure a broker are not among them: a setting that protects nothing has to be refused.
/// </summary>
internal static class ForeignBrokerConfigs
{
    private const string Threads = "FlyMQ shares one thread pool and sizes it itself.",
        Buffers = "FlyMQ sizes such buffers itself.",
        Kerberos = "FlyMQ has no Kerberos.",
        Logins = "The nodes of FlyMQ know each other by certificates, and do not log in.";

    public static IEnumerable<ConfigKey> Keys =>
    [
        Never("background.threads", Int, "10", AtLeast(1), $"Threads for background work. {Threads}"),
        Never("config.providers", List, "", Any, "Java classes that fill in the variables of a configuration."),
        Never("group.coordinator.cached.buffer.max.bytes", Int, "1048588", AtLeast(524288), $"The buffer that the group coordinator keeps, in bytes. {Buffers}"),
        Never("metric.reporters", List, "", Any, "Java classes that publish metrics. FlyMQ has a page for Prometheus, and OTLP."),
        Never("num.io.threads", Int, "8", AtLeast(1), $"Threads that answer requests. {Threads}"),
        Never("num.network.threads", Int, "3", AtLeast(1), $"Threads that read from and write to connections. {Threads}"),
        Never("num.recovery.threads.per.data.dir", Int, "2", AtLeast(1), "Threads that recover logs at start. FlyMQ replays one journal."),
        Never("sasl.kerberos.kinit.cmd", ConfigType.String, "/usr/bin/kinit", Any, $"The program that gets a ticket. {Kerberos}"),
        Never("sasl.kerberos.min.time.before.relogin", Long, "60000", Any, $"The least time between two renewals of a ticket, in milliseconds. {Kerberos}"),
        Never("sasl.kerberos.principal.to.local.rules", List, "DEFAULT", Any, $"Rules that make a user's name of a principal. {Kerberos}"),
        Never("sasl.kerberos.service.name", ConfigType.String, null, Any, $"The name of the broker's principal. {Kerberos}"),
        Never("sasl.kerberos.ticket.renew.jitter", ConfigType.Double, "0.05", Any, $"The random share in the time of a ticket's renewal. {Kerberos}"),
        Never("sasl.kerberos.ticket.renew.window.factor", ConfigType.Double, "0.8", Any, $"The share of a ticket's life after which it is renewed. {Kerberos}"),
        Never("sasl.login.refresh.buffer.seconds", Short, "300", Any, $"How long before its expiry the broker renews its own token. {Logins}"),
        Never("sasl.login.refresh.min.period.seconds", Short, "60", Any, $"The least time between two renewals of the broker's own token. {Logins}"),
        Never("sasl.login.refresh.window.factor", ConfigType.Double, "0.8", Any, $"The share of its life after which the broker renews its own token. {Logins}"),
        Never("sasl.login.refresh.window.jitter", ConfigType.Double, "0.05", Any, $"The random share in the time of that renewal. {Logins}"),
        Never("sasl.mechanism.inter.broker.protocol", ConfigType.String, "GSSAPI", Any, $"The mechanism by which brokers log in to each other. {Logins}"),
        NotYet("errors.deadletterqueue.auto.create.topics.enable", ConfigType.Boolean, "false", Any, "Whether dead-letter topics of share groups are created when needed."),
        NotYet("follower.fetch.last.tiered.offset.enable", ConfigType.Boolean, "false", Any, "Whether a new replica begins after the records that are in tiered storage."),
        Never("log.cleaner.io.buffer.load.factor", ConfigType.Double, "0.9", Any, "How full compaction's map of keys may get. FlyMQ fills it to 0.8."),
        Never("log.cleaner.io.buffer.size", Int, "524288", AtLeast(0), $"Memory for what compaction reads and writes, in bytes. {Buffers}"),
        NotYet("log.cleaner.threads", Int, "1", AtLeast(0), "Threads that compact."),
        NotYet("max.connection.creation.rate", Int, "2147483647", AtLeast(0), "The most new connections a second."),
        NotYet("max.connections.per.ip.overrides", ConfigType.String, "", Any, "Other values of max.connections.per.ip for single addresses."),
        NotYet("num.replica.fetchers", Int, "1", AtLeast(1), "Connections by which a broker fetches from each other broker."),
        NotYet("remote.fetch.max.wait.ms", Int, "500", AtLeast(1), "How long a fetch waits for tiered storage, in milliseconds."),
        NotYet("remote.list.offsets.request.timeout.ms", Long, "30000", AtLeast(1), "How long a search for an offset waits for tiered storage, in milliseconds."),
        NotYet("remote.log.index.file.cache.total.size.bytes", Long, "1073741824", AtLeast(1), "Room on disk for indexes fetched from tiered storage, in bytes."),
        NotYet("remote.log.manager.copier.thread.pool.size", Int, "10", AtLeast(1), "Threads that copy to tiered storage."),
        NotYet("remote.log.manager.copy.max.bytes.per.second", Long, "9223372036854775807", AtLeast(1), "The most bytes a second that are copied to tiered storage."),
        NotYet("remote.log.manager.expiration.thread.pool.size", Int, "10", AtLeast(1), "Threads that delete from tiered storage."),
        NotYet("remote.log.manager.fetch.max.bytes.per.second", Long, "9223372036854775807", AtLeast(1), "The most bytes a second that are read from tiered storage."),
        NotYet("remote.log.manager.follower.thread.pool.size", Int, "2", AtLeast(1), "Threads that follow what leaders copied to tiered storage."),
        NotYet("remote.log.reader.threads", Int, "10", AtLeast(1), "Threads that read from tiered storage."),
        NotYet("replica.alter.log.dirs.io.max.bytes.per.second", Long, null, AtLeast(0), "The most bytes a second that replicas are moved between folders."),
        NotYet("share.coordinator.cached.buffer.max.bytes", Int, "1048588", AtLeast(524288), "The buffer that the share coordinator keeps, in bytes."),
        Never("transaction.partition.verification.enable", ConfigType.Boolean, "true", Any, "Whether a partition asks if a transaction is under way before it takes its records. FlyMQ always asks."),
    ];

    private static ConfigKey Never(string name, ConfigType type, string? @default, ConfigRule rule, string about) => new(name, type, @default, rule, about) { NoEffect = true };

    private static ConfigKey NotYet(string name, ConfigType type, string? @default, ConfigRule rule, string about) => new(name, type, @default, rule, about) { NoEffectYet = true };
}
