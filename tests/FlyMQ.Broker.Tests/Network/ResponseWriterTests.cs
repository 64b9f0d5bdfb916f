using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The sending half of a connection whose client reads when it likes.</summary>
public sealed class ResponseWriterTests : IDisposable
{
    private const int PipeBytes = 2 * ResponseWriter.PieceBytes;

    // The pipe, and the response that filled it.
    private const int MaxHeld = PipeBytes + BlockPool.BlockBytes;

    private readonly RequestMemory _memory = new(limit: 1 << 30);
    private readonly ConnectionMemory _connectionMemory;
    private readonly BlockPool _blocks;
    private readonly Pipe _pipe;
    private readonly FakeTimeProvider _time = new();
    private readonly ResponseWriter _writer;

    public ResponseWriterTests()
    {
        _connectionMemory = new ConnectionMemory(limit: 1 << 30, _memory);
        _blocks = new BlockPool(_connectionMemory);
        _pipe = new Pipe(new PipeOptions(_blocks, pauseWriterThreshold: PipeBytes, resumeWriterThreshold: PipeBytes / 2, useSynchronizationContext: false));
        _writer = WriterTo(_pipe.Writer);
    }

    public void Dispose() => _blocks.Dispose();

    [Fact]
    public async Task Small_responses_wait_for_a_client_that_does_not_read()
    {
        var written = 0;
        ValueTask writing;
        do
        {
            writing = _writer.WriteAsync(Request(ApiTable.DescribeGroups, 5, ++written), Groups("g", 100), 0);
        }
        while (writing.IsCompletedSuccessfully && written < 100_000);

        Assert.False(writing.IsCompleted, "Everything was written, and nobody read.");
        Assert.True(_pipe.Reader.TryRead(out var held));
        Assert.InRange(held.Buffer.Length, 1, MaxHeld);
        _pipe.Reader.AdvanceTo(held.Buffer.Start);
        for (var i = 1; i <= written; i++)
        {
            Frame.ReadResponse<DescribeGroupsResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 5, out var answered);
            Assert.Equal(i, answered);
        }

        await writing;
    }

    /// <summary>The writer keeps a request to time the sending of its response. It kept a thousand for each client that did not read, and no limit counted them.</summary>
    [Theory]
    [InlineData(short.MaxValue, 0, 1)]
    [InlineData(0, short.MaxValue, 1)]
    [InlineData(0, 0, 16)]
    public async Task Few_requests_are_kept_until_the_next_flush(int clientIdChars, int topicChars, int maxKept)
    {
        const int written = 1002;
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 1));
        var (metrics, clientId, topic) = (new ApiMetrics(ApiTable.DescribeGroups), new string('c', clientIdChars), new string('t', topicChars));
        var requests = new List<RequestContext>();
        while (requests.Count < written)
        {
            requests.Add(new RequestContext(client, 5, clientId, CancellationToken.None) { Topic = topic, Metrics = metrics });
            await _writer.WriteAsync(Request(ApiTable.DescribeGroups, 5, requests.Count) with { Context = requests[^1] }, Groups("g", 1), 0);
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        await _writer.FlushAsync();

        Assert.InRange(requests.Count(request => request.Times[RequestStage.Send] > TimeSpan.Zero), 1, maxKept);
        for (var i = 1; i <= written; i++)
        {
            Frame.ReadResponse<DescribeGroupsResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 5, out var answered);
            Assert.Equal(i, answered);
        }
    }

    [Fact]
    public async Task Answers_that_wait_count_as_memory_of_connections_and_few_may_wait_when_half_of_it_is_used()
    {
        const int answerBytes = 5000, half = 1 << 29;
        var answers = NewAnswerQueue();
        var answering = answers.RunAsync();
        var answer = new TaskCompletionSource<IResponseMessage?>();
        await answers.AddAsync(new AnswerQueue.Pending(Request(ApiTable.Produce, 9, 1), new(answer.Task), answerBytes));
        Assert.Equal((answerBytes, true), (_connectionMemory.Used, answers.HasRoomFor(100_000)));

        _connectionMemory.Add(half);
        Assert.Equal((true, false), (answers.HasRoomFor(3000), answers.HasRoomFor(4000)));

        answer.SetResult(null);
        answers.Complete();
        await answering;
        Assert.Equal((half, true), (_connectionMemory.Used, answers.HasRoomFor(100_000)));
    }

    [Fact]
    public async Task The_answers_that_are_ready_after_one_yield_share_a_send_and_wait_for_no_later_one()
    {
        var pool = new SteppedContext();
        var (produces, answering) = await StartProducesAsync(7, pool);

        foreach (var flushed in (int[][])[[0, 1, 2], [3], [4, 5, 6]])
        {
            pool.Run(produces[flushed[0]].Complete);
            Assert.Empty(TakeSentProduces());

            Array.ForEach(flushed[1..], id => produces[id].Complete());
            pool.RunNext();
            Assert.Equal(flushed, TakeSentProduces());
        }

        await answering;
    }

    [Fact]
    public async Task A_single_answer_is_sent_without_a_yield()
    {
        var pool = new SteppedContext();
        var (produces, answering) = await StartProducesAsync(1, pool);

        pool.Run(produces[0].Complete);

        Assert.Equal([0], TakeSentProduces());
        await answering;
    }

    // TLS flushes its pipe when the connection has ended. That failed with a stack trace in the log.
    [Fact]
    public async Task A_response_that_broke_off_leaves_nothing_to_flush()
    {
        using var encrypted = new MemoryStream();
        var pipe = PipeWriter.Create(encrypted, new StreamPipeWriterOptions(leaveOpen: true));
        var writer = WriterTo(pipe);
        var response = new FetchResponse { Responses = [new() { Partitions = [new() { Records = new WatchedRecords(5_000_000) { AreGone = true } }] }] };
        await Assert.ThrowsAsync<RecordsGoneException>(() => writer.WriteAsync(Request(ApiTable.Fetch, 12, 7), response, answeredAt: 0).AsTask());

        writer.End();
        await pipe.CompleteAsync();

        Assert.Empty(encrypted.ToArray());
    }

    [Fact]
    public async Task Records_are_copied_as_the_client_reads_and_hold_no_memory_of_a_slow_one()
    {
        var first = new WatchedRecords(5_000_000);
        var second = new WatchedRecords(3_000_000);
        var response = new FetchResponse { Responses = [new() { Partitions = [new() { Records = first }, new() { PartitionIndex = 1, Records = second }] }] };

        var writing = SendAsync(Request(ApiTable.Fetch, 12, 7), response);

        Assert.False(writing.IsCompleted, "Everything was copied, and nobody read.");
        Assert.InRange(first.Copied, 1, MaxHeld);
        // A client that reads is given what is in memory, and nothing has to be looked for again.
        Assert.False(first.Released.IsCompleted || second.Released.IsCompleted);
        _time.Advance(ResponseWriter.InMemory);
        await Task.WhenAll(first.Released, second.Released).WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        var received = Frame.ReadResponse<FetchResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 12, out _).Responses[0].Partitions;
        await writing;
        Assert.Equal(first.Bytes, ((SequenceRecordsSource)received[0].Records!).Records.ToArray());
        Assert.Equal(second.Bytes, ((SequenceRecordsSource)received[1].Records!).Records.ToArray());
        Assert.True(first.IsDisposed && second.IsDisposed);
    }

    [Fact]
    public async Task A_large_response_is_counted_until_the_client_has_read_it()
    {
        var response = Groups(new string('g', 1000), 1000);
        var writing = SendAsync(Request(ApiTable.DescribeGroups, 5, 1), response);
        Assert.False(writing.IsCompleted);
        // It is encoded, and its objects need not wait for the client.
        Assert.Null(response.Groups);
        Assert.InRange(_memory.Used, 1_000_000, 1_100_000);

        Assert.Equal(1000, Frame.ReadResponse<DescribeGroupsResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 5, out _).Groups.Count);
        await writing;
        Assert.Equal(0, _memory.Used);
    }

    /// <summary>Its fields take 90 kB, and the objects that stand for its records ten times as much.</summary>
    [Fact]
    public async Task A_response_with_records_of_thousands_of_partitions_is_counted_until_the_client_has_read_it()
    {
        var partitions = Enumerable.Range(0, 3000).Select(i => new FetchResponse.PartitionData { PartitionIndex = i, Records = new WatchedRecords(1000) });
        var sending = SendAsync(Request(ApiTable.Fetch, 12, 1), new FetchResponse { Responses = [new() { Topic = "orders", Partitions = [.. partitions] }] });
        Assert.InRange(_memory.Used, 1 << 20, 2 << 20);

        var response = Frame.ReadResponse<FetchResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 12, out _);
        await sending;
        Assert.Equal(Enumerable.Range(0, 3000).Select(i => (i, 1000)), response.Responses[0].Partitions.Select(p => (p.PartitionIndex, p.Records!.Length)));
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public async Task The_errors_of_a_fetch_are_counted_like_other_large_responses()
    {
        var errors = Enumerable.Range(0, 50_000).Select(p => new FetchResponse.PartitionData { PartitionIndex = p, ErrorCode = ErrorCode.UnknownTopicOrPartition, Records = SequenceRecordsSource.Empty });
        var response = new FetchResponse { Responses = [new() { Partitions = [.. errors] }] };
        var writing = SendAsync(Request(ApiTable.Fetch, 12, 1), response);
        Assert.False(writing.IsCompleted);
        Assert.Null(response.Responses);
        Assert.InRange(_memory.Used, 1_000_000, 3_000_000);

        await ReceiveAsync();
        await writing;
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public async Task A_response_that_cannot_be_encoded_is_an_error_response()
    {
        var response = new DescribeGroupsResponse { Groups = [new() { GroupId = "orders", ProtocolType = new string('x', 40_000) }] };

        await SendAsync(Request(ApiTable.DescribeGroups, 5, 3), response);

        var group = Assert.Single(Frame.ReadResponse<DescribeGroupsResponse>(new ReadOnlySequence<byte>(await ReceiveAsync()), 5, out _).Groups);
        Assert.Equal(("orders", ErrorCode.UnknownServerError), (group.GroupId, group.ErrorCode));
    }

    /// <summary>TLS takes all bytes at once when its connection is broken. For 200 clients that had gone, the broker read and encrypted 9 GiB.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task An_encrypted_response_breaks_off_with_its_connection_but_not_when_the_client_has_only_stopped_sending(bool isBroken)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(enable: true, seconds: 0) };
        await client.ConnectAsync(listener.LocalEndpoint, TestContext.Current.CancellationToken);
        using var server = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken);
        if (isBroken)
        {
            client.Close();
        }
        else
        {
            client.Shutdown(SocketShutdown.Send);
        }

        await FlyMQ.TestKit.Wire.Until.TrueAsync(() => Task.FromResult(Peers.HasGone(server)), "the client's end");
        var records = new WatchedRecords(8 * ResponseWriter.PieceBytes);
        var writer = WriterTo(PipeWriter.Create(Stream.Null), server, new CancellationToken(canceled: true));

        await writer.WriteAsync(Request(ApiTable.Fetch, 12, 1), new FetchResponse { Responses = [new() { Topic = "orders", Partitions = [new() { Records = records }] }] }, 0);

        Assert.InRange(records.Copied, isBroken ? 0 : records.Length, isBroken ? ResponseWriter.PieceBytes : records.Length);
        Assert.True(records.IsDisposed);
    }

    private AnswerQueue NewAnswerQueue() => new(_writer, _connectionMemory, maxRequests: 10, _time, (e, _) => throw e, CancellationToken.None);

    private ResponseWriter WriterTo(PipeWriter pipe) => WriterTo(pipe, socket: null, CancellationToken.None);

    private ResponseWriter WriterTo(PipeWriter pipe, Socket? socket, CancellationToken ending)
    {
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 1)) { Socket = socket };
        var services = new ConnectionServices(null!, _connectionMemory, _blocks, new SlowRequests(_time), new NetworkEvents(NullLogger.Instance), _time);
        return new ResponseWriter(pipe, client, services, TimeSpan.FromSeconds(15), ending);
    }

    private static Dispatched Request(ApiDescription api, short version, int correlationId) => new(api, version, correlationId, Context: null, default);

    private static DescribeGroupsResponse Groups(string name, int count) => new() { Groups = [.. Enumerable.Range(0, count).Select(_ => new DescribeGroupsResponse.DescribedGroup { GroupId = name })] };

    private async Task SendAsync(Dispatched request, IResponseMessage response)
    {
        await _writer.WriteAsync(request, response, 0);
        await _writer.FlushAsync();
    }

    // Each produce has its index as its correlation id.
    private async Task<(List<WaitingProduce> Produces, Task Answering)> StartProducesAsync(int count, SteppedContext pool)
    {
        var answers = NewAnswerQueue();
        var produces = Enumerable.Range(0, count).Select(_ => new WaitingProduce()).ToList();
        foreach (var (id, produce) in produces.Index())
        {
            await answers.AddAsync(new AnswerQueue.Pending(Request(ApiTable.Produce, 9, id), produce.Answer, AnswerBytes: 0));
        }

        answers.Complete();
        return (produces, pool.Start(answers.RunAsync));
    }

    // The correlation ids of the produce responses that were flushed since the last call.
    private List<int> TakeSentProduces()
    {
        List<int> ids = [];
        while (_pipe.Reader.TryRead(out var read))
        {
            var frame = read.Buffer.Slice(Frame.SizePrefix, BinaryPrimitives.ReadInt32BigEndian(read.Buffer.Slice(0, Frame.SizePrefix).ToArray()));
            Frame.ReadResponse<ProduceResponse>(frame, 9, out var id);
            ids.Add(id);
            _pipe.Reader.AdvanceTo(frame.End);
        }

        return ids;
    }

    private async Task<byte[]> ReceiveAsync()
    {
        var size = await ReceiveAsync(Frame.SizePrefix);
        return await ReceiveAsync(BinaryPrimitives.ReadInt32BigEndian(size));
    }

    private async Task<byte[]> ReceiveAsync(int count)
    {
        while (true)
        {
            var read = await _pipe.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
            if (read.Buffer.Length >= count)
            {
                var bytes = read.Buffer.Slice(0, count).ToArray();
                _pipe.Reader.AdvanceTo(read.Buffer.GetPosition(count));
                return bytes;
            }

            _pipe.Reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    private sealed class WatchedRecords : IRecordsSource
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public WatchedRecords(int length)
        {
            Bytes = new byte[length];
            new Random(length).NextBytes(Bytes);
        }

        public byte[] Bytes { get; }

        public bool AreGone { get; init; }

        public int Copied { get; private set; }

        public Task Released => _released.Task;

        public bool IsDisposed { get; private set; }

        public int Length => Bytes.Length;

        public void CopyTo(IBufferWriter<byte> destination, int position, int count)
        {
            if (AreGone)
            {
                throw new RecordsGoneException("The topic was deleted.");
            }

            Assert.Equal(Copied, position);
            destination.Write(Bytes.AsSpan(position, count));
            Copied += count;
        }

        public void ReleaseMemory() => _released.TrySetResult();

        public void Dispose() => IsDisposed = true;
    }
}
