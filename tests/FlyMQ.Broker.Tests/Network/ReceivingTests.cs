using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Tests.Quotas;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Telemetry;
using FlyMQ.Protocol.Wire;
using FlyMQ.Storage;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The receiving half of a connection. It runs on the thread that sends, so that it has done all it can when the sending returns.</summary>
public sealed class ReceivingTests : IDisposable
{
    private const int ConnectionLimit = 1 << 30;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly RequestMemory _memory = new(limit: 1 << 20);
    private readonly ConnectionMemory _connectionMemory;
    private readonly BlockPool _blocks;
    private readonly Pipe _sent;
    private Pipe _answers;
    private readonly FakeTimeProvider _time = new();
    private readonly LateAnswer _produce = new();
    private readonly Late<ListOffsetsRequest, ListOffsetsResponse> _offsets = new();
    private readonly Late<PushTelemetryRequest, PushTelemetryResponse> _push = new();
    private readonly Late<ListGroupsRequest, ListGroupsResponse> _groups = new();
    private readonly Late<FetchRequest, FetchResponse> _fetches = new();
    private readonly PausingHandler _pausing = new();
    private readonly Heartbeat _heartbeat = new();
    private readonly CancellationTokenSource _closed = new();
    private Context? _context;

    public ReceivingTests()
    {
        _connectionMemory = new ConnectionMemory(ConnectionLimit, _memory);
        _blocks = new BlockPool(_connectionMemory);
        _sent = new Pipe(new PipeOptions(_blocks, readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
        _answers = new Pipe(new PipeOptions(_blocks, pauseWriterThreshold: 0, useSynchronizationContext: false));
    }

    public void Dispose()
    {
        _blocks.Dispose();
        _closed.Dispose();
    }

    [Fact]
    public async Task Large_request_takes_no_memory_before_the_answers_to_earlier_requests_are_sent()
    {
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(Produce("orders", []), 8, correlationId: 1));
        var large = Encoded(new MetadataRequest { Topics = [.. Enumerable.Range(0, 20_000).Select(i => new MetadataRequest.MetadataRequestTopic { Name = $"topic-{i}" })] }, 12, correlationId: 2);
        await SendAsync(large.AsMemory(0, 150_000));
        Assert.Equal(0, _memory.Used);

        _produce.Answer.SetResult();
        Frame.ReadResponse<ProduceResponse>(await ReceiveAsync(), 8, out var first);
        await SendAsync(large.AsMemory(150_000));
        var answer = Frame.ReadResponse<MetadataResponse>(await ReceiveAsync(), 12, out var second);
        Assert.Equal((1, 2, "20000 topics"), (first, second, answer.ClusterId));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Large_request_that_waits_at_each_name_keeps_its_turn_until_it_is_answered()
    {
        var serving = Connection().RunAsync();
        var large = Encoded(
            new ListOffsetsRequest { Topics = [new() { Name = "orders", Partitions = [.. Enumerable.Range(0, 20_000).Select(i => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = i })] }] },
            7, correlationId: 1);
        await SendAsync(large);

        var next = _memory.Turns.LineOf(ApiKey.ListOffsets, large.Length)!.Value.Uncounted!.TakeAsync(large.Length, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.False(next.IsCompleted);
        _offsets.Answer.SetResult(new ListOffsetsResponse());
        (await next.WaitAsync(Patience)).Dispose();
        Frame.ReadResponse<ListOffsetsResponse>(await ReceiveAsync(), 7, out var answered);
        Assert.Equal(1, answered);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>2,000 connections with one such fetch each kept the thread of the sockets for seconds.</summary>
    [Theory]
    [InlineData(ApiKey.Fetch, 10, true)]
    [InlineData(ApiKey.Fetch, 500, false)]
    [InlineData(ApiKey.Produce, 10, true)]
    [InlineData(ApiKey.Produce, 500, false)]
    public async Task Only_a_narrow_request_starts_on_the_thread_that_received_it(ApiKey api, int topics, bool startsThere)
    {
        _produce.Answer.SetResult();
        _fetches.Answer.SetResult(new FetchResponse());
        var busyEnd = Occupy(_memory.Turns.Wide);
        await SendAsync(api == ApiKey.Fetch
            ? Encoded(new FetchRequest { Topics = [.. Enumerable.Repeat(new FetchRequest.FetchTopic { Topic = "t" }, topics)] }, 12, correlationId: 1)
            : Encoded(new ProduceRequest { TopicData = [.. Enumerable.Repeat(new ProduceRequest.TopicProduceData { Name = "t" }, topics)] }, 8, correlationId: 1));
        var connection = Connection();
        using var socket = connection.Client.Socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var serving = connection.RunAsync();
        var isAnswered = connection.InFlight == 0;
        busyEnd.SetResult();

        Assert.Equal(startsThere, isAnswered);
        await ReceiveAsync();
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>2,000 connections each took a whole turn there, and other clients waited for all of them.</summary>
    [Theory]
    [InlineData(ApiKey.Produce, 16)]
    [InlineData(ApiKey.Fetch, 4)]
    public async Task Only_the_first_requests_of_a_burst_start_on_the_thread_of_the_sockets(ApiKey api, int startThere)
    {
        _produce.Answer.SetResult();
        _fetches.AnswerAtOnce = () => new FetchResponse();
        var busyEnd = Occupy(_memory.Turns.Busy);
        for (var id = 1; id <= 50; id++)
        {
            await SendAsync(api == ApiKey.Fetch ? Encoded(new FetchRequest(), 12, id) : Encoded(Produce("orders", []), 8, id));
        }

        var connection = Connection();
        using var socket = connection.Client.Socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var serving = await Task.Factory.StartNew(connection.RunAsync, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var started = _produce.Started + _fetches.Handled;
        busyEnd.SetResult();

        Assert.Equal(startThere, started);
        for (var id = 1; id <= 50; id++)
        {
            Assert.Equal(id, BinaryPrimitives.ReadInt32BigEndian((await ReceiveAsync()).FirstSpan));
        }

        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Only_the_beginning_of_a_very_wide_produce_is_looked_through_before_its_turn()
    {
        _produce.Answer.SetResult();
        await SendAsync(Encoded(new ProduceRequest { TopicData = [.. Enumerable.Repeat(new ProduceRequest.TopicProduceData { Name = "" }, 20_000)] }, 9, correlationId: 1));
        var serving = Connection().RunAsync();
        await ReceiveAsync();

        Assert.True(_produce.TookTurn);
        Assert.InRange(_produce.BytesLookedThrough, 1, 5000);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_produce_with_thousands_of_tagged_fields_takes_a_turn(bool areInHeader)
    {
        _produce.Answer.SetResult();
        var plain = Encoded(Produce("orders", []), 9, correlationId: 1);
        var countAt = areInHeader ? plain.AsSpan().IndexOf("client"u8) + "client".Length : plain.Length - 1;
        // The count and the tags are varints of two bytes. Each field is empty.
        byte[] tags = [0x80, 16, .. Enumerable.Range(128, 16 << 7).SelectMany(tag => new[] { (byte)(tag | 0x80), (byte)(tag >> 7), (byte)0 })];
        byte[] tagged = [.. plain[..countAt], .. tags, .. plain[(countAt + 1)..]];
        BinaryPrimitives.WriteInt32BigEndian(tagged, tagged.Length - Frame.SizePrefix);
        await SendAsync(tagged);
        var serving = Connection().RunAsync();
        await ReceiveAsync();

        Assert.True(_produce.TookTurn);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(ApiKey.ApiVersions)]
    [InlineData(ApiKey.Heartbeat)]
    public void A_request_without_a_line_is_wide_if_it_has_room_for_many_tagged_fields(ApiKey api) =>
        Assert.Equal((false, true), (RequestTurns.IsWide(api, 100, 0), RequestTurns.IsWide(api, 60_000, 0)));

    /// <summary>The time before its first request, and the time in a line, counted as work. So a client that had done none waited 30 s behind the busy connections of its address.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connection_that_has_only_waited_does_not_queue_behind_busy_ones(bool waitsInLine)
    {
        var metadata = Encoded(new MetadataRequest { Topics = [] }, 12, correlationId: 1);
        var busyEnd = Occupy(_memory.Turns.Busy);
        try
        {
            using var turn = await _memory.Turns.LineOf(ApiKey.Metadata, metadata.Length)!.Value.Turns.TakeAsync(metadata.Length, IPAddress.Loopback, CancellationToken.None);
            _produce.Answer.SetResult();
            _fetches.Answer.SetResult(new FetchResponse());
            await SendAsync(waitsInLine ? metadata : Encoded(Produce("orders", []), 8, correlationId: 1));
            await SendAsync(Encoded(new FetchRequest(), 12, correlationId: 2));
            var serving = Connection().RunAsync();
            _time.Advance(waitsInLine ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
            turn.Dispose();

            await ReceiveAsync();
            Frame.ReadResponse<FetchResponse>(await ReceiveAsync(), 12, out var second);
            Assert.Equal(2, second);
            await _sent.Writer.CompleteAsync();
            await serving.WaitAsync(Patience);
        }
        finally
        {
            busyEnd.SetResult();
        }
    }

    /// <summary>Any handler may wait, and keeps the request's objects meanwhile. They take many times its bytes.</summary>
    [Theory]
    [InlineData(500, false)]
    [InlineData(5000, true)]
    [InlineData(30_000, true)]
    [InlineData(200_000, true)]
    public async Task Request_whose_handler_waits_gives_up_its_turn_only_if_its_objects_can_be_counted(int names, bool keepsTurn)
    {
        var serving = Connection().RunAsync();
        var request = Encoded(new ListGroupsRequest { StatesFilter = [.. Enumerable.Repeat("abc", names)] }, 4, correlationId: 1);
        await SendAsync(request);

        var line = _memory.Turns.LineOf(ApiKey.ListGroups, request.Length)!.Value;
        var next = (line.Uncounted ?? line.Turns).TakeAsync(request.Length, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.Equal(keepsTurn, !next.IsCompleted);
        using (var all = line.WaitingHandlers!.TryHold(_memory.Limit / 4))
        {
            Assert.Equal(keepsTurn, all is not null);
        }

        _groups.Answer.SetResult(new ListGroupsResponse());
        (await next.WaitAsync(Patience)).Dispose();
        Frame.ReadResponse<ListGroupsResponse>(await ReceiveAsync(), 4, out _);
        Assert.NotNull(line.WaitingHandlers.TryHold(_memory.Limit / 4));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>2,600 requests of 1 KiB waited with 180 MB of objects.</summary>
    [Theory]
    [InlineData(50, false)]
    [InlineData(500, true)]
    public async Task A_tiny_request_is_counted_while_it_waits_if_it_has_many_elements(int names, bool isCounted)
    {
        var budget = _memory.Turns.LineOf(ApiKey.ListGroups, 2000)!.Value.WaitingHandlers!;
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(new ListGroupsRequest { StatesFilter = [.. Enumerable.Repeat("", names)] }, 4, correlationId: 1));
        var held = budget.Held;

        _groups.Answer.SetResult(new ListGroupsResponse());
        await ReceiveAsync();

        Assert.Equal((isCounted, 0), (held > 0, budget.Held));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>One client filled its share with requests that waited for its own group. Then the commits of all other addresses waited for 40 seconds.</summary>
    [Theory]
    [InlineData(500)]
    [InlineData(30_000)]
    public async Task A_request_without_room_for_its_objects_leaves_the_line_to_others_and_is_handled_once(int names)
    {
        var request = Encoded(new ListGroupsRequest { StatesFilter = [.. Enumerable.Repeat("abc", names)] }, 4, correlationId: 1);
        var line = _memory.Turns.LineOf(ApiKey.ListGroups, request.Length)!.Value;
        using var earlier = line.WaitingHandlers!.TryHold(_memory.Limit / 4);
        var serving = Connection().RunAsync();
        await SendAsync(request);

        var other = line.Turns.TakeAsync(request.Length, IPAddress.IPv6Loopback, CancellationToken.None).AsTask();
        Assert.True(other.IsCompleted);
        _groups.Answer.SetResult(new ListGroupsResponse());
        Frame.ReadResponse<ListGroupsResponse>(await ReceiveAsync(), 4, out var answered);
        Assert.Equal((1, 1), (answered, _groups.Handled));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public async Task Requests_of_one_address_leave_half_of_the_room_for_waiting_handlers_to_others()
    {
        var request = Encoded(new ListGroupsRequest { StatesFilter = [.. Enumerable.Repeat("abc", 500)] }, 4, correlationId: 1);
        var line = _memory.Turns.LineOf(ApiKey.ListGroups, request.Length)!.Value;
        using var earlier = line.WaitingHandlers!.TryHold(_memory.Limit / 8, IPAddress.Loopback);
        var serving = Connection().RunAsync();
        await SendAsync(request);

        Assert.NotNull(line.WaitingHandlers.TryHold(_memory.Limit / 16, IPAddress.IPv6Loopback));
        _groups.Answer.SetResult(new ListGroupsResponse());
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>The second fetch was done while its connection waited for the client, and held memory of the tails until the connection ended.</summary>
    [Fact]
    public async Task Fetch_does_not_start_before_the_client_has_taken_the_answers_before_it()
    {
        _answers = new Pipe(new PipeOptions(_blocks, pauseWriterThreshold: 2, resumeWriterThreshold: 1, useSynchronizationContext: false));
        var serving = Connection().RunAsync();
        await SendAsync((byte[])[.. Encoded(new MetadataRequest { Topics = [] }, 12, correlationId: 1), .. Encoded(Fetch("orders", 0), 12, correlationId: 2)]);
        Assert.Equal(0, _fetches.Handled);

        Frame.ReadResponse<MetadataResponse>(await ReceiveAsync(), 12, out _);
        _fetches.Answer.SetResult(new FetchResponse());
        Frame.ReadResponse<FetchResponse>(await ReceiveAsync(), 12, out var answered);
        Assert.Equal((2, 1), (answered, _fetches.Handled));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Request_that_keeps_its_turn_gives_it_up_when_another_has_made_room()
    {
        var request = Encoded(new ListGroupsRequest { StatesFilter = [.. Enumerable.Repeat("abc", 500)] }, 4, correlationId: 1);
        var line = _memory.Turns.LineOf(ApiKey.ListGroups, request.Length)!.Value;
        var other = line.WaitingHandlers!.TryHold(_memory.Limit / 4)!;
        var serving = Connection().RunAsync();
        await SendAsync(request);
        var next = (line.Uncounted ?? line.Turns).TakeAsync(request.Length, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.False(next.IsCompleted);

        other.Dispose();
        (await next.WaitAsync(Patience)).Dispose();
        _groups.Answer.SetResult(new ListGroupsResponse());
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>The line may stand still for as long as a handler waits. No produce of more than 64 KiB was read when its requests had all memory.</summary>
    [Theory]
    [InlineData(100_000)]
    [InlineData(600_000)]
    public async Task Large_request_is_refused_when_those_that_wait_for_their_turn_hold_a_quarter_of_the_memory(int bytes)
    {
        var request = Encoded(new PushTelemetryRequest { Metrics = new byte[bytes] }, 0, correlationId: 1);
        var line = _memory.Turns.LineOf(ApiKey.PushTelemetry, request.Length)!.Value;
        using var turn = await line.Turns.TakeAsync(request.Length, IPAddress.Loopback, CancellationToken.None);
        using var others = line.Enter(_memory.Limit / 4, IPAddress.Any, ApiKey.ListOffsets);
        var serving = Connection().RunAsync();
        await SendAsync(request);

        await serving.WaitAsync(Patience);
        Assert.Equal(0, _memory.Used);
    }

    // Metrics of a megabyte are decoded by then, and thousands of clients may wait with theirs for a place among the heavy work.
    [Fact]
    public async Task Large_push_of_metrics_keeps_its_turn_until_it_is_answered()
    {
        var serving = Connection().RunAsync();
        var large = Encoded(new PushTelemetryRequest { Metrics = new byte[300_000] }, 0, correlationId: 1);
        await SendAsync(large);

        var next = _memory.Turns.LineOf(ApiKey.PushTelemetry, large.Length)!.Value.Uncounted!.TakeAsync(large.Length, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.False(next.IsCompleted);
        _push.Answer.SetResult(new PushTelemetryResponse());
        (await next.WaitAsync(Patience)).Dispose();
        Frame.ReadResponse<PushTelemetryResponse>(await ReceiveAsync(), 0, out var answered);
        Assert.Equal(1, answered);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(300, false)]
    public async Task Produce_keeps_a_turn_until_it_is_answered_if_its_answer_is_larger_than_itself(int batchBytes, bool takesTurn)
    {
        var serving = Connection().RunAsync();
        var request = ProduceTo(6);
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, 2000).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = new ReadOnlySequence<byte>(new byte[batchBytes]) })];
        var wide = Encoded(request, 8, correlationId: 1);
        await SendAsync(wide);

        var next = _memory.Turns.LineOfWideProduce(wide.Length).Turns.TakeAsync(wide.Length, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.Equal((1, takesTurn, takesTurn), (_produce.Started, !next.IsCompleted, _produce.TookTurn));
        _produce.Answer.SetResult();
        (await next.WaitAsync(Patience)).Dispose();
        await AreAnsweredAsync(1);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Listing_of_a_client_that_has_gone_does_not_wait_for_its_turn_and_the_next_request_is_carried_out()
    {
        using var taken = await _memory.Turns.LineOf(ApiKey.Metadata, 20)!.Value.Turns.TakeAsync(20, IPAddress.Loopback, CancellationToken.None);
        var serving = Connection().RunAsync();
        await SendAsync((byte[])[.. Encoded(new MetadataRequest { Topics = [] }, 12, correlationId: 1), .. Encoded(new HeartbeatRequest(), 4, correlationId: 2)]);
        Assert.Equal(0, _pausing.Handled);

        await _closed.CancelAsync();
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
        Assert.Equal(1, _pausing.Handled);
    }

    // A long name counts once for each element of the arrays behind it. The client's id is not their name.
    [Fact]
    public async Task Long_client_id_does_not_count_for_each_topic_of_a_request()
    {
        var serving = Connection().RunAsync();
        var frame = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(frame, 12, 1, new string('c', short.MaxValue), new MetadataRequest { Topics = [.. Enumerable.Range(0, 20_000).Select(i => new MetadataRequest.MetadataRequestTopic { Name = $"{i}" })] });
        await SendAsync(frame.WrittenMemory);
        Assert.Equal("20000 topics", Frame.ReadResponse<MetadataResponse>(await ReceiveAsync(), 12, out _).ClusterId);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    // A partition without records takes six bytes in a produce and two hundred in its answer, which waits for the answers before it.
    [Fact]
    public async Task Produces_wait_while_the_answers_before_them_have_a_thousand_partitions_together()
    {
        var serving = Connection().RunAsync();
        var request = Produce("orders", []);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 400)];
        for (var id = 1; id <= 4; id++)
        {
            await SendAsync(Encoded(request, 8, id));
        }

        Assert.Equal(3, _produce.Started);
        _produce.Answer.SetResult();
        await AreAnsweredAsync(4);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    // Answers repeat the names of their requests, and take them twice as many bytes.
    [Fact]
    public async Task Produces_wait_while_the_answers_before_them_have_long_names()
    {
        var serving = Connection().RunAsync();
        for (var id = 1; id <= 4; id++)
        {
            await SendAsync(Encoded(ProduceTo(30_000, 30_000), 8, id));
        }

        Assert.Equal(2, _produce.Started);
        _produce.Answer.SetResult();
        await AreAnsweredAsync(4);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Produces_wait_while_the_answers_before_them_have_many_reasons()
    {
        _produce.ExtraBytes = 150_000;
        var serving = Connection().RunAsync();
        for (var id = 1; id <= 4; id++)
        {
            await SendAsync(Encoded(ProduceTo(6), 8, id));
        }

        Assert.Equal(2, _produce.Started);
        _produce.Answer.SetResult();
        await AreAnsweredAsync(4);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task Large_produce_with_a_large_answer_takes_no_memory_before_the_answers_to_earlier_requests_are_sent()
    {
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(Produce("orders", []), 8, correlationId: 1));
        var large = Encoded(ProduceTo([.. Enumerable.Repeat(30_000, 30)]), 8, correlationId: 2);
        await SendAsync(large.AsMemory(0, 500_000));
        Assert.Equal((1, 0), (_produce.Started, _memory.Used));

        await SendAsync(large.AsMemory(500_000));
        Assert.Equal((1, 0), (_produce.Started, _memory.Used));
        _produce.Answer.SetResult();
        await AreAnsweredAsync(2);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    // A client that sends a hundred thousand partitions byte by byte would otherwise have the broker look through all of them for each byte.
    [Fact]
    public async Task Large_produce_that_comes_in_small_parts_is_looked_through_a_few_times_only()
    {
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(Produce("orders", []), 8, correlationId: 1));
        var request = Produce("orders", new byte[100]);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 1000)];
        var large = Encoded(request, 8, correlationId: 2);
        for (var sent = 0; sent < large.Length; sent += 500)
        {
            await SendAsync(large.AsMemory(sent, Math.Min(500, large.Length - sent)));
        }

        Assert.Equal(2, _produce.Started);
        Assert.InRange(_produce.BytesLookedThrough, large.Length, 4 * large.Length);
        _produce.Answer.SetResult();
        await AreAnsweredAsync(2);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    /// <summary>One slow reader held the memory of responses. Four produces waited for it, and all other wide produces waited for their room.</summary>
    [Fact]
    public async Task A_produce_does_not_keep_scarce_room_while_its_answer_lacks_memory()
    {
        var produces = _connectionMemory.Produces;
        Assert.All([1, 2], _ => Assert.NotNull(produces.TryTake(produces.MaxOfAddress, IPAddress.Loopback)));
        using var unread = await _memory.HoldAsync((int)_memory.Limit, client: null, CancellationToken.None);
        _produce.Names = 12;
        _produce.Answer.SetResult();
        var serving = Connection().RunAsync();

        await SendAsync(Encoded(ProduceToPartitions(100), 8, correlationId: 1));

        await serving.WaitAsync(Patience);
        Assert.NotNull(await produces.TryWaitAsync(produces.MaxOfAddress, IPAddress.Loopback, CancellationToken.None).AsTask().WaitAsync(Patience));
    }

    // The names come after the records, when the request has its memory already.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_does_not_read_has_to_go_when_others_wait_for_the_memory_of_its_next_request(bool answerLacksMemory)
    {
        // Its other connections may hold the memory of responses. Then the first answer is not even written.
        using var unread = await _memory.HoldAsync(answerLacksMemory ? (int)_memory.Limit : 0, client: null, CancellationToken.None);
        _produce.Names = answerLacksMemory ? 12 : 0;
        _answers = new Pipe(new PipeOptions(_blocks, pauseWriterThreshold: 1, resumeWriterThreshold: 0, useSynchronizationContext: false));
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(Produce("orders", []), 8, correlationId: 1));
        _produce.Answer.SetResult();
        var request = Produce("orders", new byte[600_000]);
        request.TopicData.AddRange(ProduceTo([.. Enumerable.Repeat(30_000, 10)]).TopicData);
        var large = Encoded(request, 8, correlationId: 2);
        await SendAsync(large.AsMemory(0, 500_000));
        await SendAsync(large.AsMemory(500_000));
        Assert.Equal((1, 500_000), (_produce.Started, _memory.Used - unread.Bytes));
        using var passing = _memory.Begin(IPAddress.Any);
        await passing.GrowAsync((int)_memory.Limit, CancellationToken.None);
        using var next = _memory.Begin(IPAddress.Broadcast);
        var waiting = next.GrowAsync(3 * (int)_memory.Limit / 4, CancellationToken.None).AsTask();
        Assert.False(waiting.IsCompleted);

        _heartbeat.Beat();
        Assert.False(_context!.IsAborted);
        // The answer loop may not have begun to wait for the client yet.
        await FlyMQ.TestKit.Wire.Until.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(16));
                _heartbeat.Beat();
                return Task.FromResult(_context.IsAborted);
            },
            "the end of the connection");
        await _closed.CancelAsync();
        await _answers.Reader.CompleteAsync();
        await _sent.Writer.CompleteAsync();
        await waiting.WaitAsync(Patience);
        await serving.WaitAsync(Patience);
    }

    // Otherwise each of a crowd of idle clients could take 60 KB more, at a moment when there is no memory for it.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(20_000)]
    public async Task Part_of_a_small_request_is_charged_like_a_large_one_while_connections_are_short_of_memory(int before)
    {
        _produce.Answer.SetResult();
        var serving = Connection().RunAsync();
        var request = Encoded(Produce("orders", new byte[60_000]), 8, correlationId: 1);
        await SendAsync(request.AsMemory(0, before));
        Assert.Equal(0, _memory.Used);
        _connectionMemory.Add(ConnectionLimit);
        await SendAsync(request.AsMemory(before, 40_000 - before));
        Assert.Equal(40_000, _memory.Used);
        await SendAsync(request.AsMemory(40_000));
        await AreAnsweredAsync(1);
        Assert.Equal(0, _memory.Used);
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task A_client_that_sends_a_byte_now_and_then_has_to_go_while_connections_are_short_of_memory()
    {
        _connectionMemory.Add(ConnectionLimit);
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(new MetadataRequest { Topics = [] }, 12, correlationId: 1).AsMemory(0, 10));
        _time.Advance(TimeSpan.FromSeconds(14));
        _heartbeat.Beat();
        await SendAsync(new byte[1]);
        Assert.False(serving.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(2));
        _heartbeat.Beat();
        await serving.WaitAsync(Patience);
    }

    // A producer without acks sends its last records and goes.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Request_that_waits_for_memory_is_handled_although_its_client_has_gone_if_no_byte_is_missing(int missing)
    {
        using var passing = await PassingAsync();
        _produce.Answer.SetResult();
        var serving = Connection().RunAsync();
        var request = Encoded(Produce("orders", new byte[150_000]), 8, correlationId: 1);
        await SendAsync(request.AsMemory(0, 100_000));
        Assert.Equal(1, _memory.Waiting);
        await SendAsync(request.AsMemory(100_000, request.Length - 100_000 - missing));
        await _sent.Writer.CompleteAsync();
        _closed.Cancel();

        if (missing == 0)
        {
            passing.Dispose();
        }

        await serving.WaitAsync(Patience);
        Assert.Equal((missing == 0 ? 1 : 0, 0), (_produce.Started, _memory.Waiting));
    }

    // The broker reads no further from its socket, and has to ask the system whether the client is there.
    [Fact]
    public async Task Request_that_waits_for_memory_is_read_to_its_end_although_its_client_went_long_ago()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        using var socket = await listener.AcceptSocketAsync();
        using var passing = await PassingAsync();
        _produce.Answer.SetResult();
        var serving = Connection(socket).RunAsync();
        var request = Encoded(Produce("orders", new byte[600_000]), 8, correlationId: 1);
        await SendAsync(request.AsMemory(0, 300_000));
        // The connection asks the socket whether all of the request has arrived.
        var sending = client.SendAsync(request);
        await using (var received = new NetworkStream(socket))
        {
            await received.ReadExactlyAsync(new byte[request.Length]);
        }

        await sending;
        client.Dispose();
        Assert.True(SpinWait.SpinUntil(() => Peers.HasGone(socket), Patience));
        _time.Advance(TimeSpan.FromSeconds(20));
        _heartbeat.Beat();
        Assert.False(_context!.IsAborted);

        passing.Dispose();
        await SendAsync(request.AsMemory(300_000));
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
        Assert.Equal(1, _produce.Started);
    }

    // The client will send both again. If only the second one were written, a new idempotent producer could not send the first.
    [Fact]
    public async Task No_produce_is_started_after_one_that_waited_in_vain_when_its_client_went()
    {
        _produce.Room = new TaskCompletionSource();
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(Produce("orders", new byte[100]), 8, correlationId: 1));
        await SendAsync(Encoded(Produce("orders", new byte[100]), 8, correlationId: 2));
        await _sent.Writer.CompleteAsync();
        _closed.Cancel();
        await serving.WaitAsync(Patience);
        Assert.Equal(1, _produce.Started);
    }

    // Its records are in their logs, so nothing is missing before the next request. A produce with 2000 partitions takes a turn.
    [Theory]
    [InlineData(1)]
    [InlineData(2000)]
    public async Task The_next_produce_is_started_when_the_client_goes_during_a_flush(int partitions)
    {
        _produce.AnswerEndsWithClient = true;
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(ProduceToPartitions(partitions), 8, correlationId: 1));
        Assert.Equal((1, partitions > 1), (_produce.Started, _produce.TookTurn));
        await SendAsync(Encoded(Produce("orders", new byte[100]), 8, correlationId: 2));

        await _sent.Writer.CompleteAsync();
        _closed.Cancel();

        await serving.WaitAsync(Patience);
        Assert.Equal(2, _produce.Started);
    }

    [Fact]
    public async Task A_wide_produce_counts_for_the_quota_when_the_client_goes_during_its_flush()
    {
        var image = QuotaLookupTests.With(ClusterImage.Empty, (new QuotaEntity(QuotaEntity.Default, null, null), QuotaKeys.ProducerByteRate, 1000));
        var quotas = new ClientQuotas(() => image, new QuotaWindows(), _time);
        _produce.AnswerEndsWithClient = true;
        var serving = Connection(quotas: quotas).RunAsync();
        var request = Encoded(ProduceToPartitions(2000), 8, correlationId: 1);
        await SendAsync(request);
        Assert.True(_produce.TookTurn);

        await _sent.Writer.CompleteAsync();
        _closed.Cancel();

        await serving.WaitAsync(Patience);
        // Ten seconds of the quota are free, and each further byte costs a millisecond.
        Assert.InRange(quotas.Paused(QuotaKind.Produce).TotalMilliseconds, request.Length - Frame.SizePrefix - 10_000, request.Length - 10_000);
    }

    /// <summary>A request of the client's address that has passed the limit. The client waits until it is disposed.</summary>
    private async Task<RequestMemory.Share> PassingAsync()
    {
        var share = _memory.Begin(IPAddress.Loopback);
        await share.GrowAsync((int)_memory.Limit + 1, CancellationToken.None);
        return share;
    }

    // It may pass the limit, and sends enough each time to go on for a quarter of an hour.
    [Fact]
    public async Task A_slow_request_that_all_others_wait_for_ends_after_one_period()
    {
        var serving = Connection().RunAsync();
        var part = new byte[BlockPool.BlockBytes];
        await SendAsync(new byte[] { 5, 245, 225, 0, 0, 0, 0, 12 });
        await SendAsync(new byte[_memory.Limit]);
        using var next = _memory.Begin(IPAddress.Loopback);
        var waiting = next.GrowAsync((int)_memory.Limit, CancellationToken.None).AsTask();
        Assert.False(waiting.IsCompleted);

        for (var i = 0; i < 4; i++)
        {
            _heartbeat.Beat();
            Assert.False(serving.IsCompleted);
            _time.Advance(TimeSpan.FromSeconds(5));
            await SendAsync(part);
        }

        _heartbeat.Beat();
        await waiting.WaitAsync(Patience);
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task A_slow_request_goes_on_while_only_responses_wait()
    {
        var serving = Connection().RunAsync();
        await SendAsync(new byte[] { 5, 245, 225, 0, 0, 0, 0, 12 });
        using var unread = await _memory.HoldAsync((int)_memory.Limit, client: null, CancellationToken.None);
        var response = _memory.HoldAsync(1, client: null, CancellationToken.None);
        Assert.False(response.IsCompleted);

        for (var i = 0; i < 4; i++)
        {
            _heartbeat.Beat();
            _time.Advance(TimeSpan.FromSeconds(10));
            await SendAsync(new byte[1]);
        }

        _heartbeat.Beat();
        Assert.Equal(_memory.Limit + 12, _memory.Used);
        unread.Dispose();
        (await response).Dispose();
        await _sent.Writer.CompleteAsync();
        await serving.WaitAsync(Patience);
    }

    [Fact]
    public async Task A_client_that_has_to_pause_is_answered_at_once_and_its_next_request_waits()
    {
        var serving = Connection().RunAsync();
        await SendAsync(Encoded(new HeartbeatRequest(), 4, correlationId: 1));
        await SendAsync(Encoded(new HeartbeatRequest(), 4, correlationId: 2));
        Frame.ReadResponse<HeartbeatResponse>(await ReceiveAsync(), 4, out var first);
        Assert.Equal((1, 1), (first, _pausing.Handled));

        _time.Advance(TimeSpan.FromMilliseconds(PausingHandler.ThrottleMs));
        Frame.ReadResponse<HeartbeatResponse>(await ReceiveAsync(), 4, out var second);
        Assert.Equal((2, 2), (second, _pausing.Handled));
        await _sent.Writer.CompleteAsync();
        _time.Advance(TimeSpan.FromMilliseconds(PausingHandler.ThrottleMs));
        await serving.WaitAsync(Patience);
    }

    private ClientConnection Connection(Socket? socket = null, ClientQuotas? quotas = null)
    {
        var buckets = new LatencyBuckets(TimeSpan.FromSeconds(1));
        var apis = new ApiRegistry(_time, buckets).Add(_produce).Add(new TopicCounter()).Add(_offsets).Add(_push).Add(_groups).Add(_fetches).Add(_pausing);
        var services = new ConnectionServices(new RequestDispatcher(apis, AccessControl.AllowAll, _time, quotas), _connectionMemory, _blocks, new SlowRequests(_time), new NetworkEvents(NullLogger.Instance), _time);
        _context = new Context(new Duplex(_sent.Reader, _answers.Writer), new Duplex(_answers.Reader, _sent.Writer)) { ConnectionClosed = _closed.Token };
        _context.Features.Set<IConnectionSocketFeature>(new Sockets(socket!));
        _context.Features.Set<IConnectionHeartbeatFeature>(_heartbeat);
        return new ClientConnection(_context, new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), new NetworkLimits(), services);
    }

    /// <summary>Takes all places of the client's address, until the result is set.</summary>
    private static TaskCompletionSource Occupy(ThreadShares threads)
    {
        var end = new TaskCompletionSource();
        for (var i = 0; i < Math.Max(2, Environment.ProcessorCount); i++)
        {
            threads.YieldAsync(IPAddress.Loopback).OnCompleted(() => end.Task.Wait(6 * Patience));
        }

        return end;
    }

    /// <summary>A produce to topics whose names have so many characters.</summary>
    private static ProduceRequest ProduceTo(params int[] names) => new()
    {
        TopicData = [.. names.Select(length => new ProduceRequest.TopicProduceData { Name = new string('t', length), PartitionData = [new() { Records = ReadOnlySequence<byte>.Empty }] })],
    };

    private static ProduceRequest ProduceToPartitions(int partitions)
    {
        var request = ProduceTo(6);
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, partitions).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = ReadOnlySequence<byte>.Empty })];
        return request;
    }

    private async Task AreAnsweredAsync(int produces)
    {
        for (var id = 1; id <= produces; id++)
        {
            Frame.ReadResponse<ProduceResponse>(await ReceiveAsync(), 8, out var answered);
            Assert.Equal(id, answered);
        }
    }

    private async Task SendAsync(ReadOnlyMemory<byte> bytes) => await _sent.Writer.WriteAsync(bytes);

    private async Task<ReadOnlySequence<byte>> ReceiveAsync()
    {
        var size = await ReceiveAsync(Frame.SizePrefix);
        return new ReadOnlySequence<byte>(await ReceiveAsync(BinaryPrimitives.ReadInt32BigEndian(size)));
    }

    private async Task<byte[]> ReceiveAsync(int count)
    {
        var result = await _answers.Reader.ReadAtLeastAsync(count).AsTask().WaitAsync(Patience);
        var bytes = result.Buffer.Slice(0, count).ToArray();
        _answers.Reader.AdvanceTo(result.Buffer.GetPosition(count));
        return bytes;
    }

    private static byte[] Encoded<TRequest, TResponse>(IRequestMessage<TRequest, TResponse> request, short version, int correlationId)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var frame = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(frame, version, correlationId, "client", request);
        return frame.WrittenSpan.ToArray();
    }

    private sealed class LateAnswer : IPipelinedApiHandler<ProduceRequest, ProduceResponse>
    {
        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public TaskCompletionSource Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Each request waits for it first.</summary>
        public TaskCompletionSource? Room { get; set; }

        /// <summary>The wait for <see cref="Answer"/> is cancelled when the client goes, as the real handler's wait for a flush is.</summary>
        public bool AnswerEndsWithClient { get; set; }

        public int Started { get; private set; }

        public long ExtraBytes { get; set; }

        /// <summary>The number of long topic names in each answer.</summary>
        public int Names { get; set; }

        public bool TookTurn { get; private set; }

        /// <summary>By all estimates of answers.</summary>
        public long BytesLookedThrough { get; private set; }

        public long EstimateAnswerBytes(ref WireReader body, short version, long max)
        {
            var before = body.Remaining;
            var bytes = ProduceAnswerSize.Estimate(ref body, version, max);
            BytesLookedThrough += before - body.Remaining;
            return bytes;
        }

        public async ValueTask<StartedRequest> StartAsync(ProduceRequest request, RequestContext context)
        {
            (Started, TookTurn) = (Started + 1, context.Turn is not null);
            await (Room?.Task.WaitAsync(context.Aborted) ?? Task.CompletedTask);
            return new StartedRequest(AnswerAsync(AnswerEndsWithClient ? context.Aborted : CancellationToken.None)) { ExtraBytes = ExtraBytes };
        }

        private async ValueTask<IResponseMessage?> AnswerAsync(CancellationToken cancellation)
        {
            await Answer.Task.WaitAsync(cancellation);
            return new ProduceResponse { Responses = [.. Enumerable.Range(0, Names).Select(_ => new ProduceResponse.TopicProduceResponse { Name = new string('t', 30_000) })] };
        }
    }

    private sealed class Late<TRequest, TResponse> : IApiHandler<TRequest, TResponse>
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public TaskCompletionSource<TResponse> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Handled { get; private set; }

        /// <summary>Replaces <see cref="Answer"/>, which can be sent only once.</summary>
        public Func<TResponse>? AnswerAtOnce { get; set; }

        public ValueTask<TResponse> HandleAsync(TRequest request, RequestContext context)
        {
            Handled++;
            return AnswerAtOnce is null ? new(Answer.Task) : new(AnswerAtOnce());
        }
    }

    private sealed class PausingHandler : IApiHandler<HeartbeatRequest, HeartbeatResponse>
    {
        public const int ThrottleMs = 700;

        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public int Handled { get; private set; }

        public ValueTask<HeartbeatResponse> HandleAsync(HeartbeatRequest request, RequestContext context)
        {
            Handled++;
            context.Throttle(ThrottleMs);
            return new(new HeartbeatResponse());
        }
    }

    private sealed class TopicCounter : IApiHandler<MetadataRequest, MetadataResponse>
    {
        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public ValueTask<MetadataResponse> HandleAsync(MetadataRequest request, RequestContext context) => new(new MetadataResponse { ClusterId = $"{request.Topics!.Count} topics" });
    }

    /// <summary>What the transport calls once a second.</summary>
    private sealed class Heartbeat : IConnectionHeartbeatFeature
    {
        public Action Beat { get; private set; } = () => { };

        public void OnHeartbeat(Action<object> action, object state) => Beat = () => action(state);
    }

    private sealed class Context(IDuplexPipe transport, IDuplexPipe application) : DefaultConnectionContext("1", transport, application)
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason)
        {
            IsAborted = true;
            base.Abort(abortReason);
        }

        // The base fails on another thread when the connection is disposed of right after its abort. A socket's connection does not.
        public override ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed record Sockets(Socket Socket) : IConnectionSocketFeature;
}
