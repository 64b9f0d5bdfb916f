using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Health;

/// <summary>
/// A broker whose data folder is a file system of its own, in memory and small, which it fills. Mounted in a mount namespace that the broker alone is in, so that
/// nothing of it is left on the machine whatever happens.
/// </summary>
[Trait("long", "faults")]
public sealed class SmallDisk
{
    private const int DiskMb = 128, MinFreeMb = 24, BallastMb = 64;

    // The wrapper of the broker's command line. It mounts the small disk on the data folder and then executes the broker. A later start enters the namespace that the test has kept.
    private const string Mount = """
        for flag; do case "$flag" in --data_dir=*) folder=${flag#--data_dir=};; esac; done
        [ -e "$folder.namespace" ] && exec nsenter --mount="$folder.namespace" "$@"
        mkdir -p "$folder" && mount -t tmpfs -o size=128m flymq-test "$folder" && exec "$@"
        """;

    [Fact]
    public async Task A_disk_that_is_full_refuses_produces_stays_ready_and_goes_on_where_there_is_room_again()
    {
        // Small tails wake the settler early. Otherwise the journal grows to 24 MiB first, and the next checkpoint frees so much that the disk is no longer full.
        await using var broker = await StartAsync(MinFreeMb, tailMb: 8);
        Assert.False(Directory.Exists(Path.Combine(broker.DataFolder, "topics")), "the mount is seen from outside");
        // The folder as the broker sees it, in its mount namespace.
        var folder = $"/proc/{broker.Pid}/root{broker.DataFolder}";
        Assert.InRange(new DriveInfo(folder).TotalSize, 1, DiskMb << 20);
        var ballast = Path.Combine(folder, "ballast");
        await File.WriteAllBytesAsync(ballast, new byte[BallastMb << 20], TestContext.Current.CancellationToken);

        using var producer = await WordProducer.OpenAsync(broker, valueBytes: 40_000);
        await HealthAnswer.UntilOkAsync(broker, "/health");
        await producer.ProduceAsync(records: 5);
        await producer.UntilAsync(WordProducer.StorageError);
        // A checkpoint may give a little room back. Another program takes more than that.
        await File.AppendAllBytesAsync(ballast, new byte[(MinFreeMb / 2) << 20], TestContext.Current.CancellationToken);
        await HealthAnswer.UntilReasonAsync(broker, "storage", "storage_full");
        await producer.UntilAsync(WordProducer.StorageError);
        Assert.Equal(new HealthAnswer(200, "OK"), await HealthAnswer.OfAsync(broker, "/ready"));
        Assert.Equal(new HealthAnswer(200, "OK"), await HealthAnswer.OfAsync(broker, "/live"));
        var health = (await HealthAnswer.OfAsync(broker, "/health"))!;
        Assert.Equal((503, "unhealthy"), (health.Status, (string?)health.Json()["status"]));
        Assert.Equal("storage_full", (string?)health.Json()["checks"]!["storage"]!["reason"]);
        Assert.Equal("healthy", (string?)health.Json()["checks"]!["journal"]!["status"]);
        var scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal((1, 1), (scrape["flymq_health_problem", ("check", "storage"), ("reason", "storage_full")], scrape["flymq_health_ok", ("endpoint", "ready")]));
        var (logs, segments) = (Directory.GetDirectories($"{folder}/topics").Length, Directory.GetFiles($"{folder}/topics", "*.log", SearchOption.AllDirectories).Length);
        Assert.Equal(0, scrape["flymq_storage_writable_bytes"]);
        // A log may have begun a segment that has no file yet.
        Assert.InRange(scrape["flymq_storage_min_free_bytes"] - (MinFreeMb << 20), ((20 * logs) + (8 * segments)) << 10, ((28 * logs) + (8 * segments)) << 10);
        Assert.InRange(scrape["flymq_storage_disk_free_bytes"], 1, MinFreeMb << 20);
        Assert.Equal(WordProducer.StorageError, await producer.ProduceAsync());
        await producer.VerifyAsync(broker);
        // The canary's rounds go on and end, as those of a consumer.
        await CanaryFaults.RoundsAsync(broker, 3);

        File.Delete(ballast);
        await HealthAnswer.UntilOkAsync(broker, "/health");
        await producer.UntilAsync(WordProducer.None);
        await producer.ProduceAsync(records: 5);
        await producer.VerifyAsync(broker);
    }

    /// <summary>This disk has no reserve, so the metadata log has only the room that it has reserved itself.</summary>
    [Fact]
    public async Task A_disk_without_a_single_byte_left_refuses_topics_and_keeps_its_metadata_and_its_broker()
    {
        await using var broker = await StartAsync(minFreeMb: 0);
        Librdkafka.EnsureLoaded();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "before", NumPartitions = 1 }]);
        var ballast = Path.Combine($"/proc/{broker.Pid}/root{broker.DataFolder}", "ballast");
        FillDisk(ballast);

        var refused = await Assert.ThrowsAsync<CreateTopicsException>(() => admin.CreateTopicsAsync([new TopicSpecification { Name = "after", NumPartitions = 1 }]));
        Assert.Equal(ErrorCode.KafkaStorageError, refused.Results[0].Error.Code);
        Assert.Contains("disk is full", refused.Results[0].Error.Reason, StringComparison.OrdinalIgnoreCase);
        var changed = 0;
        var full = await Assert.ThrowsAsync<AlterConfigsException>(async () =>
        {
            for (; changed < 5_000; changed++)
            {
                await RetainAsync(admin, 100_000 + changed);
            }
        });
        Assert.Equal(ErrorCode.KafkaStorageError, full.Results[0].Error.Code);
        Assert.InRange(changed, 200, 4_999);

        // The reserve's other half is for what makes room.
        await admin.DeleteTopicsAsync(["before"]);
        Assert.True(broker.IsRunning);

        File.Delete(ballast);
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "after", NumPartitions = 3 }]);
        Assert.Equal(3, Assert.Single(admin.GetMetadata("after", TimeSpan.FromSeconds(10)).Topics).Partitions.Count);
    }

    /// <summary>The start ended with "There is no room to recover", and only a running broker can delete records.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_broker_starts_on_a_disk_without_a_free_byte_and_deleted_records_make_room(bool isKilled)
    {
        const string Old = "old";
        await using var broker = await StartAsync(MinFreeMb, onAuditFailure: "block");
        using var mount = File.OpenHandle($"/proc/{broker.Pid}/ns/mnt");
        File.CreateSymbolicLink($"{broker.DataFolder}.namespace", $"/proc/{Environment.ProcessId}/fd/{mount.DangerousGetHandle()}");
        Librdkafka.EnsureLoaded();
        using var scope = Librdkafka.DestroyAtEnd(new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).Build(), out var admin);
        await admin.CreateTopicsAsync([new TopicSpecification { Name = Old, NumPartitions = 1, Configs = new() { ["segment.bytes"] = "1048576" } }]);
        using (var filler = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = broker.Address, EnableIdempotence = true }).Build())
        {
            for (var i = 0; i < 100; i++)
            {
                await filler.ProduceAsync(Old, new Message<Null, byte[]> { Value = new byte[500_000] }, TestContext.Current.CancellationToken);
            }
        }

        // A clean stop settles the records. Records that are only in the journal have no segment to give back.
        await broker.StopAsync();
        await broker.StartAgainAsync();
        using var before = await WordProducer.OpenAsync(broker, valueBytes: 40_000);
        await before.ProduceAsync(records: 20);
        FillDisk(Path.Combine($"/proc/{broker.Pid}/root{broker.DataFolder}", "ballast"));
        for (var start = 0; start < 2; start++)
        {
            await (isKilled ? broker.KillAsync() : broker.StopAsync());
            await broker.StartAgainAsync();
            FillDisk(Path.Combine($"/proc/{broker.Pid}/root{broker.DataFolder}", $"ballast-{start}"));
            await before.VerifyAsync(broker);
        }

        Assert.Contains("to finish the recovery", await File.ReadAllTextAsync(broker.LogFile, TestContext.Current.CancellationToken), StringComparison.Ordinal);
        await HealthAnswer.UntilReasonAsync(broker, "storage", "storage_full");
        using var after = await WordProducer.OpenAsync(broker);
        Assert.Equal(WordProducer.StorageError, await after.ProduceAsync());

        await admin.DeleteRecordsAsync([new TopicPartitionOffset(Old, 0, 100)]);
        await HealthAnswer.UntilOkAsync(broker, "/health");
        await after.UntilAsync(WordProducer.None);
        await broker.KillAsync();
        await broker.StartAgainAsync();
        await before.VerifyAsync(broker);
        await after.VerifyAsync(broker);
    }

    private static Task RetainAsync(IAdminClient admin, int ms) => admin.AlterConfigsAsync(new Dictionary<ConfigResource, List<ConfigEntry>>
    {
        [new ConfigResource { Type = ResourceType.Topic, Name = "before" }] = [new ConfigEntry { Name = "retention.ms", Value = ms.ToString(CultureInfo.InvariantCulture) }],
    });

    private static void FillDisk(string path)
    {
        using var file = File.Open(path, FileMode.Create, FileAccess.Write);
        var piece = new byte[64 << 10];
        for (var size = piece.Length; size >= 512; size /= 2)
        {
            try
            {
                while (true)
                {
                    RandomAccess.Write(file.SafeFileHandle, piece.AsSpan(0, size), RandomAccess.GetLength(file.SafeFileHandle));
                }
            }
            catch (IOException)
            {
                // No room for a piece of this size.
            }
        }
    }

    private static async Task<BrokerProcess> StartAsync(int minFreeMb, string onAuditFailure = "continue", int tailMb = 256)
    {
        SuiteEnvironment.OnlyFlyMQ();
        var unshare = Programs.Require("unshare");
        var mount = await ProgramRun.OfAsync(unshare, ["-m", "sh", "-c", "mount -t tmpfs -o size=1m flymq-test /tmp"]);
        Assert.SkipUnless(mount.ExitCode == 0, "This user may not mount in a namespace of its own.");
        return await BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = [unshare, "-m", "sh", "-c", Mount, "sh"],
            FlyMQ = new Dictionary<string, string>
            {
                ["storage.min_free_bytes"] = $"{minFreeMb << 20}",
                ["storage.journal_file_bytes"] = "4194304",
                ["topics.segment_bytes"] = "1GiB",
                ["storage.journal_bytes"] = "8388608",
                ["storage.tail_memory_bytes"] = $"{tailMb << 20}",
                ["health.probe_interval_ms"] = "100",
                ["health.canary_interval_ms"] = "100",
                // By default all administrative changes are refused while the audit trail cannot be written. Most of these tests are about the metadata.
                ["audit.on_failure"] = onAuditFailure,
            },
        });
    }
}
