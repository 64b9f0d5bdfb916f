using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The work of a fetch that waits for thousands of partitions, counted in steps: how often it sleeps, and how often it reads a log.</summary>
public sealed class FetchWorkTests
{
    private const string Topic = "orders";
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");

    [Theory]
    [InlineData(30)]
    [InlineData(3000)]
    public async Task A_fetch_sleeps_once_and_reads_twice_however_many_partitions_move(int partitions)
    {
        var time = new SleepCounter();
        var all = new PartitionSet();
        Scene[] scenes = [.. Enumerable.Range(0, partitions).Select(p => new Scene(log: new MemoryLog { Id = new TopicIdPartition(TopicId, p), Topic = Topic }))];
        foreach (var scene in scenes)
        {
            all.Add(scene.Partition);
        }

        var batch = Scene.Batch();
        var request = new FetchRequest
        {
            MinBytes = partitions * batch.Length, MaxBytes = int.MaxValue, MaxWaitMs = 600_000, SessionEpoch = -1,
            Topics = [new() { Topic = Topic, Partitions = [.. Enumerable.Range(0, partitions).Select(p => new FetchRequest.FetchPartition { Partition = p, PartitionMaxBytes = 1 << 20 })] }],
        };
        var services = new FetchServices(new PartitionLookup(all, new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(new ConnectionMemory(new NetworkLimits())), time);
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
        var answer = new FetchHandler(services, new FetchSessions(1, time, new Random(1)), tracing: null).HandleAsync(request, context).AsTask();

        foreach (var scene in scenes)
        {
            Assert.False(answer.IsCompleted);
            scene.Appended(Scene.Batch());
            scene.Log.Flush();
            // A fetch that this has woken goes on now.
            await Task.Run(() => { }, TestContext.Current.CancellationToken);
        }

        using var response = await answer;
        Assert.Equal(Enumerable.Range(0, partitions).Select(p => (p, batch.Length)), response.Responses[0].Partitions.Select(p => (p.PartitionIndex, p.Records!.Length)));
        Assert.Equal(1, time.Sleeps);
        Assert.All(scenes, scene => Assert.InRange(scene.Log.Reads, 1, 2));
    }

    /// <summary>Each sleep that may time out takes a timer.</summary>
    private sealed class SleepCounter : TimeProvider
    {
        private int _sleeps;

        public int Sleeps => Volatile.Read(ref _sleeps);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Increment(ref _sleeps);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
