using System.Diagnostics;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Hostile;

/// <summary>
/// Runs the table: each row beside a healthy client that reads back what it writes. Its latency is compared with that of a client which does the same at the same time at a broker that nobody
/// attacks, so a busy machine slows both down. The broker's memory is compared with its bound, and afterwards every kind of question is answered.
/// </summary>
/// <remarks>Runs alone: other tests would slow the healthy client down as well.</remarks>
[CollectionDefinition(nameof(HostileClients), DisableParallelization = true)]
[Collection(nameof(HostileClients))]
[Trait("long", "hostile")]
public sealed class HostileClients(HostileBroker brokers) : IClassFixture<HostileBroker>
{
    // Generous, for a loaded machine must not fail the suite: faults that the table has found cost seconds. The figures are printed, to be compared by hand.
    private const int MaxRatio = 20;
    private static readonly TimeSpan AlwaysFine = TimeSpan.FromSeconds(3);

    public static TheoryData<string> Rows => new(HostileRows.All.Select(row => row.Does));

    [Theory, MemberData(nameof(Rows))]
    public async Task A_healthy_client_is_served_beside_one_that(string does)
    {
        var clock = Stopwatch.StartNew();
        var row = HostileRows.All.Single(r => r.Does == does);
        var broker = await brokers.TakeAsync();
        using var healthy = await HealthyClient.ConnectAsync(broker.Port);
        using var elsewhere = await HealthyClient.ConnectAsync(brokers.Peaceful.Port);
        ProcessFacts.ForgetPeak(broker.Pid);

        var acting = Task.WhenAll(Enumerable.Range(0, row.Clients).Select(number => Task.Run(() => ActAsync(row, healthy, broker.Port, number))));
        var working = elsewhere.WorkWhileAsync(acting);
        var beside = await healthy.WorkWhileAsync(acting);
        var apart = await working;
        var replies = await acting;

        var peak = ProcessFacts.PeakResidentBytes(broker.Pid);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{does}: p99 {apart.P99.TotalMilliseconds:F1} ms elsewhere, {beside.P99.TotalMilliseconds:F1} ms beside ({beside.P99 / apart.P99:F1} times); peak {peak >> 20} MiB; {string.Join(", ", replies.Distinct())}; {clock.Elapsed.TotalSeconds:F1} s; FLYMQ_SEED={Rubbish.Seed}");
        Assert.All(replies, reply => Assert.True(row.Expected.HasFlag(reply), $"heard: {reply}; right is: {row.Expected}"));
        Assert.True(
            beside.P99 < AlwaysFine || beside.P99 < apart.P99 * MaxRatio,
            $"the healthy client's p99 is {beside.P99.TotalMilliseconds:F1} ms, and {apart.P99.TotalMilliseconds:F1} at another broker");
        Assert.True(peak < HostileBroker.MaxBytes, $"{peak >> 20} MiB of memory at the most; the bound is {HostileBroker.MaxBytes >> 20}");
        await AnswersEverythingAsync(broker);
        healthy.Dispose();
        await HasLetGoAsync(broker);
        if (!row.UsesUpRoom)
        {
            brokers.GiveBack();
        }
    }

    /// <summary>One hostile client. It stays until the healthy one has worked on beside it, so that a broker which cannot go on has no way out.</summary>
    private static async Task<Reply> ActAsync(HostileRow row, HealthyClient healthy, int port, int number)
    {
        using var client = new HostileClient(port, number);
        await row.Act(client);
        var reply = await client.ListenAsync(row.Expected);
        await healthy.WorksOnAsync();
        return reply;
    }

    /// <summary>The broker still carries out requests that a client has left behind. They must come to an end, and not count for the next row.</summary>
    private static Task HasLetGoAsync(BrokerProcess broker) => Until.TrueAsync(
        "the connections of clients that have gone are closed", async () => (await Scrape.OfAsync(broker.MetricsPort))["flymq_server_connections_active"] == 0, TimeSpan.FromMinutes(3));

    /// <summary>Topics, groups, coordinators and configurations are looked after by different parts of the broker.</summary>
    private static async Task AnswersEverythingAsync(BrokerProcess broker)
    {
        const short findCoordinator = 10, describeGroups = 15, listGroups = 16, describeConfigs = 32;
        using var connection = await RawConnection.OpenAsync(broker.Port, CancellationToken.None);
        (string What, byte[] Question)[] questions =
        [
            ("versions", Frames.ApiVersions(1)),
            ("metadata", Frames.MetadataOf(1, HostileRows.FullTopic)),
            ("a coordinator", Frames.Header(findCoordinator, 1, 1).String("group").Int8(0).ToFrame()),
            ("a group", Frames.Header(describeGroups, 0, 1).Int32(1).String("group").ToFrame()),
            ("all groups", Frames.Header(listGroups, 0, 1).ToFrame()),
            ("a configuration", Frames.Header(describeConfigs, 1, 1).Int32(1).Int8(2).String(HostileRows.FullTopic).Int32(-1).Int8(0).ToFrame()),
            ("a write", Frames.ProduceTo(1, HostileRows.FullTopic, 0, Frames.AcksAll, Frames.Batch([1]))),
        ];
        foreach (var (what, question) in questions)
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10));
            try
            {
                await connection.SendAsync(question, limit.Token);
                await connection.ReceiveAsync(limit.Token);
            }
            catch (OperationCanceledException)
            {
                Assert.Fail($"afterwards nobody is answered who asks for {what}");
            }
        }
    }
}
