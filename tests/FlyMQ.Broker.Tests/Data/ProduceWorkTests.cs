using System.Buffers;
using System.Net;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Guarding;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Topics;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Wire;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>What a produce may cost the broker, compared with the bytes that its client sends.</summary>
public sealed class ProduceWorkTests(ProduceWorkTests.StoredBroker broker) : IClassFixture<ProduceWorkTests.StoredBroker>
{
    private const int Partitions = 24, ValueBytes = 60 << 20, Clients = 64;

    [Theory]
    [InlineData(CompressionType.Zstd, null)]
    [InlineData(CompressionType.None, 22)]
    public async Task Batches_with_excess_bytes_leave_half_of_the_cores_free_however_many_clients_send_them(CompressionType codec, int? levelOfTopic)
    {
        var (opening, max, threads) = (0, 0, new List<string?>());
        var all = new PartitionSet();
        var topicId = Guid.NewGuid();
        var rules = levelOfTopic is null ? new PartitionRules() : new PartitionRules { Compression = CompressionType.Zstd, CompressionLevel = levelOfTopic };
        for (var i = 0; i < Clients; i++)
        {
            all.Add(new Scene(rules, new MemoryLog { Id = new TopicIdPartition(topicId, i), Appending = Appending }).Partition);
        }

        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), TimeProvider.System, Tracing: null));
        var batch = codec == CompressionType.None ? Zeros(20_000, codec) : Zeros(2 << 20);
        var answers = await Task.WhenAll(Enumerable.Range(0, Clients).Select(SendAsync));

        Assert.All(answers, answer => Assert.Equal((ErrorCode.None, 0), (answer.ErrorCode, answer.BaseOffset)));
        Assert.InRange(max, 1, Math.Max(1, Environment.ProcessorCount / 2));
        Assert.Equal(Enumerable.Repeat("flymq-heavy", Clients), threads);

        async Task<ProduceResponse.PartitionProduceResponse> SendAsync(int partition)
        {
            var context = new RequestContext(new ClientInfo(partition, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
            var started = await handler.StartAsync(Produce("orders", batch, partition, acks: 1), context);
            return Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0];
        }

        void Appending()
        {
            var now = Interlocked.Increment(ref opening);
            lock (threads)
            {
                max = Math.Max(max, now);
                threads.Add(Thread.CurrentThread.Name);
            }

            // Others have the time to come in, if they may.
            Thread.Sleep(5);
            Interlocked.Decrement(ref opening);
        }
    }

    /// <summary>A MiB of ordinary data may become 64, and all clients whose sockets the same thread polls would wait for it.</summary>
    [Theory]
    [InlineData(CompressionType.Gzip, 300_000, true)]
    [InlineData(CompressionType.Gzip, 20_000, false)]
    [InlineData(CompressionType.None, 300_000, false)]
    public async Task A_large_compressed_batch_is_checked_on_another_thread_than_the_one_that_received_it(CompressionType codec, int valueBytes, bool isAside)
    {
        bool? wasAside = null;
        var scene = new Scene(new PartitionRules(), new MemoryLog { Appending = () => wasAside = Thread.CurrentThread.Name == "flymq-codec" });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), TimeProvider.System, Tracing: null));
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        using var builder = new RecordBatchBuilder { Compression = codec };
        var batch = builder.Append(Batches.NowMs(), null, value).Build();

        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
        // From the thread pool, because the case before may have ended on a codec's thread.
        var started = await Task.Run(() => handler.StartAsync(Produce(scene.Log.Topic, batch, scene.Log.Id.Partition, acks: 1), context).AsTask());

        Assert.Equal((ErrorCode.None, isAside), (Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0].ErrorCode, wasAside));
        Assert.Equal(batch[RecordBatchHeader.Size..], Assert.Single(scene.Log.Batches)[RecordBatchHeader.Size..]);
    }

    [Fact]
    public async Task A_batch_with_excess_bytes_waits_while_the_tails_are_full_and_keeps_no_place_from_searches()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var (logs, heavy) = (new HeldLogs((LogStore)broker.Logs), new HeavyWork(places: 1));
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), logs, heavy, new FakeTimeProvider(), Tracing: null));
        var batch = Zeros(2 << 20);

        var other = new ClientInfo(2, "clients", new IPEndPoint(IPAddress.Loopback, 4242));
        var taken = await heavy.WaitToSearchAsync(other.Network, bytes: 0, CancellationToken.None);
        var sending = SendAsync();
        // The tails fill while the batch waits for its place.
        logs.Room = new TaskCompletionSource();
        taken.Dispose();
        (await heavy.WaitToSearchAsync(other.Network, bytes: 0, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(10))).Dispose();
        Assert.False(sending.IsCompleted, "A later batch of its producer could be appended before it.");
        logs.Room.SetResult();
        Assert.Equal((ErrorCode.None, 1), (await sending.WaitAsync(TimeSpan.FromSeconds(10)), scene.Log.EndOffset.Value));

        async Task<ErrorCode> SendAsync()
        {
            var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None);
            var started = await handler.StartAsync(Produce(scene.Log.Topic, batch, scene.Log.Id.Partition, acks: 1), context);
            return Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_is_appended_after_its_pause_even_if_its_client_goes(bool goes)
    {
        var (scene, all, time) = (new Scene(), new PartitionSet(), new FakeTimeProvider());
        all.Add(scene.Partition);
        var logs = new HeldLogs((LogStore)broker.Logs) { Pause = bytes => TimeSpan.FromMilliseconds(bytes / 1000) };
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), logs, new HeavyWork(), time, Tracing: null));
        using var gone = new CancellationTokenSource();
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", gone.Token) { Bytes = 7000 };

        var starting = handler.StartAsync(Produce(scene.Log.Topic, Batches.Of("a", "b"), scene.Log.Id.Partition, acks: 1), context).AsTask();
        time.Advance(TimeSpan.FromMilliseconds(6));
        Assert.Equal(0, scene.Log.EndOffset.Value);

        await (goes ? gone.CancelAsync() : Task.CompletedTask);
        time.Advance(TimeSpan.FromMilliseconds(1));
        await starting.WaitAsync(TimeSpan.FromSeconds(15));
        Assert.Equal((2, TimeSpan.FromMilliseconds(7)), (scene.Log.EndOffset.Value, context.Times[RequestStage.BackPressure]));
    }

    /// <summary>Each of 20 batches waited for a push of another client's metrics: ten seconds.</summary>
    [Theory]
    [InlineData(1, false, 5)]
    [InlineData(20, false, 3)]
    [InlineData(1, true, 1)]
    public async Task A_request_keeps_its_place_for_a_slice_of_time_while_the_tails_have_room(int appendMs, bool tailsFill, int appendedAtOnce)
    {
        var (time, logs, heavy, room) = (new FakeTimeProvider(), new HeldLogs((LogStore)broker.Logs), new HeavyWork(places: 1), new TaskCompletionSource());
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242));
        Task<HeavyWork.Place>? other = null;
        var scene = new Scene(log: new MemoryLog
        {
            Appending = () =>
            {
                other ??= heavy.WaitToReadMetricsAsync(client.Network, CancellationToken.None).AsTask();
                time.Advance(TimeSpan.FromMilliseconds(appendMs));
                logs.Room = tailsFill ? room : logs.Room;
            },
        });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), logs, heavy, time, Tracing: null));
        var request = Produce(scene.Log.Topic, Zeros(2 << 20), scene.Log.Id.Partition, acks: 1);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 5)];

        var starting = handler.StartAsync(request, new RequestContext(client, 12, "client", CancellationToken.None)).AsTask();
        await Until.TrueAsync(() => Task.FromResult(other is { IsCompleted: true }), "the other client's place");
        using (await other!)
        {
            Assert.Equal(appendedAtOnce, scene.Log.EndOffset.Value);
        }

        room.SetResult();
        Assert.Equal([0, 1, 2, 3, 4], Assert.IsType<ProduceResponse>(await AnswerOf(await starting, all)).Responses[0].PartitionResponses.Select(p => p.BaseOffset));
    }

    /// <summary>One request of 22 MB put a GB into the tails.</summary>
    [Fact]
    public async Task Each_batch_that_its_topic_decompresses_waits_for_room_in_the_tails()
    {
        var logs = new HeldLogs((LogStore)broker.Logs);
        var room = new TaskCompletionSource();
        var scene = new Scene(new PartitionRules { Compression = CompressionType.None }, new MemoryLog { Appending = () => logs.Room = room });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), logs, new HeavyWork(), new FakeTimeProvider(), Tracing: null));
        var request = Produce(scene.Log.Topic, Zeros(1000), scene.Log.Id.Partition, acks: 1);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 3)];

        var starting = handler.StartAsync(request, new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None));
        Assert.Equal((false, 1), (starting.IsCompleted, scene.Log.EndOffset.Value));
        room.SetResult();

        Assert.Equal([0, 1, 2], Assert.IsType<ProduceResponse>(await AnswerOf(await starting, all)).Responses[0].PartitionResponses.Select(p => p.BaseOffset));
    }

    [Fact]
    public async Task A_request_that_has_to_keep_its_turn_waits_for_no_place_and_only_a_huge_batch_has_to_come_again()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var (client, heavy) = (new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), new HeavyWork(places: 1));
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, heavy, TimeProvider.System, Tracing: null));
        using (await heavy.WaitToDecompressAsync(client.Network, copiedBytes: 0, CancellationToken.None))
        {
            Assert.Equal(ErrorCode.None, await SendAsync(20 << 20, tookTurn: true).WaitAsync(TimeSpan.FromSeconds(10)));
            Assert.Equal(ErrorCode.RequestTimedOut, await SendAsync(40 << 20, tookTurn: true).WaitAsync(TimeSpan.FromSeconds(10)));
        }

        Assert.Equal((ErrorCode.None, 2), (await SendAsync(40 << 20, tookTurn: false), scene.Log.EndOffset.Value));

        async Task<ErrorCode> SendAsync(int zeros, bool tookTurn)
        {
            var started = await handler.StartAsync(Produce(scene.Log.Topic, Zeros(zeros), scene.Log.Id.Partition, acks: 1), new RequestContext(client, 12, "client", CancellationToken.None) { Bytes = 1, Turn = tookTurn ? TurnThatCannotEnd() : null });
            return Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    /// <summary>Sixty slow batches kept all other wide produces waiting for 35 s.</summary>
    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 4)]
    public async Task A_request_that_has_to_keep_its_turn_works_with_codecs_only_for_a_while(bool tookTurn, int appended)
    {
        var time = new FakeTimeProvider();
        var scene = new Scene(new PartitionRules(), new MemoryLog { Appending = () => time.Advance(TimeSpan.FromMilliseconds(600)) });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), time, Tracing: null));
        var request = Produce(scene.Log.Topic, [], scene.Log.Id.Partition, acks: 1);
        request.TopicData[0].PartitionData =
        [
            .. Enumerable.Range(0, 4).Select(producer => new ProduceRequest.PartitionProduceData
            {
                Index = scene.Log.Id.Partition, Records = new ReadOnlySequence<byte>(Scene.Batch(compression: CompressionType.Zstd, producer: producer, epoch: 0, sequence: 0)),
            }),
        ];
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242));

        var started = await handler.StartAsync(request, new RequestContext(client, 12, "client", CancellationToken.None) { Bytes = 1, Turn = tookTurn ? TurnThatCannotEnd() : null });

        var errors = Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses.Select(p => p.ErrorCode);
        Assert.Equal(Enumerable.Range(0, 4).Select(i => i < appended ? ErrorCode.None : ErrorCode.RequestTimedOut), errors);
        Assert.Equal(appended, scene.Log.EndOffset.Value);
        // A new producer's second batch must not be written before the first one has come again.
        var second = Produce(scene.Log.Topic, Scene.Batch(compression: CompressionType.Zstd, producer: 3, epoch: 0, sequence: 1), scene.Log.Id.Partition, acks: 1);
        var answer = Assert.IsType<ProduceResponse>(await AnswerOf(await handler.StartAsync(second, new RequestContext(client, 12, "client", CancellationToken.None)), all));
        Assert.Equal(tookTurn ? (ErrorCode.RequestTimedOut, 2) : (ErrorCode.None, 5L), (answer.Responses[0].PartitionResponses[0].ErrorCode, scene.Log.EndOffset.Value));
    }

    /// <summary>A third of the batches of a hundred honest producers were refused.</summary>
    [Fact]
    public async Task A_request_that_has_to_keep_its_turn_is_taken_by_a_topic_that_compresses_slowly()
    {
        var scene = new Scene(new PartitionRules { Compression = CompressionType.Gzip, CompressionLevel = 9 });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), new FakeTimeProvider(), Tracing: null));
        var context = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None) { Bytes = 1, Turn = TurnThatCannotEnd() };

        var started = await handler.StartAsync(Produce(scene.Log.Topic, Zeros(20_000, CompressionType.None), scene.Log.Id.Partition, acks: 1), context);

        Assert.Equal((ErrorCode.None, 1), (Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0].ErrorCode, scene.Log.EndOffset.Value));
    }

    /// <summary>Their batches were refused on an idle broker, which closed the connection of a producer without acks.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_produce_to_thousands_of_partitions_is_taken_whole_by_a_topic_that_compresses_slowly(short acks)
    {
        await using var client = await broker.ConnectAsync();
        var topic = $"wide-{acks}";
        await client.CreateAsync(topic, 20, ("compression.type", "gzip"), ("compression.gzip.level", "9"));
        var request = Produce(topic, [], acks: acks);
        // Many batches for each partition make it as wide as thousands of partitions would.
        request.TopicData[0].PartitionData =
            [.. Enumerable.Range(0, 2000).Select(i => new ProduceRequest.PartitionProduceData { Index = i % 20, Records = new ReadOnlySequence<byte>(Batches.Of($"record {i}")) })];
        if (acks == 0)
        {
            await client.SendAsync(request, 12);
        }
        else
        {
            Assert.All((await client.AskAsync(request, 12)).Responses[0].PartitionResponses, answer => Assert.Equal(ErrorCode.None, answer.ErrorCode));
        }

        Assert.Equal(100, (await client.ListOffsetAsync(topic, -1)).Offset);
        Assert.Equal(Enumerable.Range(0, 100).Select(i => $"record {20 * i}"), (await client.FetchAsync(Fetch(topic, 0))).Values());
    }

    /// <summary>The memory of its answer is counted until it has started, and no longer.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_has_a_turn_is_not_started_before_its_flush(bool tookTurn)
    {
        const short version = 12;
        var (scene, all, time) = (new Scene(), new PartitionSet(), new FakeTimeProvider());
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), time, Tracing: null));
        var client = new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242));
        var context = new RequestContext(client, version, "client", CancellationToken.None) { Clock = time, Bytes = 1, Turn = tookTurn ? TurnThatCannotEnd() : null };
        var body = new WireReader(ProduceAnswerSizeTests.Encoded(Produce(scene.Log.Topic, Batches.Of("a"), scene.Log.Id.Partition), version));
        var route = new PipelinedRoute<ProduceRequest, ProduceResponse>(handler, time) { Metrics = new ApiMetrics(ApiTable.Produce), RequiredAccess = handler.RequiredAccess };

        var starting = route.StartAsync(ref body, context).AsTask();
        Assert.Equal((tookTurn, 1), (!starting.IsCompleted, scene.Log.EndOffset.Value));

        time.Advance(TimeSpan.FromSeconds(1));
        scene.Log.Flush();
        Assert.Equal(ErrorCode.None, Assert.IsType<ProduceResponse>(await AnswerOf(await starting, all)).Responses[0].PartitionResponses[0].ErrorCode);
        // A wait within the start must not count as work, which quotas charge. The connection itself times a wait after the start.
        Assert.Equal(TimeSpan.FromSeconds(tookTurn ? 1 : 0), context.Times[RequestStage.FlushWait]);
    }

    [Fact]
    public async Task Last_records_of_a_producer_without_acks_are_written_although_it_has_gone()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), TimeProvider.System, Tracing: null));
        var gone = new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", new CancellationToken(canceled: true));
        var started = await handler.StartAsync(Produce(scene.Log.Topic, Zeros(2 << 20), scene.Log.Id.Partition, acks: 0), gone);
        Assert.Null(await AnswerOf(started, all));
        Assert.Equal(1, scene.Log.EndOffset.Value);
    }

    [Fact]
    [Trait("long", "limits")]
    public async Task A_request_that_becomes_gigabytes_is_taken_in_parts_and_what_is_left_is_taken_when_it_is_sent_again()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("zeros", Partitions + 1);
        var batch = new ReadOnlySequence<byte>(Zeros(ValueBytes));
        var request = Produce("zeros", Batches.Of("ordinary"), partition: Partitions);
        var ordinary = request.TopicData[0].PartitionData[0];
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, Partitions).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = batch }), ordinary];

        var answers = (await client.AskAsync(request, 12)).Responses[0].PartitionResponses;
        Assert.Equal((ErrorCode.None, 0), (answers[^1].ErrorCode, answers[^1].BaseOffset));
        var taken = answers.TakeWhile(a => a.ErrorCode == ErrorCode.None).Count();
        Assert.InRange((long)taken * ValueBytes, 1 << 30, (1 << 30) + (long)ValueBytes);
        Assert.All(answers[taken..^1], a => Assert.Equal(ErrorCode.RequestTimedOut, a.ErrorCode));

        request.TopicData[0].PartitionData = request.TopicData[0].PartitionData[taken..^1];
        Assert.All((await client.AskAsync(request, 12)).Responses[0].PartitionResponses, a => Assert.Equal((ErrorCode.None, 0), (a.ErrorCode, a.BaseOffset)));
    }

    // kafkajs sends a whole request again if one of its batches is refused, and the others twice.
    [Fact]
    public async Task A_request_whose_records_take_long_to_compress_is_taken_whole()
    {
        const int partitions = 8, valueBytes = 600_000;
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("slow", partitions, ("compression.type", "gzip"), ("compression.gzip.level", "9"));
        var request = Produce("slow", Zeros(valueBytes, CompressionType.None));
        var batch = request.TopicData[0].PartitionData[0].Records;
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, partitions).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = batch })];

        Assert.All((await client.AskAsync(request, 12)).Responses[0].PartitionResponses, a => Assert.Equal((ErrorCode.None, 0), (a.ErrorCode, a.BaseOffset)));
    }

    /// <summary>Of sixty honest producers on one host, a third were refused. Those without acks lost records, and those with acks=1 changed their order.</summary>
    [Fact]
    [Trait("long", "limits")]
    public async Task Large_requests_wait_for_a_place_however_many_they_are()
    {
        var scene = new Scene();
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var (client, heavy) = (new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), new HeavyWork(places: 1));
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, heavy, TimeProvider.System, Tracing: null));
        var running = await heavy.WaitToDecompressAsync(client.Network, copiedBytes: 0, CancellationToken.None);

        var waiting = Enumerable.Range(0, 100).Select(_ => SendAsync(1 << 20)).ToList();
        Assert.All(waiting, w => Assert.False(w.IsCompleted));
        running.Dispose();
        Assert.All(await Task.WhenAll(waiting), error => Assert.Equal(ErrorCode.None, error));
        Assert.Equal(100, scene.Log.EndOffset.Value);

        async Task<ErrorCode> SendAsync(int requestBytes)
        {
            var context = new RequestContext(client, 12, "client", CancellationToken.None) { Bytes = requestBytes };
            var started = await handler.StartAsync(Produce(scene.Log.Topic, Zeros(2 << 20), scene.Log.Id.Partition, acks: 1), context);
            return Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    [Fact]
    public async Task Only_the_first_thousand_refused_batches_of_a_request_are_told_why()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("keyed", 1, ("cleanup.policy", "compact"));
        var request = Produce("keyed", Batches.At(Batches.NowMs()));
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 1500)];
        var answers = (await client.AskAsync(request, 12)).Responses[0].PartitionResponses;
        Assert.Equal(1500, answers.Count(a => a.ErrorCode == ErrorCode.InvalidRecord));
        Assert.All(answers.Take(1000), a => Assert.True(a is { ErrorMessage: not null, RecordErrors: [{ BatchIndex: 0 }] }));
        Assert.All(answers.Skip(1000), a => Assert.True(a is { ErrorMessage: null, RecordErrors: [] }));
    }

    /// <summary>A small request had an answer of a megabyte, and a hundred of them waited uncounted for a client that did not read.</summary>
    [Fact]
    public async Task Only_the_first_thousand_invalid_records_of_a_request_are_named_and_their_memory_is_told()
    {
        var scene = new Scene(new PartitionRules { TimestampAfterMaxMs = 1000 });
        var all = new PartitionSet();
        all.Add(scene.Partition);
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), TimeProvider.System, Tracing: null));
        var request = Produce(scene.Log.Topic, Batches.At([.. Enumerable.Repeat(long.MaxValue / 2, 100)]), scene.Log.Id.Partition);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 150)];

        var started = await handler.StartAsync(request, new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None));
        var answers = Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses;
        Assert.Equal([.. Enumerable.Repeat(100, 10), .. Enumerable.Repeat(1, 140)], answers.Select(answer => answer.RecordErrors.Count));
        Assert.InRange(started.ExtraBytes, 1140 * 64, 1 << 20);
    }

    [Fact]
    public async Task While_memory_is_low_an_answer_keeps_only_its_first_reasons()
    {
        var (scene, all, time) = (new Scene(new PartitionRules { TimestampAfterMaxMs = 1000 }), new PartitionSet(), new FakeTimeProvider());
        all.Add(scene.Partition);
        using var guard = new MemoryGuard(FakeMemory.Limit, new FakeMemory { NeededMb = 1100 }, time, NullLogger.Instance);
        guard.Start();
        await Until.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(guard.IsLow);
            },
            "low memory");
        var handler = new ProduceHandler(new ProduceServices(new PartitionLookup(all, broker.Metadata), broker.Logs, new HeavyWork(), time, Tracing: null) { Guard = guard });
        var request = Produce(scene.Log.Topic, Batches.At([.. Enumerable.Repeat(long.MaxValue / 2, 100)]), scene.Log.Id.Partition);
        request.TopicData[0].PartitionData = [.. Enumerable.Repeat(request.TopicData[0].PartitionData[0], 4)];

        var started = await handler.StartAsync(request, new RequestContext(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), 12, "client", CancellationToken.None));

        var answers = Assert.IsType<ProduceResponse>(await AnswerOf(started, all)).Responses[0].PartitionResponses;
        Assert.All(answers, answer => Assert.Equal(ErrorCode.InvalidTimestamp, answer.ErrorCode));
        Assert.Equal([1, 1, 0, 0], answers.Select(answer => answer.RecordErrors.Count));
    }

    private static RequestTurn TurnThatCannotEnd() => new(Stream.Null, new MemoryBudget(0, takesLargerAlone: false));

    private static byte[] Zeros(int valueBytes, CompressionType codec = CompressionType.Zstd)
    {
        using var builder = new RecordBatchBuilder { Compression = codec };
        return builder.Append(Batches.NowMs(), null, new byte[valueBytes]).Build();
    }

    /// <summary>Flushes the logs in memory, which nothing else does.</summary>
    private static ValueTask<IResponseMessage?> AnswerOf(StartedRequest started, PartitionSet partitions)
    {
        foreach (var partition in partitions.All)
        {
            ((MemoryLog)partition.Log).Flush();
        }

        return started.Answer;
    }

    public sealed class StoredBroker : TestBroker
    {
        internal ILogStore Logs { get; private set; } = null!;

        private protected override NodeContext Change(NodeContext node)
        {
            Logs = node.Logs;
            return node;
        }
    }
}
