using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Topics;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>What happens between the batches of one produce.</summary>
public sealed class ManyBatchesTests : IClassFixture<ProduceWorkTests.StoredBroker>
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Scene _scene;
    private readonly HeldLogs _logs;
    private readonly ProduceServices _services;
    private Action? _appending;

    public ManyBatchesTests(ProduceWorkTests.StoredBroker broker)
    {
        _logs = new HeldLogs((LogStore)broker.Logs);
        _scene = new Scene(log: new MemoryLog { Appending = () => _appending?.Invoke(), IsDiskFull = () => _logs.IsFull });
        var all = new PartitionSet();
        all.Add(_scene.Partition);
        _services = new ProduceServices(new PartitionLookup(all, broker.Metadata), _logs, new HeavyWork(places: 1), _scene.Time, Tracing: null) { Threads = new ThreadShares(places: 1) };
    }

    [Fact]
    public async Task A_disk_that_fills_during_a_request_refuses_only_the_next_request()
    {
        _appending = () => _logs.DiskIsFull = true;

        Assert.Equal([(ErrorCode.None, 0), (ErrorCode.None, 1)], await ProduceAsync(batches: 2, IPAddress.Loopback));
        Assert.Equal([(ErrorCode.KafkaStorageError, -1), (ErrorCode.KafkaStorageError, -1)], await ProduceAsync(batches: 2, IPAddress.Loopback));
    }

    /// <summary>Slow requests went on for a minute after the disk was full, and took its last inode.</summary>
    [Fact]
    public async Task A_slow_request_looks_at_the_disk_again()
    {
        _appending = () =>
        {
            _logs.DiskIsFull = true;
            _scene.Time.Advance(TimeSpan.FromMilliseconds(300));
        };

        Assert.Equal([(ErrorCode.None, 0), (ErrorCode.None, 1), (ErrorCode.KafkaStorageError, -1)], await ProduceAsync(batches: 3, IPAddress.Loopback));
    }

    [Fact]
    public async Task A_slow_request_with_batches_left_waits_behind_those_of_its_own_address_only()
    {
        _appending = () => _scene.Time.Advance(TimeSpan.FromMilliseconds(3));
        var busy = new TaskCompletionSource();
        _services.Threads.YieldAsync(IPAddress.Loopback).OnCompleted(() => busy.Task.Wait(Patience));

        var waiting = ProduceAsync(batches: 2, IPAddress.Loopback);
        Assert.Equal([1, 2, 3], (await ProduceAsync(batches: 3, IPAddress.Parse("10.0.0.1"))).Select(a => a.Offset));
        Assert.Equal([4], (await ProduceAsync(batches: 1, IPAddress.Loopback)).Select(a => a.Offset));
        busy.SetResult();

        Assert.Equal([0, 5], (await waiting).Select(a => a.Offset));
    }

    /// <summary>With a wait after each such batch, a request kept its memory for a thousand waits.</summary>
    [Fact]
    public async Task A_request_gives_up_its_thread_once_for_batches_with_invalid_records()
    {
        var busy = new TaskCompletionSource();
        _services.Threads.YieldAsync(IPAddress.Loopback).OnCompleted(() => busy.Task.Wait(Patience));

        var producing = ProduceAsync(batches: 3, IPAddress.Loopback, Batches.At(1L << 60));
        var hasWaited = !producing.IsCompleted;
        // A second wait would stand behind this, and never end.
        _services.Threads.YieldAsync(IPAddress.Loopback).OnCompleted(() => Task.WaitAny(producing));
        busy.SetResult();

        Assert.Equal(Enumerable.Repeat(ErrorCode.InvalidTimestamp, 3), (await producing).Select(a => a.Error));
        Assert.True(hasWaited);
    }

    /// <summary>Clients filled the room of wide produces with costly batches, and went. No other wide produce was answered until all that work was done.</summary>
    [Theory]
    [InlineData(4 << 20, ErrorCode.None)]
    [InlineData(60 << 20, ErrorCode.RequestTimedOut)]
    public async Task A_request_in_scarce_room_waits_for_no_heavy_work(int zeros, ErrorCode error)
    {
        var costly = Compressed(zeros);
        using var onlyPlace = await _services.Heavy.WaitToDecompressAsync(new ClientInfo(2, "clients", new IPEndPoint(IPAddress.Any, 4242)).Network, 0, CancellationToken.None);

        Assert.Equal(error, Assert.Single(await ProduceAsync(batches: 1, IPAddress.Loopback, costly, ScarceRoom())).Error);
    }

    /// <summary>Each batch waited behind the client's own backlog, and the wide produces of all other addresses waited with it.</summary>
    [Fact]
    public async Task A_request_in_scarce_room_passes_the_lines_of_its_address()
    {
        _appending = () => _scene.Time.Advance(TimeSpan.FromMilliseconds(3));
        var busy = new TaskCompletionSource();
        _services.Threads.YieldAsync(IPAddress.Loopback).OnCompleted(() => busy.Task.Wait());
        var backlog = Enumerable.Range(0, WorkLimits.Plenty.CodecThreads)
            .Select(_ => _services.Codecs.RunAsync(1 << 20, busy, _ => IPAddress.Loopback, end => end.Task.Wait(Timeout.Infinite), CancellationToken.None).AsTask()).ToList();
        try
        {
            Assert.Equal([0, 1, 2], (await ProduceAsync(batches: 3, IPAddress.Loopback, Compressed(zeros: 10), ScarceRoom())).Select(a => a.Offset));
        }
        finally
        {
            busy.SetResult();
            await Task.WhenAll(backlog);
        }
    }

    /// <summary>The wait for a codec's thread used up the turn. So a request waited again for each tiny batch, and kept its room meanwhile.</summary>
    [Fact]
    public async Task A_request_in_scarce_room_appends_several_batches_after_one_wait_for_a_thread()
    {
        var (others, last) = (new TaskCompletionSource(), new TaskCompletionSource());
        // After this slow batch, no other stays on the thread that has received it.
        _appending = () => _scene.Time.Advance(TimeSpan.FromSeconds(1));
        await ProduceAsync(batches: 1, IPAddress.Loopback, Compressed(zeros: 10));
        _appending = () => _scene.Time.Advance(TimeSpan.FromMilliseconds(3));
        var busy = Enumerable.Range(0, WorkLimits.Plenty.CodecThreads).Select(i => OnCodecThreadAsync(() => (i == 0 ? last : others).Task.Wait(Patience))).ToList();

        var producing = ProduceAsync(batches: 3, IPAddress.Loopback, Compressed(zeros: 10), ScarceRoom());
        var next = OnCodecThreadAsync(() => _scene.Log.EndOffset.Value);
        _scene.Time.Advance(TimeSpan.FromSeconds(1));
        last.SetResult();
        var endAtNext = await next;
        others.SetResult();

        await Task.WhenAll([producing, .. busy]);
        Assert.Equal(4, endAtNext);

        Task<T> OnCodecThreadAsync<T>(Func<T> work) => _services.Codecs.RunAsync(1 << 20, work, _ => null, run => run(), CancellationToken.None).AsTask();
    }

    /// <summary>Waits for threads once counted too. Other clients could then get an ordinary request stored in part, and kafkajs lost records.</summary>
    [Theory]
    [InlineData(false, 600, ErrorCode.None)]
    [InlineData(true, 600, ErrorCode.RequestTimedOut)]
    [InlineData(true, 1, ErrorCode.None)]
    public async Task A_request_in_scarce_room_has_a_second_of_own_work_while_another_address_waits(bool otherWaits, int msOfBatch, ErrorCode ofLast)
    {
        _appending = () => _scene.Time.Advance(TimeSpan.FromMilliseconds(msOfBatch));
        var memory = new ProduceMemory(limit: 800);
        var addresses = Enumerable.Range(1, otherWaits ? 5 : 4).Select(i => new IPAddress(i)).ToList();
        addresses.ForEach(address => memory.TryTake(memory.MaxOfAddress, address));
        var rooms = addresses.ConvertAll(address => memory.TryWaitAsync(memory.MaxOfAddress, address, CancellationToken.None).AsTask());

        var answers = await ProduceAsync(batches: 3, addresses[0], Compressed(zeros: 10), await rooms[0], waited: TimeSpan.FromSeconds(10));

        Assert.Equal([ErrorCode.None, ErrorCode.None, ofLast], answers.Select(a => a.Error));
    }

    [Fact]
    public async Task A_request_leaves_scarce_room_to_others_when_it_can_and_then_stores_its_costliest_batch()
    {
        var costly = Compressed(zeros: 60 << 20);
        var memory = new ProduceMemory(limit: 800);
        var room = await memory.TryWaitAsync(memory.MaxOfAddress, IPAddress.Loopback, CancellationToken.None);
        var next = memory.TryWaitAsync(memory.MaxOfAddress, IPAddress.Loopback, CancellationToken.None).AsTask();

        Assert.Equal([(ErrorCode.None, 0)], await ProduceAsync(batches: 1, IPAddress.Loopback, costly, room));

        Assert.NotNull(await next.WaitAsync(Patience));
        Assert.NotNull(memory.TryTake(memory.MaxOfAddress, IPAddress.Loopback));
        Assert.Null(memory.TryTake(memory.MaxOfAddress, IPAddress.Loopback));
        room!.Dispose();
        Assert.NotNull(memory.TryTake(memory.MaxOfAddress, IPAddress.Loopback));
    }

    [Theory]
    [InlineData(-1, true, 0, 0)]
    [InlineData(0, true, 0, 1)]
    [InlineData(-1, false, 6, 0)]
    [InlineData(0, false, 6, 1)]
    [InlineData(-1, false, 1, 1)]
    public async Task A_request_whose_client_went_during_a_long_wait_is_stored_only_without_acks(short acks, bool waitedForRoom, int seconds, int stored)
    {
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242));
        var request = Produce(_scene.Log.Topic, Batches.At(Scene.Start), _scene.Log.Id.Partition, acks: acks);
        var context = new RequestContext(client, 12, "client", new CancellationToken(canceled: true)) { Room = waitedForRoom ? ScarceRoom() : null };
        context.Times.StartedAt = seconds * _scene.Time.TimestampFrequency;
        var round = new ProduceRound(_services, request, context);

        var failure = await Xunit.Record.ExceptionAsync(() => round.AppendAllAsync().AsTask());

        Assert.Equal((stored == 0, stored), (failure is OperationCanceledException, _scene.Log.EndOffset.Value));
    }

    private static byte[] Compressed(int zeros)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        return builder.Append(Scene.Start, null, new byte[zeros]).Build();
    }

    private static ProduceRoom ScarceRoom() => new(Stream.Null, tryTakeOther: () => null);

    // With acks=0 the round waits for no flush, and still builds its answer.
    private async Task<List<(ErrorCode Error, long Offset)>> ProduceAsync(int batches, IPAddress from, byte[]? batch = null, ProduceRoom? room = null, TimeSpan waited = default)
    {
        var request = Produce(_scene.Log.Topic, batch ?? Batches.At(Scene.Start), _scene.Log.Id.Partition, acks: 0);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], batches)];
        var round = new ProduceRound(_services, request, new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(from, 4242)), 12, "client", CancellationToken.None) { Room = room });
        _scene.Time.Advance(waited);
        await round.AppendAllAsync().AsTask().WaitAsync(Patience);
        return [.. Assert.IsType<ProduceResponse>(await round.ToStartedRequest().Answer).Responses[0].PartitionResponses.Select(a => (a.ErrorCode, a.BaseOffset))];
    }
}
