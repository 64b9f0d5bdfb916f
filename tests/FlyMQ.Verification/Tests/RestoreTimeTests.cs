using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Records;
using FlyMQ.TestKit.Stores;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Tests;

/// <summary>Restores three nodes with many partitions from MinIO, and prints how long that takes.</summary>
[Trait("needs", "processes")]
[Trait("long", "tiering")]
public sealed class RestoreTimeTests
{
    private const string Topic = "wide";
    private const int Partitions = 1000;
    private const short Version = 12;

    [Fact]
    public async Task A_thousand_partitions_are_readable_after_a_restore()
    {
        await using var store = await LocalStore.StartAsync("minio");
        var options = new LoadOptions
        {
            IsCluster = true,
            Binary = BrokerBinary.Path,
            Duration = TimeSpan.Zero,
            Seed = 1,
            SyncModes = ["commit"],
        };
        await using var load = new Load(options, _ => { });
        var (cluster, random) = (load.Cluster!, new Random(1));
        foreach (var (key, value) in store.Settings)
        {
            cluster.Settings[key] = value;
        }

        (cluster.Settings["tiering.max_lag_ms"], cluster.Settings["tiering.catalog_interval_ms"]) = ("0", "500");
        StartAll();
        await OnLeadersAsync(cluster, ProduceAsync);
        await OnLeadersAsync(cluster, UploadedAsync);
        // The next catalog has all uploads.
        await Task.Delay(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        await cluster.KillAllAsync();

        var watch = Stopwatch.StartNew();
        await cluster.RestoreAsync(1, store.Url, random);
        var restored = watch.Elapsed;
        StartAll();
        await OnLeadersAsync(cluster, ReadAsync);

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{Partitions} partitions: flymq restore {restored.TotalSeconds:0.0} s, "
                + $"and a record of each was read after {watch.Elapsed.TotalSeconds:0.0} s in all"
        );

        void StartAll() => cluster.Members.ToList().ForEach(node => cluster.Start(node, random));
    }

    /// <param name="ask">Gets a leader and some of its partitions, and returns those that are done.</param>
    private static async Task OnLeadersAsync(
        ClusterUnderTest cluster,
        Func<BrokerConnection, int[], Task<IEnumerable<int>>> ask
    )
    {
        HashSet<int> left = [.. Enumerable.Range(0, Partitions)];
        for (var watch = Stopwatch.StartNew(); left.Count > 0; await Task.Delay(50))
        {
            Assert.True(watch.Elapsed < TimeSpan.FromMinutes(5), $"{left.Count} partitions are left.");
            foreach (var done in await Task.WhenAll(cluster.Members.Select(AskAsync)))
            {
                left.ExceptWith(done);
            }
        }

        async Task<IEnumerable<int>> AskAsync(int node)
        {
            using var connection = await cluster.TryConnectAsync(node, "restore");
            try
            {
                var told = connection is null
                    ? null
                    : await connection.AskAsync(new MetadataRequest { Topics = null }, Version);
                if (told is { Brokers.Count: ClusterUnderTest.Size, Topics: [] })
                {
                    await CreateAsync(connection!);
                }

                var partitions = told?.Topics.Find(topic => topic.Name == Topic)?.Partitions ?? [];
                int[] led =
                [
                    .. partitions.Where(p => p.LeaderId == node).Select(p => p.PartitionIndex).Where(left.Contains),
                ];
                return led.Length == 0 ? [] : await ask(connection!, led);
            }
            catch (Exception gone) when (gone is IOException or SocketException)
            {
                // The node is still starting.
                return [];
            }
        }
    }

    private static Task<CreateTopicsResponse> CreateAsync(BrokerConnection node)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = Partitions,
            ReplicationFactor = ClusterUnderTest.Size,
            Configs = [new() { Name = "remote.storage.enable", Value = "true" }],
        };
        return node.AskAsync(new CreateTopicsRequest { Topics = [topic], TimeoutMs = 20_000 }, 7);
    }

    private static byte[] ValueOf(int partition) => Encoding.UTF8.GetBytes($"of partition {partition}");

    private static async Task<IEnumerable<int>> ProduceAsync(BrokerConnection leader, int[] partitions)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 20_000,
            TopicData = [new() { Name = Topic }],
        };
        foreach (var partition in partitions)
        {
            using var builder = new RecordBatchBuilder();
            var batch = builder
                .Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, ValueOf(partition))
                .Build();
            request
                .TopicData[0]
                .PartitionData.Add(new() { Index = partition, Records = new ReadOnlySequence<byte>(batch) });
        }

        var answers = (await leader.AskAsync(request, Version)).Responses[0].PartitionResponses;
        return answers.Where(answer => answer.ErrorCode == ErrorCode.None).Select(answer => answer.Index);
    }

    private static async Task<IEnumerable<int>> UploadedAsync(BrokerConnection leader, int[] partitions)
    {
        const long LatestTiered = -5;
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = Topic }] };
        request
            .Topics[0]
            .Partitions.AddRange(
                partitions.Select(index => new ListOffsetsRequest.ListOffsetsPartition
                {
                    PartitionIndex = index,
                    Timestamp = LatestTiered,
                })
            );
        var answers = (await leader.AskAsync(request, 9)).Topics[0].Partitions;
        return answers.Where(answer => answer.Offset >= 0).Select(answer => answer.PartitionIndex);
    }

    private static async Task<IEnumerable<int>> ReadAsync(BrokerConnection leader, int[] partitions)
    {
        var request = new FetchRequest
        {
            MaxWaitMs = 500,
            MinBytes = 1,
            MaxBytes = 1 << 20,
            Topics = [new() { Topic = Topic }],
        };
        request
            .Topics[0]
            .Partitions.AddRange(
                partitions.Select(index => new FetchRequest.FetchPartition
                {
                    Partition = index,
                    PartitionMaxBytes = 1000,
                })
            );
        List<int> read = [];
        foreach (var answer in (await leader.AskAsync(request, Version)).Responses[0].Partitions)
        {
            foreach (var batch in Reader.Batches(answer).Take(1))
            {
                Assert.True(batch.Span.IndexOf(ValueOf(answer.PartitionIndex)) > 0);
                read.Add(answer.PartitionIndex);
            }
        }

        return read;
    }
}
