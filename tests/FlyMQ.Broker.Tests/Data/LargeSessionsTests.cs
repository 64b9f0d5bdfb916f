using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Tests.Data;

public sealed class LargeSessionsTests
{
    [Theory]
    [InlineData(FetchHandler.SmallSession, false)]
    [InlineData(FetchHandler.SmallSession + 1, true)]
    public async Task Fetch_in_a_large_session_leaves_the_thread_that_received_it(int partitions, bool leaves)
    {
        var time = new TellingTime();
        var services = new FetchServices(
            new PartitionLookup(new PartitionSet(), new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(1, new ConnectionMemory(new NetworkLimits())), TimeProvider.System);
        var handler = new FetchHandler(services, new FetchSessions(1, time, new Random(1)), tracing: null);
        var begun = await handler.HandleAsync(
            new FetchRequest { SessionEpoch = 0, Topics = [new() { Topic = "missing", Partitions = [.. Enumerable.Range(0, partitions).Select(p => new FetchRequest.FetchPartition { Partition = p })] }] }, Context());

        var answer = await Task.Factory.StartNew(
            () => handler.HandleAsync(new FetchRequest { SessionId = begun.SessionId, SessionEpoch = 1 }, Context()).AsTask(),
            TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();

        Assert.Equal(Enumerable.Range(0, partitions), answer.Responses.Single().Partitions.Select(p => p.PartitionIndex));
        Assert.Equal(leaves, time.WasAskedInPool);
    }

    private static RequestContext Context() => new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);

    /// <summary>A session notes the time of each fetch, on the thread that then reads its partitions.</summary>
    private sealed class TellingTime : TimeProvider
    {
        public bool WasAskedInPool { get; private set; }

        public override long GetTimestamp()
        {
            WasAskedInPool = Thread.CurrentThread.IsThreadPoolThread;
            return base.GetTimestamp();
        }
    }
}
