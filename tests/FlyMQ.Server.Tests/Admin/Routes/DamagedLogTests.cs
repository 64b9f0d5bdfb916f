using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Running;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>What the routes say of a log whose bytes have changed on the disk. Each of its five batches has one record.</summary>
public sealed class DamagedLogTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private IRunningBroker _broker = null!;
    private Api _api = null!;
    private Kafka _kafka = null!;

    public async ValueTask InitializeAsync()
    {
        await StartAsync();
        await _api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("rotten", 1));
        foreach (var index in Enumerable.Range(0, 5))
        {
            await _api.AskAsync<ProduceResult>(
                "POST topics/rotten/records",
                $$"""{"records": [{"value": "record {{index}}"}]}"""
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Records_are_read_up_to_a_damaged_batch_which_is_named()
    {
        await RestartAsync("rotten", path =>
        {
            var bytes = File.ReadAllBytes(path);
            bytes[bytes.AsSpan().IndexOf("record 2"u8)] ^= 0x20;
            File.WriteAllBytes(path, bytes);
        });

        var body = await _api.Http.GetByteArrayAsync("topics/rotten/batches?at=0:0");
        var index = body.AsSpan(sizeof(int), BinaryPrimitives.ReadInt32BigEndian(body));
        Assert.Equal(2, JsonSerializer.Deserialize(index, AdminBodies.Default.BatchIndex)!.Partitions[0].Next);
        Assert.Contains("record 1", Encoding.Latin1.GetString(body), StringComparison.Ordinal);
        var before = await _api.GetAsync<RecordPage>("topics/rotten/records?until=2");
        Assert.Equal(["record 0", "record 1"], before.Records.Select(r => r.Value));
        foreach (var route in new[] { "batches?at=0:2", "records" })
        {
            await _api.RefusesAsync(
                $"GET topics/rotten/{route}",
                null,
                500,
                "Partition 0 of rotten is damaged at offset 2"
            );
        }
    }

    [Fact]
    [Trait("long", "diagnosis")]
    public async Task A_group_that_stands_in_a_damaged_log_is_told_so()
    {
        await _api.AskAsync<ResetResult>("POST groups/reader/reset", new ResetOffsets("offset", [new("rotten")], 1));
        await RestartAsync("rotten", File.Delete);
        using var consumer = _kafka.Consumer("reader");
        consumer.Subscribe("rotten");

        var diagnosis = await _api.UntilAsync<GroupDiagnosis>("groups/reader/why", d =>
            consumer.Consume(TimeSpan.Zero) is null && d.Causes is [{ Reason: not "no_members" }, ..]
        );

        Assert.Equal(
            "The log of partition 0 of rotten is damaged or has failed, and the group stands at offset 1.",
            Assert.Single(diagnosis.Causes).Summary
        );
    }

    [Fact]
    [Trait("long", "diagnosis")]
    public async Task A_group_that_is_stored_in_a_damaged_log_is_told_so()
    {
        await _api.AskAsync<ResetResult>("POST groups/reader/reset", new ResetOffsets("offset", [new("rotten")], 1));
        await RestartAsync("__consumer_offsets", File.Delete);

        var cause = Assert.Single((await _api.GetAsync<GroupDiagnosis>("groups/reader/why")).Causes);

        Assert.StartsWith("The partition that stores the group is offline", cause.Summary, StringComparison.Ordinal);
        Assert.Equal(
            ["Partition 0 of __consumer_offsets waits for its leader, node 1, which does not answer for it."],
            cause.Evidence
        );
    }

    private async Task StartAsync()
    {
        _broker = await SharedBroker.StartAsync(
            _folder.Path,
            ("listeners", "clients=127.0.0.1:0"),
            ("offsets.topic_num_partitions", "1"),
            ("groups.initial_rebalance_delay_ms", "0")
        );
        (_api, _kafka) = (new Api(_broker.AdminPort), new Kafka(_broker.Listeners[0].Advertised.Port));
    }

    private async Task StopAsync()
    {
        _api.Dispose();
        _kafka.Dispose();
        await _broker.StopAsync(CancellationToken.None);
        await _broker.DisposeAsync();
    }

    /// <param name="damage">Gets the path of the topic's only segment.</param>
    private async Task RestartAsync(string topic, Action<string> damage)
    {
        await StopAsync();
        damage(Directory.GetFiles(Path.Combine(_folder.Path, "topics", $"{topic}-0"), "*.log").Single());
        await StartAsync();
    }
}
