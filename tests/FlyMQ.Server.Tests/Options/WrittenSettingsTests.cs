using System.Net;
using System.Text;
using FlyMQ.Hosting.Options;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Options;

/// <summary>Values and files as people, editors and other tools write them.</summary>
public sealed class WrittenSettingsTests
{
    [Theory]
    [InlineData("topics.retention_ms", "7d", "604800000")]
    [InlineData("topics.retention_ms", "8.64e7", "86400000")]
    [InlineData("topics.segment_bytes", "1048576.0", "1048576")]
    [InlineData("storage.min_free_bytes", "512MiB", "536870912")]
    [InlineData("storage.min_free_bytes", "1.5 GB", "1500000000")]
    [InlineData("storage.journal_bytes", "2Gi", "2147483648")]
    [InlineData("replication.scrub_bytes_per_second", "1MiB", "1048576")]
    [InlineData("health.memory_limit_mb", "2GiB", "2048")]
    [InlineData("shutdown.timeout_ms", "1m30s", "90000")]
    [InlineData("quotas.window_size_seconds", "2min", "120")]
    [InlineData("offsets.retention_minutes", "1w", "10080")]
    [InlineData("audit.retention_days", "48h", "2")]
    [InlineData("logging.level", "WARN", "warning")]
    [InlineData("storage.sync", "\"none\"\r", "none")]
    [InlineData("node.id", "'3'", "3")]
    [InlineData("security.admin_password", "pass word\r\n", "pass word")]
    [InlineData("security.tls.key_password", "secret\n", "secret")]
    [InlineData("data_dir", "/srv/flymq\r", "/srv/flymq")]
    [InlineData("data_dir", "\"/srv/flymq\" ", "/srv/flymq")]
    [InlineData("data_dir", "~/flymq", "/home/anna/flymq")]
    [InlineData("security.tls.key_file", "~/a.key", "/home/anna/a.key")]
    [InlineData("authorization.super_users", "User:admin, User:ops", "User:admin;User:ops")]
    [InlineData("authorization.super_users", "User:CN=a,OU=b,User:admin", "User:CN=a,OU=b;User:admin")]
    [InlineData("authorization.super_users", @"User:CN=a\,User:admin", @"User:CN=a\,User:admin")]
    public void A_value_means_the_same_in_a_file_a_variable_and_a_flag(string key, string written, string meant)
    {
        (string, string) home = ("HOME", "/home/anna");
        EffectiveConfig[] sources =
        [
            Load($"{{ \"{key}\": \"{System.Text.Json.JsonEncodedText.Encode(written)}\" }}", [home]),
            Load(null, [home, (OptionKeys.Find(key)!.EnvironmentName, written)]),
            Load(null, [home], (key, written)),
        ];
        Assert.All(sources, loaded =>
        {
            Assert.Empty(loaded.Problems);
            Assert.Empty(loaded.Warnings);
            Assert.Equal(meant, TextOf(loaded, key));
        });
    }

    [Fact]
    public void The_short_variable_of_the_password_loses_its_line_end() =>
        Assert.Equal("secret", Load(null, [("FLYMQ_ADMIN_PASSWORD", "secret\n")]).Options!.AdminPassword);

    [Theory]
    [InlineData("storage.min_free_bytes", "512M", "units: B, KiB, MiB")]
    [InlineData("storage.min_free_bytes", "7d", "counts whole bytes")]
    [InlineData("topics.retention_ms", "1M", "units: ms, s, m, h, d, w")]
    [InlineData("topics.retention_ms", "999999999999999w", "not accepted")]
    [InlineData("audit.retention_days", "36h", "counts whole days")]
    [InlineData("shutdown.timeout_ms", "30.000", "not accepted")]
    [InlineData("topics.num_partitions", "4s", "not accepted")]
    [InlineData("data_dir", "~/flymq", "HOME is not set")]
    [InlineData("data_dir", "$HOME/flymq", "only a shell expands")]
    [InlineData("listeners", "a=broker:9092", "the host name broker has no address")]
    [InlineData("listeners", "PLAINTEXT://localhost:9092", """{ "plaintext": "localhost:9092" }""")]
    [InlineData("listeners", "SSL://:9094,CONTROLLER://:9093", "--listeners ssl=*:9094 (")]
    [InlineData("listeners", "a=SASL_SSL://localhost:9092", "--security.protocols a=SASL_SSL")]
    [InlineData("advertised_listeners", "CLIENTS://b:9092", "--advertised_listeners clients=b:9092")]
    [InlineData("security.protocols", "CLIENTS:SASL_PLAINTEXT", "--security.protocols clients=SASL_PLAINTEXT")]
    public void A_value_that_is_unclear_is_refused_with_the_cause(string key, string written, string cause) =>
        Assert.Contains(cause, Problem(null, (key, written)), StringComparison.Ordinal);

    [Theory]
    [InlineData("authorization.super_users", "User:admin,ops", "may match nobody")]
    [InlineData("authorization.super_users", "User:admin User:ops", "may match nobody")]
    [InlineData("authorization.super_users", "user:admin", "may match nobody")]
    [InlineData("authorization.super_users", "", "admin is no super user")]
    [InlineData("security.admin_password", "\"secret\"", "part of the value")]
    public void A_doubtful_value_is_kept_with_a_warning(string key, string written, string warning)
    {
        var loaded = Load(null, null, (key, written));
        Assert.Equal(written, TextOf(loaded, key));
        Assert.Contains(warning, Assert.Single(loaded.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("~/flymq")]
    [InlineData("/srv/flymq\r")]
    [InlineData("/a,/b")]
    public void A_folder_that_an_earlier_start_made_under_an_odd_name_stays_in_use(string folder)
    {
        var machine = Surroundings.None with { Exists = path => path == folder };
        var loaded = OptionsLoader.Load([new("data_dir", folder)], [new("HOME", "/h")], null, surroundings: machine);
        Assert.Equal(folder, loaded.Options!.DataDir);
        Assert.Contains("used as it is written", Assert.Single(loaded.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("security.sasl_mechanisms", """["SCRAM-SHA-256", "PLAIN"]""", "SCRAM-SHA-256,PLAIN")]
    [InlineData("authorization.super_users", """["User:CN=a,OU=b", "User:c"]""", "User:CN=a,OU=b;User:c")]
    [InlineData("topics.cleanup_policy", """["compact", "delete"]""", "compact,delete")]
    [InlineData("topics.segment_bytes", "2.097152e6", "2097152")]
    [InlineData("topics.auto_create", "\"false\"", "false")]
    [InlineData("topics.num_partitions", "null", "1")]
    public void A_file_has_arrays_for_lists_and_null_for_the_default(string key, string json, string meant)
    {
        var loaded = Load($$"""{ "$schema": "s.json", "node": null, "{{key}}": {{json}} }""");
        Assert.Empty(loaded.Problems);
        Assert.Equal(meant, TextOf(loaded, key));
    }

    [Fact]
    public void An_entry_of_a_JSON_object_needs_no_escapes()
    {
        var options = Accepted(
            """
            {
              "observability": { "tracing": { "resource_attributes": { "a": "x,b=y", "c": "1%2C2", "d": null } } },
              "authorization": { "enabled": true, "roles": { "User:CN=ben,O=shop": ["producer", "consumer"] } }
            }
            """
        );
        Assert.Equal(["a: x,b=y", "c: 1,2"], options.Tracing.ResourceAttributes.Select(e => $"{e.Key}: {e.Value}"));
        var flagged = Accepted(
            null,
            ("authorization.enabled", "true"),
            ("authorization.roles", "User:CN%3Dben%2CO%3Dshop=producer+consumer")
        );
        Assert.NotEmpty(flagged.Authorization!.OfRoles);
        Assert.Equal(flagged.Authorization.OfRoles.ToList(), options.Authorization!.OfRoles.ToList());
    }

    [Theory]
    [InlineData("utf-16", true)]
    [InlineData("utf-8", false)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-32", true)]
    public void A_file_may_be_in_any_encoding_of_Unicode(string name, bool hasMark)
    {
        var bytes = Encoding.GetEncoding(name).GetBytes((hasMark ? "\uFEFF" : "") + """{ "node": { "rack": "ö" } }""");
        Assert.Equal("ö", OptionsLoader.Load([], [], new ConfigFile(FileName, bytes)).Options!.Node.Rack);
    }

    [Theory]
    [InlineData(" \r\n", "the file is empty")]
    [InlineData("/* later */", "only comments")]
    [InlineData("# ours\nsecurity:\n  admin_password: hunter2\n", "is YAML")]
    [InlineData("[security]\nadmin_password = \"hunter2\"\n", "is TOML or INI")]
    [InlineData("export FLYMQ_ADMIN_PASSWORD=hunter2\n", "environment variables")]
    [InlineData("# ours\n{}", "comments with //")]
    [InlineData("{ “node”: {} }", "typographic")]
    [InlineData(
        "{ \"storage\": { \"sync\": none }, \"security\": { \"admin_password\": \"hunter2\" } }",
        "double quotes"
    )]
    [InlineData("{ \"ssl.truststore.password\": \"hunter2\" }", "unknown key")]
    [InlineData(
        "{ \"observability.tracing.headers\": { \"a\": { \"b\": \"hunter2\" } } }",
        "in place of a single value"
    )]
    public void A_file_that_cannot_be_read_says_why_and_shows_no_secret(string file, string cause)
    {
        Assert.Contains(cause, Problem(file), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", Problem(file), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "log.retention.hours": 168 }""", "key is topics.retention_ms, in milliseconds or with a unit")]
    [InlineData("""{ "topics": { "log.roll.hours": 1 } }""", "key is topics.segment_ms, in milliseconds")]
    [InlineData("""{ "super.users": "User:a" }""", "key is authorization.super_users (")]
    [InlineData("""{ "data_dir": "/a,/b" }""", "is a list, and a broker has one data folder")]
    public void A_setting_as_Kafka_has_it_is_refused_with_ours(string file, string advice) =>
        Assert.Contains(advice, Problem(file), StringComparison.Ordinal);

    [Theory]
    [InlineData("iso-8859-1", "is not UTF-8 in line 2")]
    [InlineData("utf-16", "UTF-16 without a byte order mark")]
    public void Another_encoding_is_not_guessed(string name, string cause)
    {
        var file = new ConfigFile(FileName, Encoding.GetEncoding(name).GetBytes("{\n\"node\": { \"rack\": \"ö\" } }"));
        Assert.Contains(cause, Assert.Single(OptionsLoader.Load([], [], file).Problems).What, StringComparison.Ordinal);
    }

    [Fact]
    public void Kafkas_properties_get_our_key_for_each_line_and_no_value_is_shown()
    {
        var problems = Load(
            "node.id=4\r\n# Logs\r\nlog.retention.hours = 1\r\nssl.key.password=hunter2\\\r\n hunter.3=\r\nnum.io.threads=8"
        ).Problems;
        Assert.StartsWith("flymq.json (file): has the format of Kafka's server.properties", $"{problems[0]}");
        Assert.Equal(
            [
                "node.id (flymq.json:1): FlyMQ's key is node.id",
                "log.retention.hours (flymq.json:3): FlyMQ's key is topics.retention_ms, in milliseconds or with a unit: ms, s, m, h, d, w",
                "ssl.key.password (flymq.json:4): FlyMQ's key is security.tls.key_password",
                "num.io.threads (flymq.json:6): FlyMQ has no such key",
            ],
            problems.Skip(1).Select(problem => $"{problem}")
        );
    }

    [Theory]
    [InlineData("127.0.1.1", true)]
    [InlineData("192.0.2.7", false)]
    public void A_host_name_is_judged_by_its_addresses(string address, bool isAccepted)
    {
        var machine = Surroundings.None with { Resolve = _ => [IPAddress.IPv6Loopback, IPAddress.Parse(address)] };
        var loaded = OptionsLoader.Load([new("listeners", "a=broker:9092")], [], null, surroundings: machine);
        if (!isAccepted)
        {
            Assert.Contains("without authentication", Assert.Single(loaded.Problems).What, StringComparison.Ordinal);
            return;
        }

        var listener = Assert.Single(loaded.Options!.Listeners);
        Assert.Equal((address, "broker"), ($"{listener.Binding.Address}", listener.Advertised.Host));
    }

    private static string TextOf(EffectiveConfig loaded, string key) =>
        loaded.Entries.Single(e => e.Key.Name == key).Text;
}
