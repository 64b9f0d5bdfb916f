using System.Globalization;
using System.Text;
using FlyMQ.Broker;
using FlyMQ.Hosting.Options;
using FlyMQ.Partitions;

namespace FlyMQ.Server.Tests.Options;

/// <summary>Makes docs/configuration.md from the keys' declarations.</summary>
internal static class ConfigurationPage
{
    public static string Path { get; } = System.IO.Path.Combine(Repository.Root, "docs", "configuration.md");

    public static string Render()
    {
        var text = new StringBuilder();
        text.Append($$"""
            # Configuration

            One JSON file: `--config FILE`, else the file that `FLYMQ_CONFIG` names, else `./flymq.json`, else `/etc/flymq/flymq.json`; without a file
            everything has its default. Comments and trailing commas are allowed.

            ```json
            {
              "data_dir": "/srv/flymq",
              "listeners": { "clients": "localhost:9092", "network": "*:9192" },
              "advertised_listeners": { "network": "broker.example.org" },
              "security": { "protocols": { "network": "SASL_PLAINTEXT" } },
              "storage": { "sync": "commit" },
              "topics": { "retention_ms": 86400000 }
            }
            ```

            Every key is also a flag and an environment variable: `storage.sync` is `--storage.sync none` and `FLYMQ_STORAGE_SYNC=none`. A flag beats
            the environment, which beats the file, which beats the default. A map (`listeners`) is written `name=address,name=address` there.

            `flymq config print` shows the effective configuration and where every value comes from, `flymq config check` only checks. All problems
            are reported at once, each with the key, the value, the accepted values and the nearest known key, and the exit code is 2. An unknown
            `FLYMQ_*` variable only warns, because Kubernetes sets some by itself.

            Sizes are in bytes, times in milliseconds unless the name says otherwise. Keys with a name of Kafka's are shown under it by `DescribeConfigs`;
            the ones marked *dynamic* can be changed under that name while the broker runs (`kafka-configs.sh --alter`), which then beats this
            configuration and survives restarts. Topics have [keys of their own](topic-configs.md).

            ## Memory

            FlyMQ needs a machine or container with {{MemoryDefaults.SmallestBytes >> 20}} MiB, and warns if it has less. The tables of keys show the defaults for plenty of memory. With less memory the
            broker lowers the following ones to a share of it. It never changes a value that you have set. `flymq config print` shows the values in effect.

            | key | share of the memory | default with {{MemoryDefaults.SmallestBytes >> 20}} MiB |
            |---|---|---|
            {{string.Join('\n', MemoryDefaults.Shares.Select(s => $"| `{s.Key.Name}` | 1/{s.Part} | {MemoryDefaults.SmallestBytes / s.Part >> 20} MiB |"))}}

            The broker closes a connection that sends a request larger than `network.socket_request_max_bytes`, and logs why. So keep a producer's `max.request.size` below it.
            kafkajs has no such setting: keep each `send()` smaller.

            Some limits have no key, and follow the memory too:

            | limit | with {{MemoryDefaults.SmallestBytes >> 20}} MiB | with 4 GiB |
            |---|---|---|
            {{Row("partitions", memory => new StateLimits(memory).Image.Partitions)}}
            {{Row("MiB of configurations, users and quotas", memory => new StateLimits(memory).Image.ConfigBytes >> 20)}}
            {{Row("MiB of access rules, about 2,500 ordinary ones each", memory => new WorkLimits(memory, Cores: 2).AclBytes >> 20)}}
            {{Row("segments, above which a log with three begins the next only when the last is full", memory => new StateLimits(memory).Limit(new Storage.LogStoreOptions { DataDir = "" }).SmallSegments)}}
            {{Row("KiB of unused member ids in each of 50 partitions of `__consumer_offsets`, about one id each; more partitions share that", memory => new StateLimits(memory).Limit(new Broker.Coordinators.CoordinatorOptions()).Groups.UnusedBytes >> 10)}}
            {{Row("positions of groups whose lag in time is known", memory => new WorkLimits(memory, Cores: 2).LagPositions)}}
            {{Row("pairs of a group and a topic with their own counters of fetches, commits and lost records", memory => new StateLimits(memory).Limit(MeasuringLimits.None).MaxPairs)}}
            {{Row("idempotent producers before new ones are rationed, counted once in each partition that they write to", memory => new StateLimits(memory).ProducersOfNode)}}
            {{Row("idempotent producers that each partition accepts in any case", memory => new StateLimits(memory).Limit(new Partitions.ProducerOptions()).SureProducers)}}
            {{Row("idle connections without TLS, by the default of `network.connection_memory_bytes`; a fifth as many with TLS", memory => new WorkLimits(memory, Cores: 2).ConnectionBytes / (24 << 10))}}
            {{Row("MiB for the objects of produces with more than about 40 partitions; half of `network.connection_memory_bytes`, on top of it", memory => (new WorkLimits(memory, Cores: 2).ConnectionBytes / 2) >> 20)}}
            {{Row("partitions in all fetch sessions", memory => new WorkLimits(memory, Cores: 2).SessionPartitions)}}
            {{Row("MiB of one answer, without its records", memory => new WorkLimits(memory, Cores: 2).AnswerBytes >> 20)}}
            {{Row("Mi characters of text in an answer to DescribeConfigs, CreateTopics or DeleteAcls", memory => new WorkLimits(memory, Cores: 2).AnswerTextLength >> 20)}}
            {{Row("MiB of one address's requests that wait for the group coordinator", memory => new WorkLimits(memory, Cores: 2).GroupBacklogBytes >> 20)}}
            {{Row("MiB of changes that wait for the audit trail; small and large ones each have this much", memory => new StateLimits(memory).Limit(new Security.Audit.AuditOptions { Folder = "" }).WaitingChangeBytes >> 20)}}
            {{Row("elements in all arrays of a request", memory => new WorkLimits(memory, Cores: 2).RequestElements)}}
            {{Row("MiB of a decompressed batch", memory => new WorkLimits(memory, Cores: 2).OpenedBytes >> 20)}}
            {{Row("MiB that a batch may grow to when the broker changes its compression", memory => new WorkLimits(memory, Cores: 2).RewrittenBytes >> 20)}}

            The system keeps memory for sockets too, and a container may be charged for it. The broker [limits that memory](decisions/0035-sockets-have-a-share-of-the-memory.md), but not below 200 KiB for a busy connection.
            So set `network.max_connections` if a small container may get more than a few hundred busy clients.

            What clients leave in the broker for good, such as partitions and offsets, fits the memory even if all of its limits are reached. That holds for the defaults: if you raise one limit, lower another. The broker warns at its start if they do not fit.
            Partitions of deleted topics count towards the limit until their logs are gone. New topics that do not fit meanwhile get KAFKA_STORAGE_ERROR, and can be asked for again.
            Full segments have no limit but the disk. Each takes about a KiB of memory.
            Requests take memory on top of it, so the broker [measures what it uses](decisions/0036-the-broker-measures-its-memory.md):

            - A large request waits until its memory is free. So do a search by time, a listing for administrators, and a batch that is compressed unusually well. After ten seconds a batch gets REQUEST_TIMED_OUT, and a search OFFSET_NOT_AVAILABLE. Other requests lose their connection, and the broker logs why.
            - Above five eighths of the memory, or while such a request waits, the broker logs "Memory is low". Requests, answers and tails then get a quarter of their limits, also of those that you have set.
              That slows producers down, and refuses none.
            - If more than 13/16 of the memory stay in use after a collection, the broker logs "Memory is exhausted". Requests of up to 64 KiB then share 1.6 MiB a second for each 512 MiB of memory, in equal parts for each address.
              The rate falls to a sixty-fourth of that as the memory fills further. Produces do not count.

            A start loads all partitions and committed offsets, whatever the limits are. So a data folder that was filled on a large machine may not open on a small one. Nothing is lost:
            start the broker again with more memory.

            ## Threads

            A limit on threads (`TasksMax`, `pids.max`) should allow at least 512, or six for each core if that is more. The .NET runtime ends the broker if its thread pool cannot start a thread.

            ## Ports

            | port | for |
            |---|---|
            | 9092 | clients (`listeners`) |
            | 9093 | the metadata quorum, Raft (`metadata.listen`); a single node does not open it |
            | 9094 | metrics, HTTP (`observability.metrics.listen`) |
            | 9095 | health checks (`health.listen`) |
            | 8080 | the admin API, HTTP (`admin.listen`) |

            The default listener binds 127.0.0.1 and ::1 and asks for no password. A listener that other machines reach is refused unless its clients authenticate
            (`security.protocols`) or `security.allow_anonymous` is `true`.

            ## Keys

            <!-- From here on made from src/FlyMQ.Server/Options by ConfigurationPageTests (FLYMQ_WRITE_DOCS=1 writes it). -->

            """.ReplaceLineEndings("\n"));
        foreach (var section in OptionKeys.Sections)
        {
            text.Append($"\n### {(section.Name.Length == 0 ? "At the top" : $"`{section.Name}`")}\n\n{section.About}\n\n");
            text.Append("| key | default | accepted | Kafka's name | what it does |\n|---|---|---|---|---|\n");
            foreach (var key in section.Keys)
            {
                var kafka = key.KafkaName is { } name ? $"`{name}`{(key.Dynamic ? ", dynamic" : "")}" : "";
                var later = key.NotThereYet && !key.About.EndsWith("No effect yet.", StringComparison.Ordinal) ? " No effect yet." : "";
                text.Append($"| `{key.Name}` | {Code(key.DefaultText)} | {key.Accepted.Replace("|", "\\|", StringComparison.Ordinal)} | {kafka} | {key.About}{later} |\n");
            }
        }

        return text.ToString();
    }

    private static string Row(string name, Func<long, long> limit) =>
        string.Create(CultureInfo.InvariantCulture, $"| {name} | {limit(MemoryDefaults.SmallestBytes):N0} | {limit(4L << 30):N0} |");

    private static string Code(string value) => value.Length == 0 ? "" : $"`{value}`";
}
