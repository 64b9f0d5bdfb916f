using System.Text;
using FlyMQ.Hosting.Options;
using FlyMQ.Metadata.Configs;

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
            everything has its default. Comments and trailing commas are allowed. A list may be an array, `null` is the default, and `$schema` is ignored.

            ```json
            {
              "data_dir": "/srv/flymq",
              "listeners": { "clients": "localhost:9092", "network": "*:9192" },
              "advertised_listeners": { "network": "broker.example.org" },
              "security": { "protocols": { "network": "SASL_PLAINTEXT" } },
              "storage": { "sync": "commit" },
              "topics": { "retention_ms": "1d" }
            }
            ```

            Every key is also a flag and an environment variable: `storage.sync` is `--storage.sync none` and `FLYMQ_STORAGE_SYNC=none`. A flag beats
            the environment, which beats the file, which beats the default. A map (`listeners`) is written `name=address,name=address` there.

            `flymq config print` shows the effective configuration and where every value comes from. `flymq config check` reports all problems at
            once, with exit code 2. It also opens the files that a start would read, so run it as the broker's user. An unknown
            `FLYMQ_*` variable only warns, because Kubernetes sets some by itself.

            A line end after a value is dropped, and `~/` in a path is the home folder.

            A plain number has the unit that ends its key's name. Sizes may have a unit instead (`"512MiB"`): {{Quantities.SizeUnits}}.
            So may times (`"7d"`, `"1h30m"`): {{Quantities.TimeUnits}}.

            Keys with a name of Kafka's are shown under it by `DescribeConfigs`;
            the ones marked *dynamic* can be changed under that name while the broker runs (`flymq-cli cluster alter`), which then beats this
            configuration and survives restarts. Topics have [keys of their own](topic-configs.md).

            ## Memory

            FlyMQ needs a machine or container with {{MemoryDefaults.SmallestBytes >> 20}} MiB, and warns if it has less. The tables of keys show the defaults for plenty of memory. With less memory the
            broker lowers the following ones to a share of it. It never changes a value that you have set. `flymq config print` shows the values in effect.

            | key | share of the memory | default with {{MemoryDefaults.SmallestBytes >> 20}} MiB |
            |---|---|---|
            {{string.Join('\n', MemoryDefaults.Shares.Select(s => $"| `{s.Key.Name}` | 1/{s.Part} | {MemoryDefaults.SmallestBytes / s.Part >> 20} MiB |"))}}

            With a [bucket](tiering.md), the offsets get 1/{{MemoryDefaults.PartOfOffsetsWithTrash}}. That makes room for the trash of tiered topics.

            The broker closes a connection that sends a request larger than `network.socket_request_max_bytes`, and logs why. So keep a producer's `max.request.size` below it.
            kafkajs has no such setting: keep each `send()` smaller.

            [limits.md](limits.md) has the limits without a key, and what happens when memory is short.

            ## Disk

            On a small disk the broker lowers these defaults in the same way.

            | key | share of the disk | default with 256 MiB |
            |---|---|---|
            {{string.Join('\n', DiskDefaults.Shares.Select(s => $"| `{s.Key.Name}` | 1/{s.Part} | {256 / s.Part} MiB |"))}}

            ## Ports

            | port | for |
            |---|---|
            | 9092 | clients (`listeners`) |
            | 9093 | the metadata quorum, Raft (`metadata.listen`); a single node does not open it |
            | 9094 | metrics, HTTP (`observability.metrics.listen`) |
            | 9095 | health checks (`health.listen`) |
            | 8080 | the admin API, HTTP (`admin.listen`) |
            | 8081 | the schema registry, HTTP (`schemas.listen`) |

            The default listener binds 127.0.0.1 and ::1 and asks for no password. A listener that other machines reach is refused unless its clients authenticate
            (`security.protocols`) or `security.allow_anonymous` is `true`. Metrics and health checks have `security.allow_anonymous_monitoring`.

            ## Keys

            <!-- This page is made from src/FlyMQ.Hosting/Options by ConfigurationPageTests (FLYMQ_WRITE_DOCS=1 writes it). -->

            """.ReplaceLineEndings("\n"));
        foreach (var section in OptionKeys.Sections)
        {
            text.Append($"\n### {(section.Name.Length == 0 ? "At the top" : $"`{section.Name}`")}\n\n{section.About}\n\n");
            text.Append("| key | default | accepted | Kafka's name | what it does |\n|---|---|---|---|---|\n");
            foreach (var key in section.Keys.Where(key => !key.NotThereYet))
            {
                var kafka = key.KafkaName is { } name ? $"`{name}`{(key.Dynamic ? ", dynamic" : "")}" : "";
                text.Append($"| `{key.Name}` | {Code(key.DefaultText)} | {key.Accepted.Replace("|", "\\|", StringComparison.Ordinal)} | {kafka} | {About(key)} |\n");
            }

            if (section.Keys.Where(key => key.NotThereYet).Select(key => Code(key.Name)).ToList() is [_, ..] later)
            {
                text.Append($"\nAccepted, and without effect yet: {string.Join(", ", later)}.\n");
            }
        }

        return text.ToString();
    }

    // The page of the topics' keys describes them once.
    private static string About(OptionKey key) =>
        TopicConfigs.Table.Keys.FirstOrDefault(topic => topic.Documentation == key.About) is { } same ? $"The default of [`{same.Name}`](topic-configs.md)." : key.About;

    private static string Code(string value) => value.Length == 0 ? "" : $"`{value}`";
}
