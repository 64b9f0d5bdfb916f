using FlyMQ.Hosting.Options;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Options;

public sealed class OptionsLoaderTests
{
    [Fact]
    public void Without_any_source_every_value_is_the_default()
    {
        var loaded = Load();
        Assert.Empty(loaded.Problems);
        Assert.Empty(loaded.Warnings);
        Assert.All(loaded.Entries, e => Assert.Equal("default", e.Source));

        var options = loaded.Options!;
        Assert.Equal("/var/lib/flymq", options.DataDir);
        Assert.Equal(SyncMode.Commit, options.Storage.Sync);
        var listener = Assert.Single(options.Listeners);
        Assert.Equal("localhost:9092", listener.Address.ToString());
        Assert.Equal(["127.0.0.1", "::1"], listener.Address.Addresses.Select(a => a.ToString()));
        Assert.Equal(listener.Name, options.KafkaBrokerConfigs["inter.broker.listener.name"], ignoreCase: true);
        Assert.Equal(9093, options.Metadata.Listen.Port);
    }

    [Fact]
    public void Options_made_without_the_loader_have_the_same_defaults()
    {
        var loaded = Load().Options!;
        var made = new BrokerOptions();
        Assert.Equal(loaded.Listeners, made.Listeners);
        Assert.Equal(loaded.KafkaBrokerConfigs, made.KafkaBrokerConfigs);
        // The lists compare by identity; the rest of the record by value.
        Assert.Equal(loaded, made with { Listeners = loaded.Listeners, KafkaBrokerConfigs = loaded.KafkaBrokerConfigs });
    }

    [Fact]
    public void A_flag_beats_the_environment_which_beats_the_file_which_beats_the_default()
    {
        const string file = """{ "node": { "id": 2, "rack": "file" }, "storage": { "sync": "none" } }""";
        var loaded = Load(file, [("FLYMQ_NODE_ID", "3"), ("FLYMQ_NODE_RACK", "environment")], ("node.id", "4"));
        Assert.Empty(loaded.Problems);
        Assert.Equal(4, loaded.Options!.Node.Id);
        Assert.Equal("environment", loaded.Options.Node.Rack);
        Assert.Equal(SyncMode.None, loaded.Options.Storage.Sync);

        string Source(string key) => loaded.Entries.Single(e => e.Key.Name == key).Source;
        Assert.Equal("flag --node.id", Source("node.id"));
        Assert.Equal("environment FLYMQ_NODE_RACK", Source("node.rack"));
        Assert.Equal("flymq.json:1:53", Source("storage.sync"));
        Assert.Equal("default", Source("data_dir"));
    }

    [Fact]
    public void The_data_folder_of_run_sh_gives_way_to_every_folder_that_is_named()
    {
        (string, string) fromScript = ("FLYMQ_DEFAULT_DATA_DIR", "/clone/data");
        Assert.Equal("/clone/data", Load(null, [fromScript]).Options!.DataDir);
        Assert.Equal("/file", Load("""{ "data_dir": "/file" }""", [fromScript]).Options!.DataDir);
        Assert.Equal("/variable", Load(null, [fromScript, ("FLYMQ_DATA_DIR", "/variable")]).Options!.DataDir);
        Assert.Equal("/flag", Load(null, [fromScript], ("data_dir", "/flag")).Options!.DataDir);
    }

    [Fact]
    public void Every_default_is_accepted_by_its_own_key()
    {
        Assert.All(OptionKeys.All, key =>
        {
            Assert.True(key.TryRead(key.DefaultText, out var value), $"{key} = {key.DefaultText}");
            Assert.Equal(key.DefaultText, key.WriteValue(value));
        });
    }

    [Fact]
    public void Names_flags_variables_and_kafkas_names_are_unambiguous()
    {
        Assert.Distinct(OptionKeys.All.Select(k => k.Name));
        Assert.Distinct(OptionKeys.All.Select(k => k.EnvironmentName));
        Assert.Distinct(OptionKeys.All.Where(k => k.KafkaName is not null).Select(k => k.KafkaName));
        Assert.All(OptionKeys.All, k => Assert.Matches("^([a-z0-9]+\\.)*[a-z0-9_]+$", k.Name));
    }

    [Fact]
    public void All_problems_are_found_at_once_each_with_key_value_range_and_nearest_key()
    {
        const string file = """
            {
              "storage": { "snyc": "commit", "sync_interval_ms": true },
              "stoarge": { "sync": "none" },
              "topics": { "num_partitions": 0, "retention_ms": -2 }
            }
            """;
        var loaded = Load(file, [("FLYMQ_NODE_ID", "-1")], ("logging.level", "loud"), ("log.retention.ms", "5"));
        Assert.Null(loaded.Options);
        Assert.Equal(
            [
                "storage.snyc = \"commit\" (flymq.json:2:16): unknown key; the nearest known key is storage.sync (accepted: commit, interval, none)",
                "storage.sync_interval_ms = \"true\" (flymq.json:2:34): must be a JSON number; accepted: a whole number, 1 to 3600000",
                "stoarge (flymq.json:3:3): unknown section; the nearest known one is storage",
                "log.retention.ms = \"5\" (flag --log.retention.ms): unknown key; the nearest known key is topics.retention_ms, in milliseconds or with a unit: ms, s, m, h, d, w (accepted: [-1,...])",
                "topics.num_partitions = \"0\" (flymq.json:4:15): not accepted; accepted: a whole number, 1 to 100000",
                "topics.retention_ms = \"-2\" (flymq.json:4:36): not accepted; accepted: [-1,...]",
                "node.id = \"-1\" (environment FLYMQ_NODE_ID): not accepted; accepted: a whole number, 0 or more",
                "logging.level = \"loud\" (flag --logging.level): not accepted; accepted: trace, debug, info, warning, error, critical, none",
            ],
            loaded.Problems.Select(p => p.ToString()));
    }

    [Fact]
    public void A_retention_time_below_minus_one_is_refused() => Assert.Equal(
        "topics.retention_ms = \"-2\" (flymq.json:1:15): not accepted; accepted: [-1,...]", Assert.Single(Load("""{ "topics": { "retention_ms": -2 } }""", []).Problems).ToString());

    [Fact]
    public void A_wrong_value_is_a_problem_even_where_a_stronger_source_overrules_it()
    {
        Assert.StartsWith("node.id = \"-1\" (flymq.json:", Problem("""{ "node": { "id": -1 } }""", ("node.id", "1")), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_variable_only_warns()
    {
        var loaded = Load(null, [("FLYMQ_SERVICE_HOST", "10.0.0.1"), ("FLYMQ_STORAGE_SNYC", "none"), ("PATH", "/bin")]);
        Assert.Empty(loaded.Problems);
        Assert.Equal(2, loaded.Warnings.Count);
        Assert.Contains(loaded.Warnings, w => w.Contains("FLYMQ_STORAGE_SNYC", StringComparison.Ordinal) && w.EndsWith("FLYMQ_STORAGE_SYNC.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_key_without_effect_yet_warns_when_it_is_set()
    {
        var loaded = Load(null, null, ("topics.flush_ms", "5"));
        Assert.Empty(loaded.Problems);
        Assert.Equal(["topics.flush_ms (flag --topics.flush_ms) has no effect yet."], loaded.Warnings);
    }

    [Theory]
    [InlineData("trace", LogLevel.Trace)]
    [InlineData("INFO", LogLevel.Information)]
    public void Choices_do_not_depend_on_case(string text, LogLevel level) => Assert.Equal(level, Accepted(null, ("logging.level", text)).Logging.Level);
}
