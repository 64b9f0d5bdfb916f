using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Hostile;

/// <summary>
/// The broker that all rows run against, one after the other, with small bounds. At the end of the table it must have given its memory back, and stop cleanly. A row that
/// fails leaves a broker behind that nobody can judge by, so the next one gets a new one.
/// </summary>
public sealed class HostileBroker : IAsyncLifetime
{
    /// <summary>
    /// What the configuration below allows: requests 48 MiB, responses 24 MiB, tails 16 MiB, members of groups 32 MiB. The rest does not depend on it: 80 MiB for the runtime and the code, 16 MiB of receive
    /// buffers, and some 200 bytes for each of the million elements that a request may have, its response included.
    /// </summary>
    public const long MaxBytes = 400L << 20;

    /// <summary>The memory that the broker may keep for data after the table: receive buffers, tails, and the members that are left.</summary>
    private const long MaxLeftBytes = 64L << 20;

    private const int WidePartitions = 400, FullRecords = 40, FullRecordBytes = 100_000;
    private BrokerProcess? _process;
    private BrokerProcess? _peaceful;
    private bool _isInUse;

    /// <summary>A broker that nobody attacks.</summary>
    internal BrokerProcess Peaceful => _peaceful ?? throw new InvalidOperationException("no row has begun");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    /// <summary>The broker for the next row.</summary>
    internal async Task<BrokerProcess> TakeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        _peaceful ??= await BrokerProcess.StartAsync();
        if (_process is null || _isInUse)
        {
            await EndAsync();
            _process = await StartAsync();
        }

        _isInUse = true;
        return _process;
    }

    /// <summary>All is well after a row.</summary>
    internal void GiveBack() => _isInUse = false;

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_process is { } broker && !_isInUse)
            {
                await Until.TrueAsync(
                    "memory given back", () => ProcessFacts.DataBytes(broker.Pid) < MaxLeftBytes, TimeSpan.FromSeconds(60),
                    () => $"{ProcessFacts.DataBytes(broker.Pid) >> 20} MiB, and {ProcessFacts.DataBytes(_peaceful!.Pid) >> 20} MiB where nobody attacked");
                Assert.Equal(0, await broker.StopAsync());
            }
        }
        finally
        {
            await EndAsync();
            if (_peaceful is { } peaceful)
            {
                await peaceful.DisposeAsync();
            }
        }
    }

    private static async Task<BrokerProcess> StartAsync()
    {
        var process = await BrokerProcess.StartAsync(new BrokerSettings
        {
            FlyMQ = new Dictionary<string, string>
            {
                ["network.socket_request_max_bytes"] = $"{16 << 20}",
                ["network.request_memory_bytes"] = $"{48 << 20}",
                ["storage.tail_memory_bytes"] = $"{16 << 20}",
                // Members count twice, so this holds 32 MiB of them.
                ["groups.member_memory_bytes"] = $"{64 << 20}",
                ["logging.level"] = "error",
            },
        });
        using var admin = await RawConnection.OpenAsync(process.Port, CancellationToken.None);
        await CreateAsync(admin, HostileRows.WideTopic, WidePartitions);
        await CreateAsync(admin, HostileRows.FullTopic, 1);
        await CreateAsync(admin, HostileRows.SlowTopic, HostileRows.SlowPartitions, ("compression.type", "zstd"), ("compression.zstd.level", "22"));
        for (var i = 0; i < FullRecords; i++)
        {
            await admin.SendAsync(Frames.ProduceTo(i, HostileRows.FullTopic, 0, Frames.AcksAll, Frames.Batch(new byte[FullRecordBytes])), CancellationToken.None);
            await admin.ReceiveAsync(CancellationToken.None);
        }

        await CommitAsync(admin);
        return process;
    }

    /// <summary>Commits an offset, which takes as long as the groups' coordinator needs to be there.</summary>
    private static async Task CommitAsync(RawConnection admin)
    {
        const short findCoordinator = 10, offsetCommit = 8;
        int error;
        do
        {
            await admin.SendAsync(Frames.Header(findCoordinator, 1, 1).String("group").Int8(0).ToFrame(), CancellationToken.None);
            await admin.ReceiveAsync(CancellationToken.None);
            await admin.SendAsync(
                Frames.Header(offsetCommit, 2, 1).String("group").Int32(-1).String("").Int64(-1)
                    .Int32(1).String(HostileRows.FullTopic).Int32(1).Int32(0).Int64(0).String("").ToFrame(),
                CancellationToken.None);
            // Behind correlation id, topic and partition.
            error = new FrameReader(await admin.ReceiveAsync(CancellationToken.None)).Skip(4 + 4).SkipString().Skip(4 + 4).Int16();
        }
        while (error != 0);
    }

    private static async Task CreateAsync(RawConnection admin, string topic, int partitions, params (string Key, string Value)[] configs)
    {
        const short createTopics = 19;
        await admin.SendAsync(
            Frames.Header(createTopics, 2, 1).Int32(1).String(topic).Int32(partitions).Int16(1).Int32(0)
                .Int32(configs.Length).Each(configs.Length, (frame, i) => frame.String(configs[i].Key).String(configs[i].Value)).Int32(30_000).Int8(0).ToFrame(),
            CancellationToken.None);
        await admin.ReceiveAsync(CancellationToken.None);
    }

    private async Task EndAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }
    }
}
