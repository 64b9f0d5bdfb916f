using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The share of the broker's work that searches by time may take.</summary>
public sealed class SearchWorkTests
{
    private const int Clients = 64;

    [Fact]
    public async Task Searches_by_time_leave_half_of_the_cores_free_however_many_clients_search()
    {
        int searching = 0, max = 0;
        var scene = new Scene();
        scene.Appended(Scene.Batch());
        scene.Log.Flush();
        scene.Log.Searching = () =>
        {
            var now = Interlocked.Increment(ref searching);
            lock (scene)
            {
                max = Math.Max(max, now);
            }

            Assert.True(WorkThreads.Heavy.IsCurrent, "The thread pool sends the answers to all producers.");
            // Others have the time to come in, if they may.
            Thread.Sleep(1);
            Interlocked.Decrement(ref searching);
        };
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ListOffsetsHandler(all, new HeavyWork());
        var request = new ListOffsetsRequest { Topics = [new() { Name = scene.Log.Topic, Partitions = [new() { PartitionIndex = scene.Log.Id.Partition, CurrentLeaderEpoch = -1, Timestamp = 0 }] }] };

        var answers = await Task.WhenAll(Enumerable.Range(0, Clients).Select(id =>
            handler.HandleAsync(request, new RequestContext(new ClientInfo(id, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 7, "client", CancellationToken.None)).AsTask()));

        Assert.All(answers, answer => Assert.Equal(0, answer.Topics[0].Partitions[0].Offset));
        Assert.InRange(max, 1, Math.Max(1, Environment.ProcessorCount / 2));
    }

    [Theory]
    [InlineData(0, ErrorCode.OffsetNotAvailable)]
    [InlineData(1000, ErrorCode.None)]
    public async Task A_request_waits_for_a_place_only_if_it_can_give_up_its_turn(int freeBytes, ErrorCode expected)
    {
        var scene = new Scene();
        scene.Appended(Scene.Batch());
        scene.Log.Flush();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        using var log = new WarningLog(NullLogger.Instance);
        var heavy = new HeavyWork(places: 1) { Guard = new MemoryGuard(long.MaxValue, process: null, TimeProvider.System, log) };
        var (place, turn) = (await heavy.WaitToSearchAsync(Client(1).Network, bytes: 0, CancellationToken.None), new MemoryStream());
        var request = new ListOffsetsRequest { Topics = [new() { Name = scene.Log.Topic, Partitions = [new() { PartitionIndex = scene.Log.Id.Partition, CurrentLeaderEpoch = -1, Timestamp = 0 }] }] };
        var context = new RequestContext(Client(1), 7, "client", CancellationToken.None) { Bytes = 1000, Turn = new RequestTurn(turn, new MemoryBudget(freeBytes, takesLargerAlone: false)) };

        var answering = new ListOffsetsHandler(all, heavy).HandleAsync(request, context).AsTask();
        await FlyMQ.TestKit.Wire.Until.TrueAsync(() => Task.FromResult(answering.IsCompleted || !turn.CanRead), "the answer, or the end of the turn");
        place.Dispose();
        Assert.Equal(expected, (await answering).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(expected != ErrorCode.None, log.Lines.Any(line => line.StartsWith("Refusing a search by time from 10.0.0.1:4242: The request cannot wait", StringComparison.Ordinal)));
        // With a free place either is answered.
        Assert.Equal(0, (await new ListOffsetsHandler(all, heavy).HandleAsync(request, context)).Topics[0].Partitions[0].Offset);
    }

    [Fact]
    public async Task A_search_waits_for_one_decompression_and_not_for_those_of_all_clients()
    {
        var heavy = new HeavyWork(places: 1);
        var running = await heavy.WaitToDecompressAsync(Client(1).Network, copiedBytes: 0, CancellationToken.None);
        var decompressions = Enumerable.Range(0, 10).Select(_ => heavy.WaitToDecompressAsync(Client(1).Network, copiedBytes: 0, CancellationToken.None).AsTask()).ToList();
        var search = heavy.WaitToSearchAsync(Client(1).Network, bytes: 0, CancellationToken.None).AsTask();
        Assert.False(search.IsCompleted);
        running.Dispose();
        (await search.WaitAsync(TimeSpan.FromSeconds(10))).Dispose();
        foreach (var next in decompressions)
        {
            (await next.WaitAsync(TimeSpan.FromSeconds(10))).Dispose();
        }
    }

    /// <summary>Each of 200 partitions waited 0.3 s for another client's metrics, and kcat gave up.</summary>
    [Theory]
    [InlineData(1, 20)]
    [InlineData(20, 3)]
    public async Task A_request_keeps_its_place_for_a_slice_of_time(int searchMs, int searchedAtOnce)
    {
        var (time, id, searched) = (new FakeTimeProvider(), Guid.NewGuid(), 0);
        var all = new PartitionSet();
        for (var i = 0; i < 20; i++)
        {
            var scene = new Scene(log: new MemoryLog { Id = new TopicIdPartition(id, i) });
            scene.Appended(Scene.Batch());
            scene.Log.Flush();
            scene.Log.Searching = () =>
            {
                searched++;
                time.Advance(TimeSpan.FromMilliseconds(searchMs));
            };
            all.Add(scene.Partition);
        }

        var heavy = new HeavyWork(places: 1);
        Task<HeavyWork.Place>? other = null;
        var first = (MemoryLog)all.All.Single(partition => partition.Id.Partition == 0).Log;
        first.Searching += () => other = heavy.WaitToReadMetricsAsync(Client(2).Network, CancellationToken.None).AsTask();
        var request = new ListOffsetsRequest
        {
            Topics = [new() { Name = first.Topic, Partitions = [.. Enumerable.Range(0, 20).Select(i => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = i, CurrentLeaderEpoch = -1 })] }],
        };

        var answering = new ListOffsetsHandler(all, heavy).HandleAsync(request, new RequestContext(Client(1), 7, "client", CancellationToken.None) { Clock = time }).AsTask();
        await FlyMQ.TestKit.Wire.Until.TrueAsync(() => Task.FromResult(other is { IsCompleted: true }), "the other client's place");
        using (await other!)
        {
            Assert.Equal(searchedAtOnce, searched);
            // However long it waits, it is answered for all partitions.
            time.Advance(TimeSpan.FromSeconds(20));
        }

        Assert.All((await answering).Topics[0].Partitions, answer => Assert.Equal((ErrorCode.None, 0), (answer.ErrorCode, answer.Offset)));
    }

    [Fact]
    public async Task A_search_waits_for_one_of_each_other_address_and_not_for_all_connections_of_one()
    {
        var heavy = new HeavyWork(places: 1);
        var running = await heavy.WaitToSearchAsync(Client(1).Network, bytes: 0, CancellationToken.None);
        using var gone = new CancellationTokenSource();
        var searched = new List<int>();
        Task[] searches = [.. ((int[])[1, 1, 1, 2, 2, 3]).Select(SearchAsync)];
        var abandoned = heavy.WaitToSearchAsync(Client(4).Network, bytes: 0, gone.Token).AsTask();
        await gone.CancelAsync();
        running.Dispose();
        await Task.WhenAll(searches).WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        Assert.Equal([1, 2, 3, 1, 2, 1], searched);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        (await heavy.WaitToSearchAsync(Client(1).Network, bytes: 0, CancellationToken.None)).Dispose();

        async Task SearchAsync(int address)
        {
            using var place = await heavy.WaitToSearchAsync(Client(address).Network, bytes: 0, CancellationToken.None);
            searched.Add(address);
        }
    }

    /// <summary>kafka-python repeats the whole request. It never got the offsets of 400 partitions.</summary>
    [Theory]
    [InlineData(7, true, false, ErrorCode.OffsetNotAvailable)]
    [InlineData(4, true, false, null)]
    [InlineData(7, false, false, ErrorCode.None)]
    [InlineData(7, false, true, ErrorCode.None)]
    public async Task A_request_searches_for_long_unless_it_keeps_its_turn_or_its_client_has_gone(short version, bool keepsTurn, bool hasGone, ErrorCode? last)
    {
        var (time, id) = (new FakeTimeProvider(), Guid.NewGuid());
        var all = new PartitionSet();
        for (var i = 0; i < 3; i++)
        {
            var scene = new Scene(log: new MemoryLog { Id = new TopicIdPartition(id, i) });
            scene.Appended(Scene.Batch());
            scene.Log.Flush();
            scene.Log.Searching = () => time.Advance(TimeSpan.FromSeconds(3));
            all.Add(scene.Partition);
        }

        var topic = all.All.First().Topic;
        var request = new ListOffsetsRequest
        {
            Topics = [new() { Name = topic, Partitions = [.. ((int[])[0, 1, 2]).Select(i => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = i, CurrentLeaderEpoch = -1, Timestamp = 0 })] }],
        };
        var context = new RequestContext(Client(1), version, "client", new CancellationToken(hasGone))
        {
            Clock = time, Bytes = 1000, Turn = keepsTurn ? new RequestTurn(new MemoryStream(), new MemoryBudget(0, takesLargerAlone: false)) : null,
        };

        var answering = new ListOffsetsHandler(all, new HeavyWork()).HandleAsync(request, context).AsTask();

        if (hasGone)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => answering);
            Assert.Equal(time.Start, time.GetUtcNow());
            return;
        }

        if (last is null)
        {
            await Assert.ThrowsAsync<CloseConnectionException>(() => answering);
            return;
        }

        Assert.Equal(
            [(0, ErrorCode.None, 0L), (1, ErrorCode.None, 0L), (2, last.Value, last == ErrorCode.None ? 0L : -1L)],
            (await answering).Topics[0].Partitions.Select(a => (a.PartitionIndex, a.ErrorCode, a.Offset)));
    }

    private static ClientInfo Client(int address) => new(address, "clients", new IPEndPoint(new IPAddress([10, 0, 0, (byte)address]), 4242));
}
