using static FlyMQ.Metadata.Configs.ConfigRule;
using static FlyMQ.Metadata.Configs.ConfigType;

namespace FlyMQ.Metadata.Configs;

/// <summary>
/// The broker configurations FlyMQ has under Kafka's names. Those that are not read-only can be changed while brokers run, for one broker
/// or for all, and live in the metadata log. The defaults of topics are among them; most have the range of their topic key.
/// </summary>
public static class BrokerConfigs
{
    public static readonly ConfigTable Table = new("broker", [.. TopicDefaults(), .. GroupDefaults(), .. Own(), .. ForeignBrokerConfigs.Keys]);

    /// <summary>Every broker key that gives topics a default: type and effect are those of the topic key.</summary>
    private static IEnumerable<ConfigKey> TopicDefaults() =>
        from key in TopicConfigs.Table.Keys
        from synonym in key.BrokerSynonyms
        select new ConfigKey(
            synonym.Name,
            synonym.Factor == 1 ? key.Type : Int,
            Default(key, synonym),
            synonym.Rule ?? (synonym.Factor == 1 ? key.Rule : Any),
            $"The {key.Name} of topics that do not set it{Unit(synonym)}.")
        // The coarser units are for the configuration file alone, as in Kafka.
        { NoEffectYet = key.NoEffectYet, ReadOnly = synonym.Factor != 1 };

    /// <summary>Every broker key that gives groups a default. Kafka changes the intervals between assignments while a broker runs, and no others.</summary>
    private static IEnumerable<ConfigKey> GroupDefaults() =>
        from key in GroupConfigs.Table.Keys
        from synonym in key.BrokerSynonyms
        select new ConfigKey(synonym.Name, key.Type, key.Default, key.Rule, $"The {key.Name} of groups that do not set it.")
        {
            NoEffectYet = key.NoEffectYet, ReadOnly = !key.Name.EndsWith(".assignment.interval.ms", StringComparison.Ordinal),
        };

    // Kafka has some values in several units. The default is in the coarsest one.
    private static string? Default(ConfigKey key, BrokerSynonym synonym) =>
        !ReferenceEquals(synonym, key.BrokerSynonyms[^1]) ? null
        : synonym.Factor == 1 ? key.Default
        : (long.Parse(key.Default!, System.Globalization.CultureInfo.InvariantCulture) / synonym.Factor).ToString(System.Globalization.CultureInfo.InvariantCulture);

    private static string Unit(BrokerSynonym synonym) => synonym.Factor switch
    {
        60_000 => ", in minutes",
        3_600_000 => ", in hours",
        _ => "",
    };

    private static IEnumerable<ConfigKey> Own() =>
    [
        Fixed("advertised.listeners", List, null, Any, "The addresses clients are told, one per listener."),
        Fixed("auto.create.topics.enable", ConfigType.Boolean, "true", Any, "Whether a topic is created when a client asks for one that does not exist."),
        new ConfigKey(TieringConfigs.Backup, ConfigType.Boolean, "false", Any, "Backs up every topic without a remote.storage.enable of its own in the bucket. It is set for all brokers."),
        Fixed("broker.id", Int, "-1", Any, "This node's number; the same as node.id."),
        Fixed("broker.rack", ConfigType.String, null, Any, "The rack of this node. Replicas are spread over racks."),
        Fixed("connections.max.idle.ms", Long, "600000", Any, "A connection without a request for so long is closed, in milliseconds."),
        Fixed("connections.max.reauth.ms", Long, "0", Any, "Clients have to authenticate again after this time, in milliseconds; 0 for never."),
        new ConfigKey(Cordons.Key, List, "", Any, "With any value, such as *, the node gets no new replicas. It counts only where it is set for one node."),
        Fixed("default.replication.factor", Int, "1", Any, "Replicas of a topic that is created without saying how many."),
        Fixed("delete.topic.enable", ConfigType.Boolean, "true", Any, "Whether topics may be deleted at all."),
        new ConfigKey(ShareConfigs.DeadLetterPrefix, ConfigType.String, "dlq.", Any, "How the names of dead-letter topics have to begin."),
        Fixed("fetch.max.bytes", Int, "57671680", AtLeast(1024), "The most bytes one Fetch is answered with, whatever the client asks for."),
        new ConfigKey("follower.replication.throttled.rate", Long, null, AtLeast(0), "The most bytes a second that throttled replicas fetch while they are not in sync."),
        Fixed("group.consumer.assignors", List, "uniform,range", ListOf("uniform", "range"), "The assignors of consumer groups. The first is the default."),
        Fixed("group.consumer.max.assignment.interval.ms", Int, "15000", AtLeast(0), "The highest consumer.assignment.interval.ms of a group."),
        Fixed("group.consumer.max.heartbeat.interval.ms", Int, "15000", AtLeast(1), "The highest consumer.heartbeat.interval.ms of a group."),
        Fixed("group.consumer.max.session.timeout.ms", Int, "60000", AtLeast(1), "The highest consumer.session.timeout.ms of a group."),
        Fixed("group.consumer.max.size", Int, "2147483647", AtLeast(1), "The most members of one consumer group."),
        Fixed("group.consumer.migration.policy", ConfigType.String, "bidirectional", OneOf("disabled", "downgrade", "upgrade", "bidirectional"), "The directions in which a group with members may change its protocol."),
        Fixed("group.consumer.min.assignment.interval.ms", Int, "0", AtLeast(0), "The lowest consumer.assignment.interval.ms of a group."),
        Fixed("group.consumer.min.heartbeat.interval.ms", Int, "500", AtLeast(1), "The lowest consumer.heartbeat.interval.ms of a group."),
        Fixed("group.consumer.min.session.timeout.ms", Int, "45000", AtLeast(1), "The lowest consumer.session.timeout.ms of a group."),
        Fixed("group.coordinator.rebalance.protocols", List, "classic,consumer", ListOf("classic", "consumer"), "The group protocols this broker speaks."),
        Fixed("group.initial.rebalance.delay.ms", Int, "3000", Any, "How long a new classic group waits for more members before its first rebalance, in milliseconds."),
        Fixed("group.max.session.timeout.ms", Int, "1800000", Any, "The longest session timeout a group member may ask for, in milliseconds."),
        Fixed("group.max.size", Int, "2147483647", AtLeast(1), "The most members of one classic group."),
        Fixed("group.min.session.timeout.ms", Int, "6000", Any, "The shortest session timeout a group member may ask for, in milliseconds."),
        Fixed("group.share.max.delivery.count.limit", Int, "10", AtLeast(2), "The highest share.delivery.count.limit of a group."),
        Fixed("group.share.max.heartbeat.interval.ms", Int, "15000", AtLeast(1), "The highest share.heartbeat.interval.ms of a group."),
        Fixed("group.share.max.partition.max.record.locks", Int, "4000", AtLeast(1), "The highest share.partition.max.record.locks of a group."),
        Fixed("group.share.max.record.lock.duration.ms", Int, "60000", AtLeast(1), "The highest share.record.lock.duration.ms of a group."),
        Fixed("group.share.max.session.timeout.ms", Int, "60000", AtLeast(1), "The highest share.session.timeout.ms of a group."),
        Fixed("group.share.max.share.sessions", Int, "2000", AtLeast(1), "The most share sessions of one broker."),
        Fixed("group.share.max.size", Int, "200", AtLeast(1), "The most members of one share group."),
        Fixed("group.share.min.delivery.count.limit", Int, "2", AtLeast(2), "The lowest share.delivery.count.limit of a group."),
        Fixed("group.share.min.heartbeat.interval.ms", Int, "5000", AtLeast(1), "The lowest share.heartbeat.interval.ms of a group."),
        Fixed("group.share.min.partition.max.record.locks", Int, "100", AtLeast(1), "The lowest share.partition.max.record.locks of a group."),
        Fixed("group.share.min.record.lock.duration.ms", Int, "15000", AtLeast(1), "The lowest share.record.lock.duration.ms of a group."),
        Fixed("group.share.min.session.timeout.ms", Int, "45000", AtLeast(1), "The lowest share.session.timeout.ms of a group."),
        Fixed("inter.broker.listener.name", ConfigType.String, null, Any, "The listener brokers reach each other by."),
        new ConfigKey("leader.replication.throttled.rate", Long, null, AtLeast(0), "The most bytes a second that throttled replicas send to followers that are not in sync."),
        Fixed("listener.security.protocol.map", ConfigType.String, "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", Any, "The security protocol of each listener name."),
        Fixed("listeners", List, "PLAINTEXT://:9092", Any, "The addresses on which this broker listens."),
        new ConfigKey("log.cleaner.backoff.ms", Long, "15000", AtLeast(0), "How often the broker looks for compacted logs to clean, in milliseconds."),
        new ConfigKey("log.cleaner.dedupe.buffer.size", Long, "134217728", Any, "Memory for the cleaner's map of keys, in bytes. Less than 64 KiB counts as 64 KiB."),
        new ConfigKey("log.cleaner.io.max.bytes.per.second", ConfigType.Double, "1.7976931348623157E308", Any, "The most bytes a second that the cleaner reads and writes; 0 for no limit."),
        Fixed("log.dir", List, null, Any, "The folder of all data; the same as log.dirs."),
        Fixed("log.dirs", List, null, Any, "The folder of all data."),
        Fixed("log.retention.check.interval.ms", Long, "300000", AtLeast(1), "How often segments past their retention are looked for, in milliseconds."),
        // Kafka accepts 0 too. Nobody could connect to change it back, not even after a restart.
        new ConfigKey("max.connections", Int, "2147483647", AtLeast(1), "The most connections of clients at one time."),
        new ConfigKey("max.connections.per.ip", Int, "2147483647", AtLeast(1), "The most connections from one address at one time."),
        Fixed("max.incremental.fetch.session.cache.slots", Int, "1000", AtLeast(0), "The most fetch sessions kept at one time."),
        Fixed("max.request.partition.size.limit", Int, "2000", AtLeast(1), "The most partitions one answer of DescribeTopicPartitions has."),
        Fixed("node.id", Int, "0", AtLeast(0), "This node's number."),
        Fixed("num.partitions", Int, "1", AtLeast(1), "Partitions of a topic that is created without saying how many."),
        Fixed("offset.metadata.max.bytes", Int, "4096", Any, "The longest text that may accompany a committed offset, in bytes."),
        Fixed("transaction.max.timeout.ms", Int, "900000", AtLeast(1), "The longest time-out that a producer may ask for its transactions, in milliseconds."),
        Fixed("transaction.state.log.num.partitions", Int, "50", AtLeast(1), "Partitions of __transaction_state."),
        Fixed("transactional.id.expiration.ms", Int, "604800000", AtLeast(1), "A transactional id without a transaction is forgotten after so many milliseconds."),
        Fixed("offsets.commit.timeout.ms", Int, "5000", AtLeast(1), "How long an offset commit waits for its replicas, in milliseconds."),
        Fixed("offsets.retention.check.interval.ms", Long, "600000", AtLeast(1), "How often expired offsets are looked for, in milliseconds."),
        Fixed("offsets.retention.minutes", Int, "10080", AtLeast(1), "Offsets of a group without members expire after so many minutes."),
        Fixed("offsets.topic.num.partitions", Int, "50", AtLeast(1), "Partitions of __consumer_offsets."),
        Fixed("offsets.topic.replication.factor", Short, "3", AtLeast(1), "Replicas of __consumer_offsets, or one per node where there are fewer nodes."),
        Fixed("offsets.topic.segment.bytes", Int, "104857600", AtLeast(1), "The segment.bytes of __consumer_offsets."),
        Fixed("process.roles", List, "broker,controller", ListOf("broker", "controller"), "The roles of this node."),
        new ConfigKey("producer.id.expiration.ms", Int, "86400000", AtLeast(1), "A producer id that wrote nothing for so long is forgotten, in milliseconds. Less than two minutes counts as two minutes."),
        Fixed("queued.max.request.bytes", Long, "-1", Any, "The most bytes of requests in flight, of all connections together."),
        Fixed("quota.window.num", Int, "11", AtLeast(1), "The windows that quotas of clients look back on."),
        Fixed("quota.window.size.seconds", Int, "1", AtLeast(1), "The length of such a window, in seconds."),
        Fixed("replica.lag.time.max.ms", Long, "30000", Any, "A follower that is behind for so long leaves the in-sync set, in milliseconds."),
        Fixed("sasl.enabled.mechanisms", List, "GSSAPI", Any, "The ways in which clients can authenticate."),
        Fixed("sasl.oauthbearer.expected.audience", List, "", Any, "The audience that every OAuth token has to be for."),
        Fixed("sasl.oauthbearer.expected.issuer", ConfigType.String, null, Any, "The issuer that every OAuth token has to name."),
        Fixed("sasl.oauthbearer.jwks.endpoint.url", ConfigType.String, null, Any, "The address of the keys that check OAuth tokens."),
        Fixed("sasl.oauthbearer.sub.claim.name", ConfigType.String, "sub", Any, "The claim of an OAuth token that names the user."),
        Fixed("sasl.server.max.receive.size", Int, "524288", Any, "The largest request of a client that has not authenticated, in bytes."),
        Fixed("socket.request.max.bytes", Int, "104857600", AtLeast(1), "The largest request, in bytes; a larger one closes its connection."),
        Fixed("ssl.client.auth", ConfigType.String, "none", OneOf("required", "requested", "none"), "Whether clients of an SSL listener show a certificate."),
        Fixed("ssl.principal.mapping.rules", ConfigType.String, "DEFAULT", Any, "Make the user's name of the subject of a client's certificate."),
        Fixed("telemetry.max.bytes", Int, "1048576", AtLeast(1), "The most bytes of one push of a client's own metrics."),
    ];

    private static ConfigKey Fixed(string name, ConfigType type, string? @default, ConfigRule rule, string about, bool noEffect = false) =>
        new(name, type, @default, rule, about) { ReadOnly = true, NoEffectYet = noEffect };
}
