using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The time that a fetch waits for records.</summary>
public sealed class FetchTimeTests
{
    // A timer takes -1 ms for a wait without an end, and the time may be over by that much when the wait begins.
    [Fact]
    public async Task Fetch_whose_time_runs_out_before_it_waits_is_answered()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        for (var maxWaitMs = 0; maxWaitMs < 20; maxWaitMs++)
        {
            var time = new RunningClock();
            var services = new FetchServices(new PartitionLookup(all, new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(new ConnectionMemory(new NetworkLimits())), time);
            var request = new FetchRequest
            {
                MinBytes = 1, MaxBytes = int.MaxValue, MaxWaitMs = maxWaitMs, SessionEpoch = -1,
                Topics = [new() { Topic = scene.Log.Topic, Partitions = [new() { Partition = scene.Log.Id.Partition, PartitionMaxBytes = 1000 }] }],
            };
            var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
            var answer = new FetchHandler(services, new FetchSessions(1, time, new Random(1)), tracing: null).HandleAsync(request, context).AsTask();
            using var response = await answer.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
            Assert.Equal((ErrorCode.None, 0), (response.Responses[0].Partitions[0].ErrorCode, response.Responses[0].Partitions[0].Records!.Length));
        }
    }

    /// <summary>A millisecond passes whenever somebody looks at the clock.</summary>
    private sealed class RunningClock : TimeProvider
    {
        private long _nowMs;

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Interlocked.Increment(ref _nowMs);
    }
}
