using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Verification.Clusters;

namespace FlyMQ.Verification.Measuring;

/// <summary>
/// A topic with chosen replicas, and a steady producer for each partition that notes when it gets acknowledgements.
/// Times are <see cref="Stopwatch"/> timestamps. One task uses it.
/// </summary>
/// <param name="replicas">The nodes of each partition, the preferred leader first.</param>
internal sealed class MeasuredTopic(ClusterUnderTest cluster, string name, int[][] replicas) : IAsyncDisposable
{
    private const short CreateVersion = 7;
    private const int RestMs = 20;

    private readonly ConcurrentQueue<(long Sent, long Answered)>[] _writes =
    [
        .. replicas.Select(_ => new ConcurrentQueue<(long, long)>()),
    ];
    private Task _producing = Task.CompletedTask;
    private volatile bool _isStopped;

    /// <summary>Every node leads one partition, and follows the two others.</summary>
    public static int[][] LedByAll =>
        [
            [1, 2, 3],
            [2, 3, 1],
            [3, 1, 2],
        ];

    public string Name => name;

    /// <summary>They belong to the steady producers while those run.</summary>
    public IReadOnlyList<PartitionClient> Partitions { get; } =
    [.. replicas.Select((_, index) => new PartitionClient(cluster, name, index))];

    /// <returns>Null once the topic is there.</returns>
    public async Task<string?> TryCreateAsync(long retentionMs)
    {
        CreateTopicsRequest.CreatableTopic topic = new()
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. replicas.Select(
                    (nodes, index) =>
                        new CreateTopicsRequest.CreatableReplicaAssignment
                        {
                            PartitionIndex = index,
                            BrokerIds = [.. nodes],
                        }
                ),
            ],
            Configs = [new() { Name = "retention.ms", Value = $"{retentionMs}" }],
        };
        using var connection = await cluster.TryConnectAsync(replicas[0][0], name);
        try
        {
            var answer = connection is null
                ? null
                : await connection.AskAsync(new CreateTopicsRequest { Topics = [topic] }, CreateVersion);
            var error = answer?.Topics[0].ErrorCode ?? ErrorCode.RequestTimedOut;
            return error is ErrorCode.None or ErrorCode.TopicAlreadyExists ? null : $"{error}";
        }
        catch (Exception gone) when (gone is IOException or SocketException)
        {
            return gone.Message;
        }
    }

    /// <param name="rests">False for producers that send as fast as they get answers.</param>
    public void StartProducing(short acks = -1, bool rests = true)
    {
        _isStopped = false;
        _producing = Task.WhenAll(
            Partitions.Select(
                (partition, index) =>
                    Task.Run(async () =>
                    {
                        while (!_isStopped)
                        {
                            var sent = Stopwatch.GetTimestamp();
                            var isAcknowledged = await partition.WriteAsync(acks) == ErrorCode.None;
                            if (isAcknowledged)
                            {
                                _writes[index].Enqueue((sent, Stopwatch.GetTimestamp()));
                            }

                            await Task.Delay(rests || !isAcknowledged ? RestMs : 0);
                        }
                    })
            )
        );
    }

    public Task StopProducingAsync()
    {
        _isStopped = true;
        return _producing;
    }

    /// <returns>Null once each partition has acknowledged so many records that were sent after that time.</returns>
    public string? FindStall(long since, int records = 10)
    {
        if (_producing.IsFaulted)
        {
            _producing.GetAwaiter().GetResult();
        }

        var stalled = Array.FindIndex(_writes, writes => writes.Count(write => write.Sent > since) < records);
        return stalled < 0 ? null : $"no acknowledgements in {name}-{stalled}, led by {Partitions[stalled].Leader}";
    }

    /// <summary>The times between a partition's acknowledgements, from a moment on until now.</summary>
    public List<(long Began, TimeSpan Length)> PausesSince(long since)
    {
        var now = Stopwatch.GetTimestamp();
        return
        [
            .. _writes.SelectMany(writes =>
            {
                long[] times = [since, .. writes.Select(write => write.Answered).Where(at => at > since), now];
                return times.Zip(times.Skip(1), (began, ended) => (began, Stopwatch.GetElapsedTime(began, ended)));
            }),
        ];
    }

    /// <summary>The producers must have stopped.</summary>
    /// <returns>Null if all partitions have their acknowledged records.</returns>
    public async Task<string?> FindLossAsync() =>
        (await Task.WhenAll(Partitions.Select(partition => partition.FindLossAsync()))).FirstOrDefault(loss =>
            loss is not null
        );

    public async ValueTask DisposeAsync()
    {
        await StopProducingAsync();
        foreach (var partition in Partitions)
        {
            partition.Dispose();
        }
    }
}
