using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.TestKit.Stores;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cli.Tests;

/// <summary><c>flymq-cli tiering</c>, with a broker of its own and a bucket in memory.</summary>
public sealed class TieringTests : IAsyncDisposable
{
    private const string Tiered = "--config remote.storage.enable=true";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-cli-tiering-");
    private readonly MemoryStore _store = new();
    private IRunningBroker? _broker;

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Topics_show_their_remote_bytes_and_a_deleted_one_is_in_the_trash_until_it_is_purged()
    {
        await StartAsync("data");
        await RunAsync("topics create plain");
        await RunAsync($"topics create orders --partitions 1 {Tiered}");
        await TierAsync("orders", "a\nb\n", end: 2);
        // An upload that a sweep's fence has ended leaves its objects for a day.
        var bytes = _store
            .Objects.Where(each => each.Key.EndsWith(".data", StringComparison.Ordinal))
            .GroupBy(each => Path.GetFileName(each.Key).Split('-')[0])
            .Sum(ofOffset => ofOffset.Max(each => each.Value.Length));

        var status = await RunAsync("tiering status --output csv");
        Assert.Equal("topic,partitions,local,remote,upload_lag,waiting", status.Lines[0]);
        Assert.StartsWith($"orders,1,{bytes},{bytes},0,", Assert.Single(status.Lines[1..]), StringComparison.Ordinal);
        Assert.Contains($"Remote {bytes} B", (await RunAsync("topics describe orders")).Rows);
        Assert.Equal(
            ["remote", $"{bytes}", ""],
            (await RunAsync("topics list --output csv")).Lines.Select(line => line.Split(',')[^1])
        );

        Assert.Contains("stay in the bucket for 24 h", (await RunAsync("topics delete orders --yes")).Output);
        await RunAsync($"topics create orders {Tiered}");
        await RunAsync("topics delete orders --yes");

        var trash = (await RunAsync("tiering status --output json"))
            .Json.GetProperty("trash")
            .EnumerateArray()
            .ToList();
        Assert.Equal([bytes, 0], trash.Select(entry => entry.GetProperty("remote_bytes").GetInt32()));
        (await TryAsync("tiering purge orders --yes")).FailedWith("The trash has 2 topics named orders.");
        (await TryAsync("tiering purge plain --yes")).FailedWith("The trash has no topic plain.");
        await RunAsync($"tiering purge --yes -- {trash[0].GetProperty("id").GetString()}");
        await UntilAsync(() => Task.FromResult(!_store.Objects.Keys.Any(key => key.Contains("/topics/"))));
        Assert.Single((await RunAsync("tiering status")).Rows, row =>
            row.StartsWith("orders ", StringComparison.Ordinal)
        );
        Assert.Contains("PurgeTrash", (await RunAsync("audit query --type topic.delete")).Output);
    }

    [Fact]
    public async Task A_backup_adopts_the_originals_catalog_and_loses_records_only_with_consent()
    {
        await StartAsync("data");
        await RunAsync($"topics create orders --partitions 1 {Tiered}");
        await TierAsync("orders", "a\n", end: 1);
        (await TryAsync("tiering adopt --yes")).FailedWith("nothing to adopt");
        await StopAsync();
        Copy("data", "backup");
        await StartAsync("data");
        await RunAsync($"topics create bills --partitions 1 {Tiered}");
        await TierAsync("bills", "x\n", end: 1);
        await TierAsync("orders", "b\nc\n", end: 3);
        await StopAsync();

        await StartAsync("backup");
        await UntilAsync(async () => (await TryAsync("tiering status")).Output.Contains("stops tiering"));
        await RunAsync("produce orders", "own\n");

        var refused = (await TryAsync("tiering adopt --yes")).FailedWith("Add --accept-loss");
        Assert.Contains("orders 0 0 3 yes", refused.Rows);
        Assert.Contains(refused.Rows, row =>
            row.StartsWith("orders 0 1 1 This cluster has them", StringComparison.Ordinal)
        );
        Assert.Contains(refused.Rows, row => row.StartsWith("bills ", StringComparison.Ordinal));
        Assert.Equal(["a", "own"], await ValuesAsync("orders"));

        await RunAsync("tiering adopt --accept-loss --yes");

        await TierAsync("orders", "d\n", end: 4);
        Assert.Equal(["a", "b", "c", "d"], await ValuesAsync("orders"));
        Assert.Contains((await TryAsync("tiering status")).Rows, row =>
            row.StartsWith("bills ", StringComparison.Ordinal)
        );
        await RunAsync("topics restore bills");
        Assert.Equal(["x"], await ValuesAsync("bills"));
        Assert.Contains("1 to 1", (await RunAsync("audit query --type tiering.adopt --format json")).Output);
    }

    [Fact]
    public async Task One_key_and_one_command_back_up_a_cluster_and_name_what_is_left_out()
    {
        await StartAsync("data", maxLagMs: 3_600_000);
        await RunAsync("topics create orders --partitions 1");
        await RunAsync("topics create scratch --config remote.storage.enable=false");
        await RunAsync("produce orders", "a\nb\n");
        (await TryAsync("backup now")).FailedWith("backup.enable=true");
        await RunAsync("cluster alter --config backup.enable=true");

        var backup = await RunAsync("backup now");

        Assert.StartsWith("Backed up 1 topic with 1 partition", backup.Output, StringComparison.Ordinal);
        Assert.Contains("scratch It is not tiered.", backup.Rows);
        // Without --from, the restore would upload the records itself.
        await RunAsync("topics restore orders --as copy --from s3://records/flymq");
        Assert.Contains(
            "The records are uploaded first, and stay in the bucket for 24 h.",
            (await RunAsync("topics purge orders --dry-run")).Output
        );
        await RunAsync("produce orders", "c\n");
        await RunAsync("topics delete orders --yes");
        await RunAsync("topics restore orders");
        await RunAsync("cluster alter --config backup.enable=false");
        Assert.Equal(["a", "b"], await ValuesAsync("copy"));
        Assert.Equal(["a", "b", "c"], await ValuesAsync("orders"));
    }

    [Fact]
    public async Task Another_clusters_catalog_refuses_deletions_until_the_uploads_are_disabled()
    {
        await StartAsync("data", maxLagMs: 3_600_000);
        await RunAsync($"topics create orders --partitions 1 {Tiered} --config local.retention.ms=1000");
        await RunAsync("backup now");
        await RunAsync("produce orders", "a\n");
        var own = _store.Objects.First(each => each.Key.Contains("/catalog/", StringComparison.Ordinal));
        _store.Objects[$"{own.Key[..own.Key.LastIndexOf('/')]}/{1_000_000:D20}-{Guid.NewGuid():N}"] = own.Value;

        (await TryAsync("topics purge orders --yes")).FailedWith("Another cluster");
        (await TryAsync("topics delete orders --yes")).FailedWith("remote.log.copy.disable=true");

        Assert.Equal(["a"], await ValuesAsync("orders"));
        await RunAsync("topics alter orders --config remote.log.copy.disable=true");
        await RunAsync("topics purge orders --yes");
        await RunAsync("topics delete orders --yes");
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task The_wait_of_a_record_for_its_upload_outlasts_a_restart()
    {
        await StartAsync("data", maxLagMs: 3_600_000);
        await RunAsync($"topics create orders --partitions 1 {Tiered}");
        await RunAsync("produce orders", "a\n");
        await UntilAsync(async () => await WaitedSecondsAsync() >= 4);
        await StopAsync();

        var started = System.Diagnostics.Stopwatch.StartNew();
        await StartAsync("data", maxLagMs: 3_600_000);

        // The node notes arrivals once a second.
        await UntilAsync(async () => await WaitedSecondsAsync() > started.Elapsed.TotalSeconds + 1);

        async Task<double> WaitedSecondsAsync() =>
            (await RunAsync("topics describe orders --output json"))
                .Json.GetProperty("partitions")[0]
                .GetProperty("upload_lag_seconds")
                is { ValueKind: System.Text.Json.JsonValueKind.Number } lag
                ? lag.GetDouble()
                : 0;
    }

    private static async Task UntilAsync(Func<Task<bool>> holds)
    {
        using var patience = new CancellationTokenSource(SharedBroker.Patience);
        while (!await holds())
        {
            await Task.Delay(20, patience.Token);
        }
    }

    private async Task StartAsync(string folder, long maxLagMs = 0)
    {
        Dictionary<string, string> flags = new()
        {
            ["data_dir"] = Path.Combine(_folder.FullName, folder),
            ["listeners"] = "clients=127.0.0.1:0",
            ["metadata.listen"] = "127.0.0.1:0",
            ["admin.listen"] = "127.0.0.1:0",
            ["schemas.listen"] = "127.0.0.1:0",
            ["observability.metrics.listen"] = "127.0.0.1:0",
            ["security.admin_password"] = SharedBroker.Password,
            ["tiering.s3.bucket"] = "records",
            ["tiering.s3.region"] = "none",
            ["tiering.s3.access_key_id"] = "id",
            ["tiering.s3.secret_access_key"] = "secret",
        };
        var config = OptionsLoader.Load(flags, [], file: null);
        Assert.Empty(config.Problems);
        var quick = config.Options!.Tiering with
        {
            MaxLagMs = maxLagMs,
            RoundMs = 10,
            CatalogIntervalMs = 10,
            SweepIntervalMs = 200,
            RetryMs = 10,
        };
        _broker = await BrokerHost.StartAsync(
            config.Options with
            {
                OpenBucket = _ => _store,
                Tiering = quick,
            },
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );
    }

    private async Task StopAsync()
    {
        await (_broker?.DisposeAsync() ?? ValueTask.CompletedTask);
        _broker = null;
    }

    private void Copy(string from, string to)
    {
        var source = Path.Combine(_folder.FullName, from);
        foreach (var file in Directory.EnumerateFiles(source, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(_folder.FullName, to, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    /// <summary>Produces lines, and waits until a catalog has their upload.</summary>
    private async Task TierAsync(string topic, string lines, long end)
    {
        await RunAsync($"produce {topic}", lines);
        await UntilAsync(async () =>
            (await RunAsync($"topics describe {topic} --output json"))
                .Json.GetProperty("partitions")[0]
                .GetProperty("tiered_end_offset")
                .GetInt64() == end
        );
        var uploadedAt = DateTimeOffset.UtcNow;
        await UntilAsync(async () =>
            (await TryAsync("tiering status --output json"))
                .Json.GetProperty("tiering")
                .GetProperty("catalog_time")
                .GetDateTimeOffset() > uploadedAt
        );
    }

    private async Task<string[]> ValuesAsync(string topic) =>
        (await RunAsync($"consume {topic} --from earliest")).Lines;

    private async Task<CliRun> RunAsync(string line, string input = "") => (await TryAsync(line, input)).Succeeded();

    private Task<CliRun> TryAsync(string line, string input = "") =>
        CliRun.OfAsync(
            [
                "--url",
                $"http://127.0.0.1:{_broker!.AdminPort}",
                "--password",
                SharedBroker.Password,
                .. CliRun.Split(line),
            ],
            new MemoryStream(System.Text.Encoding.UTF8.GetBytes(input))
        );
}
