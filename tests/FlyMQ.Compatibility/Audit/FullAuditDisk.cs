using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>A real broker whose audit trail is on a small disk of its own. The test fills that disk, and frees it again.</summary>
[Trait("long", "faults")]
public sealed class FullAuditDisk
{
    /// <summary>The first flag of a broker is its data folder.</summary>
    private const string Mount = """audit=${2#--data_dir=}/audit && mkdir -p "$audit" && mount -t tmpfs -o size=1m none "$audit" && exec "$@" """;

    /// <summary>The lines of so many topics are more than the rest of the trail's last page, which a full disk still takes.</summary>
    private const int MaxTopics = 200;

    [Fact]
    public async Task Changes_are_refused_and_messages_flow_on_until_there_is_room_again()
    {
        await using var broker = await StartAsync("block");
        using var admin = Admin(broker);
        await CreateAsync(admin, "orders");
        Fill(broker);

        var made = new List<string>();
        CreateTopicsException? unrecorded = null;
        while (unrecorded is null)
        {
            Assert.True(made.Count < MaxTopics, "every change was acknowledged");
            var name = $"t-{made.Count}";
            unrecorded = (CreateTopicsException?)await Record.ExceptionAsync(() => CreateAsync(admin, name));
            made.Add(name);
        }

        Assert.Equal(ErrorCode.PolicyViolation, unrecorded.Results[0].Error.Code);
        var refused = (await Assert.ThrowsAsync<CreateTopicsException>(() => CreateAsync(admin, "refused"))).Results[0].Error;
        Assert.Equal(ErrorCode.PolicyViolation, refused.Code);
        Assert.Contains("refused while the audit trail cannot be written (audit.on_failure=block)", refused.Reason, StringComparison.Ordinal);
        Assert.Contains("No room for", refused.Reason, StringComparison.Ordinal);
        var topics = admin.GetMetadata(AdminRequests.Patience).Topics.Select(t => t.Topic).Where(t => !t.StartsWith("__", StringComparison.Ordinal)).ToList();
        Assert.DoesNotContain("refused", topics);

        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = broker.Address }).Build();
        Assert.Equal(0, (await producer.ProduceAsync("orders", new Message<Null, string> { Value = "an order" }, TestContext.Current.CancellationToken)).Offset.Value);
        Assert.True((await Scrape.OfAsync(broker.MetricsPort))["flymq_audit_failures_total"] > 0);

        File.Delete(Ballast(broker));
        await Until.TrueAsync("changes are made again", async () => await Record.ExceptionAsync(() => CreateAsync(admin, "later")) is null);
        // The change that met the full disk was made, and has its line now.
        await ExpectAsync(broker, [.. topics, "later"]);
    }

    [Fact]
    public async Task Changes_go_on_and_are_recorded_later_if_the_operator_chooses_that()
    {
        await using var broker = await StartAsync("continue");
        using var admin = Admin(broker);
        Fill(broker);
        var made = new List<string>();
        while ((await Scrape.OfAsync(broker.MetricsPort))["flymq_audit_failures_total"] == 0)
        {
            Assert.True(made.Count < MaxTopics, "no write has failed");
            made.Add($"t-{made.Count}");
            await CreateAsync(admin, made[^1]);
        }

        await CreateAsync(admin, "while-full");
        Assert.DoesNotContain("while-full", Created(broker));
        File.Delete(Ballast(broker));
        await Until.TrueAsync("the events are written", () => Created(broker).Contains("while-full"));
        await ExpectAsync(broker, [.. made, "while-full"]);
    }

    private static Task<BrokerProcess> StartAsync(string onFailure)
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        return BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = [Programs.Require("unshare"), "--map-root-user", "--mount", "sh", "-c", Mount, "sh"], FlyMQ = new Dictionary<string, string> { ["audit.on_failure"] = onFailure },
        });
    }

    /// <summary>The data folder as the broker sees it, with the small disk.</summary>
    private static string DataFolder(BrokerProcess broker) => $"/proc/{broker.Pid}/root{broker.DataFolder}";

    private static string Ballast(BrokerProcess broker) => Path.Combine(DataFolder(broker), "audit", "ballast");

    private static void Fill(BrokerProcess broker) => Assert.Throws<IOException>(() =>
    {
        using var file = new FileStream(Ballast(broker), FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0);
        file.Write(new byte[2 << 20]);
    });

    private static async Task ExpectAsync(BrokerProcess broker, IEnumerable<string> topics)
    {
        Assert.Equal(topics.Order(StringComparer.Ordinal), Created(broker).Order(StringComparer.Ordinal));
        (await ProgramRun.OfAsync(Path.Combine(FlyMQCli.Folder, "flymq-cli"), ["audit", "verify", "--data-dir", DataFolder(broker)])).Succeeded();
    }

    private static List<string> Created(BrokerProcess broker) =>
        [.. TrailEvents.Of(DataFolder(broker)).Where(e => e.Text("type") == "topic.create" && e.Text("user") is not null).Select(e => e.Text("resource")!["Topic:".Length..])];

    private static IAdminClient Admin(BrokerProcess broker) => new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).Build();

    private static Task CreateAsync(IAdminClient admin, string topic) => admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 1, ReplicationFactor = 1 }]);
}
