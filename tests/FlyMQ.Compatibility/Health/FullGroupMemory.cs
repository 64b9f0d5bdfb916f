using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Health;

/// <summary>Groups with random names fill the memory for offsets. Their clients retry without a word, so only the broker can tell.</summary>
[Trait("long", "limits")]
public sealed class FullGroupMemory
{
    private const short OffsetCommit = 8, FindCoordinator = 10, DeleteGroups = 42, CoordinatorNotAvailable = 15;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_log_and_the_health_check_name_the_setting_and_deleting_groups_helps()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(
            new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["offsets.memory_bytes"] = "1048576", ["offsets.topic_num_partitions"] = "1" } });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        await WordProducer.CreateAsync(client, "orders");
        await AskAsync(client, Frames.Header(FindCoordinator, 0, 1).String("0"));
        while (await CommitAsync(client, "0") != 0)
        {
            await Task.Delay(20, Cancel);
        }

        var groups = 1;
        while (groups < 1000 && await CommitAsync(client, $"{groups}") == 0)
        {
            groups++;
        }

        Assert.Equal(CoordinatorNotAvailable, await CommitAsync(client, "app"));
        await HealthAnswer.UntilReasonAsync(broker, "groups", "group_memory_high");
        await HealthAnswer.UntilOkAsync(broker, "/ready");
        const string warning = "does not fit into offsets.memory_bytes (1048576 bytes)";
        await broker.UntilLoggedAsync(warning);
        Assert.Single(broker.LogTail.Split('\n'), line => line.Contains(warning, StringComparison.Ordinal));

        await AskAsync(client, Frames.Header(DeleteGroups, 0, 1).Int32(groups).Each(groups, (frame, i) => frame.String($"{i}")));
        Assert.Equal(0, await CommitAsync(client, "app"));
    }

    private static async Task<short> CommitAsync(RawConnection client, string group)
    {
        var commit = Frames.Header(OffsetCommit, 2, 1).String(group).Int32(-1).String("").Int64(-1).Int32(1).String("orders").Int32(1).Int32(0).Int64(0).String(new string('m', 4000));
        // After correlation id, topic and partition.
        return (await AskAsync(client, commit)).Skip(4 + 4).SkipString().Skip(4 + 4).Int16();
    }

    private static async Task<FrameReader> AskAsync(RawConnection client, FrameWriter request)
    {
        await client.SendAsync(request.ToFrame(), Cancel);
        return new FrameReader(await client.ReceiveAsync(Cancel));
    }
}
