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

namespace FlyMQ.Broker.Tests.Data;

public sealed class LargeSessionsTests
{
    [Theory]
    [InlineData(FetchSessions.SmallSession, false)]
    [InlineData(FetchSessions.SmallSession + 1, true)]
    public async Task Fetch_in_a_large_session_lets_go_of_its_lists_and_leaves_the_thread_that_received_it(int partitions, bool leaves)
    {
        var sessions = new FetchSessions(1, TimeProvider.System, new Random(1));
        var services = new FetchServices(
            new PartitionLookup(new PartitionSet(), new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(1, new ConnectionMemory(new NetworkLimits())), TimeProvider.System);
        var handler = new FetchHandler(services, sessions, tracing: null);
        var session = sessions.Enter(
            new FetchRequest { SessionEpoch = 0, Topics = [new() { Topic = "missing", Partitions = [.. Enumerable.Range(0, partitions).Select(p => new FetchRequest.FetchPartition { Partition = p })] }] },
            usesTopicIds: false).Session!;

        var request = new FetchRequest { SessionId = session.Id, SessionEpoch = 1, Topics = [new() { Topic = "without partitions" }] };
        Task<FetchResponse> fetching;
        // No other thread gets at the session's partitions meanwhile.
        lock (session.Lock)
        {
            fetching = handler.HandleAsync(request, Context()).AsTask();
            Assert.Equal((leaves, 0), (!fetching.IsCompleted, request.Topics.Count));
        }

        Assert.Equal(Enumerable.Range(0, partitions), (await fetching).Responses.Single().Partitions.Select(p => p.PartitionIndex));
    }

    private static RequestContext Context() => new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
}
