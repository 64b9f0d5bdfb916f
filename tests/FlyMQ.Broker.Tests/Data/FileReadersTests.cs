using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A slow disk must not take the threads that answer producers.</summary>
public sealed class FileReadersTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Reads_that_hang_take_a_bounded_number_of_threads_and_the_others_follow()
    {
        var readers = new WorkThreads("reader", maxThreads: 3);
        using var disk = new ManualResetEventSlim();
        var reading = new ConcurrentQueue<Thread>();
        var reads = Enumerable.Range(0, 100).Select(ReadAsync).ToList();
        await Until.TrueAsync(() => Task.FromResult(reading.Count == 3), "three reads at once");

        disk.Set();
        Assert.Equal(Enumerable.Range(0, 100), await Task.WhenAll(reads).WaitAsync(Patience));
        Assert.Equal(3, reading.Distinct().Count());
        Assert.DoesNotContain(reading, thread => thread.IsThreadPoolThread);

        async Task<int> ReadAsync(int number)
        {
            await readers.EnterAsync();
            reading.Enqueue(Thread.CurrentThread);
            disk.Wait(Patience);
            return number;
        }
    }

    [Fact]
    public async Task No_read_is_forgotten_while_threads_go_idle_and_wake()
    {
        var readers = new WorkThreads("reader", maxThreads: 2);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            for (var i = 0; i < 2000; i++)
            {
                await readers.EnterAsync();
                Assert.True(readers.IsCurrent);
                await Task.Yield();
            }
        }))).WaitAsync(TimeSpan.FromSeconds(15));
    }

    /// <summary>Each fetch in the queue holds its objects, and any number of connections may send one.</summary>
    [Fact]
    public async Task A_wide_fetch_is_answered_without_records_while_too_many_partitions_wait_for_the_disk()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        scene.Partition.Append(new ReadOnlySequence<byte>(Batches.Of("a")), new AppendOptions(RequiredAcks: 1));
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Log.Flush();
        var services = new FetchServices(
            new PartitionLookup(all, new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(400, new ConnectionMemory(new NetworkLimits())), TimeProvider.System);
        var handler = new FetchHandler(services, new FetchSessions(1, TimeProvider.System, new Random(1)), tracing: null);

        using (services.Reading.TryEnter(IPAddress.Loopback, 200))
        {
            Assert.Equal((0, 500), await Task.Run(FetchAsync));
        }

        // It has more partitions than there are places.
        Assert.Equal((Batches.Of("a").Length, 0), await Task.Run(FetchAsync));

        async Task<(int Bytes, int ThrottleMs)> FetchAsync()
        {
            var request = Fetch(scene.Log.Topic, 0, scene.Log.Id.Partition);
            request.Topics[0].Partitions.AddRange(Enumerable.Range(100, 500).Select(p => new FetchRequest.FetchPartition { Partition = p }));
            var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
            using var response = await handler.HandleAsync(request, context);
            return (response.Responses.SelectMany(t => t.Partitions).Sum(p => p.Records!.Length), context.ThrottleMs);
        }
    }

    /// <summary>A client sent 9 MB of fetches and went. The broker would have read for an hour.</summary>
    [Fact]
    public async Task No_segment_is_read_for_a_client_that_has_gone()
    {
        var scene = new Scene();
        scene.Partition.Append(new ReadOnlySequence<byte>(Batches.Of("a")), new AppendOptions(RequiredAcks: 1));
        scene.Log.SettledOffset = scene.Log.EndOffset;
        scene.Log.Flush();
        scene.Log.Reading = () => Assert.Fail("The segment was read.");
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", new CancellationToken(canceled: true));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Run(() => HandlerOf(all).HandleAsync(Fetch(scene.Log.Topic, 0, scene.Log.Id.Partition), context).AsTask()));
    }

    [Fact]
    public async Task No_segment_is_read_for_a_client_that_went_when_its_wait_ended()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        using var goOn = new ManualResetEventSlim();
        using var gone = new CancellationTokenSource();
        var (address, reads) = (IPAddress.Parse("10.0.0.3"), 0);
        var request = Fetch(scene.Log.Topic, 0, scene.Log.Id.Partition);
        (request.MinBytes, request.MaxWaitMs) = (1, 60_000);
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(address, 4242)), 12, "client", gone.Token);
        var fetching = await Task.Run(() => new[] { HandlerOf(all).HandleAsync(request, context).AsTask() });

        // Other work of the address takes all its threads, so the fetch queues for one when it wakes.
        var others = Enumerable.Range(0, WorkThreads.FileReaders.MaxThreads).Select(_ => BlockAsync()).ToList();
        try
        {
            scene.Log.Reading = () => Interlocked.Increment(ref reads);
            scene.Partition.Append(new ReadOnlySequence<byte>(Batches.Of("a")), new AppendOptions(RequiredAcks: 1));
            scene.Log.SettledOffset = scene.Log.EndOffset;
            scene.Log.Flush();
            await Until.TrueAsync(() => Task.FromResult(context.Times[RequestStage.Purgatory] > TimeSpan.Zero), "the end of the wait");
            await gone.CancelAsync();
        }
        finally
        {
            goOn.Set();
            await Task.WhenAll(others);
        }

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fetching[0]);
        Assert.Equal(0, reads);

        async Task BlockAsync()
        {
            await ThreadShares.FileReaders.YieldAsync(address);
            goOn.Wait(3 * Patience);
        }
    }

    /// <summary>200 connections fetched from 900 partitions each. Another client's fetch of one record waited for 23 seconds.</summary>
    [Fact]
    public async Task The_slow_fetches_of_one_address_leave_threads_to_another()
    {
        var (slow, quick) = (new Scene(log: new MemoryLog { Topic = "slow", Id = new TopicIdPartition(Guid.NewGuid(), 0) }), new Scene());
        var all = new PartitionSet();
        foreach (var scene in new[] { slow, quick })
        {
            scene.Partition.Append(new ReadOnlySequence<byte>(Batches.Of("a")), new AppendOptions(RequiredAcks: 1));
            scene.Log.SettledOffset = scene.Log.EndOffset;
            scene.Log.Flush();
            all.Add(scene.Partition);
        }

        using var goOn = new ManualResetEventSlim();
        slow.Log.Reading = () => goOn.Wait(6 * Patience);
        var handler = HandlerOf(all);

        // Not from the loopback address, whose share other tests need meanwhile.
        var hostile = await Task.Run(() => Enumerable.Range(0, 2 * WorkThreads.FileReaders.MaxThreads).Select(_ => FetchAsync(slow, "10.0.0.1")).ToList());
        try
        {
            Assert.Equal(Batches.Of("a").Length, await Task.Run(() => FetchAsync(quick, "10.0.0.2")).WaitAsync(3 * Patience));
        }
        finally
        {
            goOn.Set();
        }

        Assert.All(await Task.WhenAll(hostile), bytes => Assert.Equal(Batches.Of("a").Length, bytes));

        async Task<int> FetchAsync(Scene scene, string address)
        {
            var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Parse(address), 4242)), 12, "client", CancellationToken.None);
            using var response = await handler.HandleAsync(Fetch(scene.Log.Topic, 0, scene.Log.Id.Partition), context);
            return response.Responses[0].Partitions[0].Records!.Length;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_fetch_reads_segments_on_these_threads_also_after_it_has_waited(bool isSettled)
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = HandlerOf(all);
        var reads = new ConcurrentQueue<bool>();
        scene.Log.Reading = () => reads.Enqueue(WorkThreads.FileReaders.IsCurrent);
        Append("a", settles: false);
        var request = Fetch(scene.Log.Topic, 0, scene.Log.Id.Partition);
        (request.MinBytes, request.MaxWaitMs) = (Batches.Of("a").Length + 1, 60_000);

        // The test before this one may have ended on a reader's thread.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var fetching = FetchAsync(request);
        Append("b", isSettled);
        Assert.Equal(["a", "b"], await fetching);
        Assert.Equal(["b"], await Task.Run(() => FetchAsync(Fetch(scene.Log.Topic, 1, scene.Log.Id.Partition))));
        Assert.Equal([false, isSettled, isSettled], reads);

        async Task<string[]> FetchAsync(FetchRequest fetch)
        {
            var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
            using var response = await handler.HandleAsync(fetch, context).AsTask().WaitAsync(Patience);
            var bytes = new ArrayBufferWriter<byte>();
            response.Responses[0].Partitions[0].Records!.CopyTo(bytes);
            return new FetchResponse.PartitionData { Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(bytes.WrittenMemory)) }.Values();
        }

        void Append(string value, bool settles)
        {
            scene.Partition.Append(new ReadOnlySequence<byte>(Batches.Of(value)), new AppendOptions(RequiredAcks: 1));
            scene.Log.SettledOffset = settles ? scene.Log.EndOffset : default;
            scene.Log.Flush();
        }
    }

    private static FetchHandler HandlerOf(PartitionSet all) => new(
        new FetchServices(
            new PartitionLookup(all, new InMemoryMetadataQuorum()), new PartitionOwners(), new FetchLimits(), new WaitingPartitions(new ConnectionMemory(new NetworkLimits())), TimeProvider.System),
        new FetchSessions(1, TimeProvider.System, new Random(1)),
        tracing: null);
}
