using System.Globalization;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Hostile;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Processes;
using static FlyMQ.Compatibility.Wire.RawRequests;

namespace FlyMQ.Compatibility.Limits;

/// <summary>A broker with its default configuration in 512 MiB. Tests cannot make a container, so the broker gets the heap limit that the runtime chooses in one.</summary>
[Trait("long", "limits")]
public sealed class SmallContainer
{
    private const string Topic = "large";
    private const short CreateTopics = 19, Fetch = 1, Metadata = 3, OffsetCommit = 8, JoinGroup = 11, SyncGroup = 14, MessageTooLarge = 10, PolicyViolation = 44;
    private static readonly string SmallHeap = $"DOTNET_GCHeapHardLimit={384 << 20:X}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_client_that_asks_for_too_many_partitions_is_told_the_limit()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, "first", 3200)).Int16());

        var refused = await CreateAsync(client, "second", 10_000);

        Assert.Equal(PolicyViolation, refused.Int16());
        Assert.Equal("There are 3200 partitions, and 10000 more are asked for; accepted: at most 8192 in all. A broker with more memory accepts more.", refused.String());
    }

    [Fact]
    public async Task A_folder_from_a_larger_machine_is_opened_with_a_warning_and_keeps_its_records()
    {
        SuiteEnvironment.OnlyFlyMQ();
        KcatProgram.Require();
        List<string> wrapper = ["env", $"DOTNET_GCHeapHardLimit={3L << 30:X}"];
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { Wrapper = wrapper });
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            foreach (var topic in (string[])[Topic, "second", "third"])
            {
                Assert.Equal(0, (await CreateAsync(client, topic, 8000)).Int16());
            }

            Assert.Equal(0, await ProduceAsync(client, Frames.IdempotentBatch(1, 0, 0, "from before the move"u8.ToArray())));
        }

        await broker.KillAsync();
        wrapper[1] = SmallHeap;
        await broker.StartAgainAsync();

        Assert.Equal(["from before the move"], await new KcatProgram(broker).ReadAsync(Topic, "%s", "-p", "0"));
        Assert.Equal(0, await broker.StopAsync());
        Assert.Contains("There are 24000 partitions, but the memory of 512 MiB is meant for 8192.", await File.ReadAllTextAsync(broker.LogFile, Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_flood_of_producer_ids_is_refused_before_it_fills_the_heap_and_the_broker_starts_again()
    {
        const int partitions = 500, tooMany = 200_000;
        await using var broker = await StartAsync();
        using (var flooding = await RawConnection.OpenAsync(broker.Port, IPAddress.Parse("127.0.0.2"), Cancel))
        {
            Assert.Equal(0, (await CreateAsync(flooding, Topic, partitions)).Int16());
            var producers = 0;
            await Assert.ThrowsAnyAsync<IOException>(async () =>
            {
                for (; producers < tooMany; producers += partitions)
                {
                    await flooding.SendAsync(FromNewProducers(producers, partitions), Cancel);
                    await flooding.ReceiveAsync(Cancel);
                }
            });
            Assert.InRange(producers, 40_000, 50_000);
        }

        await broker.KillAsync();
        await broker.StartAgainAsync();

        using var honest = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, await ProduceAsync(honest, Frames.IdempotentBatch(tooMany, 0, 0, [1])));
    }

    [Theory]
    [InlineData("snappy")]
    [InlineData("zstd")]
    public async Task Batches_whose_codec_needs_much_memory_take_turns(string codec)
    {
        const int clients = 24;
        await using var broker = await StartAsync();
        using var healthy = await HealthyClient.ConnectAsync(broker.Port);
        using var admin = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(admin, Topic, clients)).Int16());
        var batch = codec == "snappy" ? Bombs.OfOneSnappyBlock() : Bombs.OfZstd(mebibytes: 50, windowLog: 26, paddingBytes: 1_000_000);
        var before = ProcessFacts.ResidentBytes(broker.Pid);

        var attack = Task.WhenAll(Enumerable.Range(0, clients).Select(async partition =>
        {
            using var client = await RawConnection.OpenAsync(broker.Port, IPAddress.Parse($"127.0.1.{partition + 1}"), Cancel);
            for (var i = 0; i < 3; i++)
            {
                Assert.Equal(0, await ProduceAsync(client, batch, partition));
            }
        }));
        await healthy.WorkWhileAsync(attack);
        await attack;

        var grown = (ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20;
        TestContext.Current.TestOutputHelper?.WriteLine($"{grown} MiB more");
        Assert.InRange(grown, 0, 200);
    }

    [Fact]
    public async Task A_batch_does_not_grow_beyond_what_the_memory_allows_when_its_topic_decompresses_it()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1, ("compression.type", "uncompressed"), ("max.message.bytes", "104857600"))).Int16());

        Assert.Equal(MessageTooLarge, await ProduceAsync(client, Bombs.OfZstd(mebibytes: 60)));
        Assert.Equal(0, await ProduceAsync(client, Bombs.OfZstd(mebibytes: 15)));
    }

    [Fact]
    public async Task A_topic_for_large_batches_takes_none_whose_codec_could_fill_the_memory()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1, ("max.message.bytes", "16777216"))).Int16());

        Assert.Equal(MessageTooLarge, await ProduceAsync(client, Bombs.OfZstd(mebibytes: 128, windowLog: 27)));
        Assert.Equal(0, await ProduceAsync(client, Bombs.OfZstd(mebibytes: 64, windowLog: 27)));
    }

    /// <summary>A container is charged for what the system keeps in its sockets. It kept 4 MiB for each such client, also after the broker had closed its connection.</summary>
    [Fact]
    public async Task The_system_keeps_little_for_consumers_that_do_not_read_and_nothing_after_their_end()
    {
        const int consumers = 200;
        await using var broker = await StartAsync();
        using var producer = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(producer, Topic, 1)).Int16());
        for (var i = 0; i < 6; i++)
        {
            Assert.Equal(0, await ProduceAsync(producer, Frames.Batch(new byte[1_000_000])));
        }

        var silent = new List<Socket>();
        try
        {
            for (var i = 0; i < consumers; i++)
            {
                silent.Add(new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 });
                await silent[i].ConnectAsync(IPAddress.Loopback, broker.Port, Cancel);
                // The answers to the first few fit into the system's queue, so the broker does not wait for those clients.
                await silent[i].SendAsync(FetchOf(maxBytes: i < 3 ? 1 : 6 << 20), Cancel);
            }

            await Until.TrueAsync("a part of each answer", () => Task.FromResult(UnsentOf(broker.Port).Count(bytes => bytes > 0) >= consumers));
            await Task.Delay(1000, Cancel);
            Assert.InRange(UnsentOf(broker.Port).Sum() >> 20, 1, 128);

            silent.ForEach(socket => socket.Shutdown(SocketShutdown.Send));

            await Until.TrueAsync("the end of the sockets", () => Task.FromResult(UnsentOf(broker.Port).Sum() == 0), TimeSpan.FromSeconds(30));
        }
        finally
        {
            silent.ForEach(socket => socket.Dispose());
        }

        Assert.Equal(0, await ProduceAsync(producer, Frames.Batch([1])));

        static byte[] FetchOf(int maxBytes) =>
            Frames.Header(Fetch, 4, 1).Int32(-1).Int32(0).Int32(0).Int32(maxBytes).Int8(0).Int32(1).String(Topic).Int32(1).Int32(0).Int64(0).Int32(maxBytes).ToFrame();
    }

    /// <summary>Clients on the same machine kept such pages in their own sockets, also after the broker had closed their connections. That got a container of 2 GiB killed.</summary>
    [Theory]
    [InlineData(null, false)]
    [InlineData("true", true)]
    public async Task A_larger_container_gives_its_page_cache_to_sockets_only_if_it_is_told_to(string? configured, bool sendsFiles)
    {
        SuiteEnvironment.OnlyFlyMQ();
        var trace = Path.Combine(Path.GetTempPath(), $"flymq-strace-{Guid.NewGuid():n}");
        var value = System.Security.Cryptography.RandomNumberGenerator.GetBytes(900_000);
        try
        {
            await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
            {
                Wrapper = [Programs.Require("strace"), "-f", "--seccomp-bpf", "-e", "trace=sendfile", "-o", trace, "env", $"DOTNET_GCHeapHardLimit={1536 << 20:X}"],
                FlyMQ = configured is null ? [] : new Dictionary<string, string> { ["network.sendfile"] = configured },
            });
            using (var producer = await RawConnection.OpenAsync(broker.Port, Cancel))
            {
                Assert.Equal(0, (await CreateAsync(producer, Topic, 1)).Int16());
                Assert.Equal(0, await ProduceAsync(producer, Frames.Batch(value)));
            }

            // After a restart the record is in its segment only.
            await broker.StopAsync();
            await broker.StartAgainAsync();
            using (var consumer = await RawConnection.OpenAsync(broker.Port, Cancel))
            {
                await consumer.SendAsync(Frames.FetchFrom(1, Topic, 0, 0), Cancel);
                Assert.True((await consumer.ReceiveAsync(Cancel)).AsSpan().IndexOf(value) > 0);
            }

            await broker.StopAsync();
            Assert.Equal(sendsFiles, (await File.ReadAllTextAsync(trace, Cancel)).Contains("sendfile(", StringComparison.Ordinal));
        }
        finally
        {
            File.Delete(trace);
        }
    }

    /// <summary>The copies stayed on the heap until it was full. Together with tails and a codec's window, that got the broker killed.</summary>
    [Fact]
    public async Task Batches_that_their_topic_decompresses_leave_no_heap_of_copies()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1, ("compression.type", "uncompressed"), ("max.message.bytes", "104857600"))).Int16());
        var batch = Bombs.OfZstd(mebibytes: 15);
        var before = ProcessFacts.ResidentBytes(broker.Pid);

        for (var i = 0; i < 30; i++)
        {
            Assert.Equal(0, await ProduceAsync(client, batch));
        }

        var grown = (ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20;
        TestContext.Current.TestOutputHelper?.WriteLine($"{grown} MiB more");
        Assert.InRange(grown, 0, 200);
    }

    /// <summary>Each core had a thread for sockets and one in the pool, and each thread kept the buffers of codecs. That filled a container on a large machine.</summary>
    [Fact]
    public async Task The_threads_of_sockets_and_of_the_pool_follow_the_memory_on_a_machine_with_many_cores()
    {
        const int cores = 192;
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { Wrapper = ["env", SmallHeap, $"DOTNET_PROCESSOR_COUNT={cores}"] });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1)).Int16());

        var batch = Frames.Batch("small"u8.ToArray());
        await Task.WhenAll(Enumerable.Range(0, 300).Select(async _ =>
        {
            using var producer = await RawConnection.OpenAsync(broker.Port, Cancel);
            for (var i = 0; i < 10; i++)
            {
                Assert.Equal(0, await ProduceAsync(producer, batch));
            }
        }));

        var names = ProcessFacts.ThreadNames(broker.Pid);
        Assert.Equal(512 / 64, names.Count(name => name == ".NET Sockets"));
        Assert.InRange(names.Count(name => name == ".NET TP Worker"), 1, 16);
    }

    /// <summary>Each of these loads fits by itself. Together they got a container killed, three times of three.</summary>
    [Fact]
    public async Task Full_offsets_and_the_largest_batches_and_questions_fit_together()
    {
        const int partitions = 200, names = 260_000, requestTimedOut = 7;
        await using var broker = await StartAsync();
        using var healthy = await HealthyClient.ConnectAsync(broker.Port);
        using var admin = await RawConnection.OpenAsync(broker.Port, IPAddress.Parse("127.0.0.2"), Cancel);
        Assert.Equal(0, (await CreateAsync(admin, Topic, partitions, ("max.message.bytes", "104857600"))).Int16());
        for (var group = 0; group < 25; group++)
        {
            await admin.SendAsync(
                Frames.Header(OffsetCommit, 2, 1).String($"g{group}").Int32(-1).String("").Int64(-1).Int32(1).String(Topic).Int32(partitions)
                    .Each(partitions, (frame, i) => frame.Int32(i).Int64(1).String(new string('m', 4000))).ToFrame(),
                Cancel);
            await admin.ReceiveAsync(Cancel);
        }

        var batch = Frames.Batch(new byte[31 << 20]);
        var bomb = Bombs.OfZstd(mebibytes: 62, windowLog: 26, paddingBytes: 29_000_000);
        var question = Frames.Header(Metadata, 4, 1).Int32(names).Each(names, (frame, i) => frame.String($"n{i:d100}")).Int8(0).ToFrame();
        var producing = Task.WhenAll(Enumerable.Range(1, 12).Select(i => RepeatAsync($"127.0.1.{i}", async client =>
        {
            // The broker gives this error to a batch that it cannot take now, and clients send it again.
            var error = await ProduceAsync(client, i % 3 == 0 ? bomb : batch);
            Assert.True(error is 0 or requestTimedOut, $"the produce failed with error {error}");
            return error == 0;
        })));
        var attack = Task.WhenAll(Enumerable.Range(1, 2).Select(i => RepeatAsync($"127.0.2.{i}", async client =>
        {
            await client.SendAsync(question, Cancel);
            await client.ReceiveAsync(Cancel);
            return true;
        })).Append(producing));
        var failure = await Record.ExceptionAsync(() => healthy.WorkWhileAsync(attack));
        Assert.True(failure is null, $"the healthy client failed: {failure?.Message}\n{broker.LogTail}\n{failure}");
        await attack;

        // The rest of the 512 MiB is for the system. It can take the pages of the program's files back.
        var peak = (ProcessFacts.PeakResidentBytes(broker.Pid) - (ProcessFacts.ResidentBytes(broker.Pid) - ProcessFacts.DataBytes(broker.Pid))) >> 20;
        TestContext.Current.TestOutputHelper?.WriteLine($"{peak} MiB");
        Assert.InRange(peak, 0, 400);

        Task RepeatAsync(string address, Func<RawConnection, Task<bool>> ask)
        {
            var done = 0;
            return Until.TrueAsync($"{address} is served four times", async () =>
            {
                try
                {
                    using var client = await RawConnection.OpenAsync(broker.Port, IPAddress.Parse(address), Cancel);
                    done += await ask(client) ? 1 : 0;
                }
                catch (IOException)
                {
                    // The broker had no memory for it. Clients try again.
                }

                return done == 4;
            }, TimeSpan.FromMinutes(10));
        }
    }

    /// <summary>A broker accepted 100,000 rules whatever its memory was. Then it had none for the second index that a change builds.</summary>
    [Fact]
    public async Task Access_rules_have_a_share_of_the_memory()
    {
        const short createAcls = 30;
        const sbyte topic = 2, literal = 3, read = 3, allow = 3;
        await using var broker = await StartAsync(new() { ["authorization.enabled"] = "true", ["authorization.super_users"] = "User:ANONYMOUS" });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);

        Assert.Equal((0, PolicyViolation), (await CreateRulesAsync("first"), await CreateRulesAsync("second")));

        async Task<short> CreateRulesAsync(string name)
        {
            await client.SendAsync(
                Frames.Header(createAcls, 1, 1).Int32(5000).Each(5000, (frame, i) => frame.Int8(topic).String(name).Int8(literal).String($"User:{i}").String("*").Int8(read).Int8(allow)).ToFrame(), Cancel);
            // After correlation id, pause and count.
            return new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4).Int16();
        }
    }

    [Fact]
    public async Task Pairs_of_a_group_and_a_topic_have_counters_of_their_own_up_to_a_share_of_the_memory()
    {
        const int topics = 100, groups = 90, ownPairs = 8192;
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        using var http = new HttpClient();
        for (var topic = 0; topic < topics; topic++)
        {
            Assert.Equal(0, (await CreateAsync(client, $"t{topic}", 1)).Int16());
        }

        for (var group = 0; group < groups; group++)
        {
            var id = $"g{group}";
            var commit = Frames.Header(OffsetCommit, 2, 1).String(id).Int32(-1).String("").Int64(-1).Int32(topics)
                .Each(topics, (frame, i) => frame.String($"t{i}").Int32(1).Int32(0).Int64(0).String("")).ToFrame();
            await CommitAsync(client, id, commit);
        }

        var commits = (await http.GetStringAsync($"http://127.0.0.1:{broker.MetricsPort}/metrics", Cancel)).Split('\n')
            .Where(line => line.StartsWith("flymq_consumer_group_commits_total{", StringComparison.Ordinal))
            .ToLookup(line => line.Contains("<other>", StringComparison.Ordinal), line => int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
        Assert.Equal((ownPairs, (topics * groups) - ownPairs), (commits[false].Sum(), commits[true].Sum()));
    }

    [Fact]
    public async Task The_health_check_goes_by_the_same_memory_as_the_limits()
    {
        await using var broker = await StartAsync();
        using var http = new HttpClient();
        using var health = System.Text.Json.JsonDocument.Parse(await (await http.GetAsync($"http://127.0.0.1:{broker.HealthPort}/health", Cancel)).Content.ReadAsStringAsync(Cancel));
        Assert.Equal(512, health.RootElement.GetProperty("checks").GetProperty("memory").GetProperty("limit_mb").GetInt32());
    }

    [Fact]
    public async Task New_topics_that_inherit_a_long_value_are_accepted_and_the_answer_stops_repeating_it()
    {
        const int topics = 10_000;
        await using var broker = await StartAsync(new() { ["topics.cleanup_policy"] = string.Join(',', Enumerable.Repeat("delete", 4600)) });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        const sbyte validateOnly = 1;

        await client.SendAsync(
            Frames.FlexibleHeader(CreateTopics, 5, 2).CompactCount(topics).Each(topics, (frame, i) => frame.Compact($"t{i}").Int32(1).Int16(1).CompactCount(0).CompactCount(0).Int8(0))
                .Int32(30_000).Int8(validateOnly).Int8(0).ToFrame(),
            Cancel);
        var answer = await client.ReceiveAsync(Cancel);

        Assert.InRange(answer.Length, 32 << 20, 36 << 20);
        // The last topic's name is followed by its error.
        Assert.Equal([0, 0], answer.AsSpan(answer.AsSpan().LastIndexOf("t9999"u8) + 5, 2).ToArray());
    }

    [Fact]
    public async Task A_fetch_with_more_partitions_than_sessions_have_memory_for_is_answered_without_a_session()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);

        Assert.Equal(0, await SessionOfAsync(partitions: 17_000));
        Assert.NotEqual(0, await SessionOfAsync(partitions: 16_000));

        async Task<int> SessionOfAsync(int partitions)
        {
            // No replica, no wait, 1 MiB at most, a new session.
            await client.SendAsync(
                Frames.Header(Fetch, 7, 1).Int32(-1).Int32(0).Int32(0).Int32(1 << 20).Int8(0).Int32(0).Int32(0)
                    .Int32(1).String(Topic).Int32(partitions).Each(partitions, (frame, i) => frame.Int32(i).Int64(0).Int64(0).Int32(1 << 20)).Int32(0).ToFrame(),
                Cancel);
            // After correlation id, pause and error.
            return new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 2).Int32();
        }
    }

    /// <summary>Each of these assignments took 25 MiB when it was decoded, and again at each start.</summary>
    [Fact]
    public async Task Assignments_of_many_unknown_topics_take_little_memory_and_are_there_after_a_crash()
    {
        const int groups = 12, topics = 100_000;
        // The assignments have 11 MB, and count twice.
        await using var broker = await StartAsync(new() { ["groups.member_memory_bytes"] = $"{24 << 20}" });
        var assignment = new FrameWriter().Int16(0).Int32(topics).Each(topics, (frame, i) => frame.Int16(3).Int8(1 + (i % 127)).Int8(1 + (i / 127 % 127)).Int8(1 + (i / 16129)).Int32(0)).Int32(-1).ToArray();
        var before = ProcessFacts.ResidentBytes(broker.Pid);

        var syncs = await Task.WhenAll(Enumerable.Range(1, groups).Select(async i =>
        {
            var group = $"g{i}";
            using var client = await RawConnection.OpenAsync(broker.Port, IPAddress.Parse($"127.0.1.{i}"), Cancel);
            var join = Frames.Header(JoinGroup, 1, 1).String(group).Int32(300_000).Int32(300_000).String("").String("consumer").Int32(1).String("range").Int32(0).ToFrame();
            var joined = await AskGroupAsync(client, group, join);
            var (generation, member) = (joined.Int32(), joined.SkipString().SkipString().String());
            var sync = Frames.Header(SyncGroup, 0, 1).String(group).Int32(generation).String(member).Int32(1).String(member).Int32(assignment.Length).Raw(assignment).ToFrame();
            Assert.Equal(assignment, (await AskGroupAsync(client, group, sync)).Bytes());
            return (Group: group, Frame: sync);
        }));
        var whileRunning = (ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20;
        await broker.KillAsync();
        await broker.StartAgainAsync();

        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        foreach (var (group, sync) in syncs)
        {
            Assert.Equal(assignment, (await AskGroupAsync(again, group, sync)).Bytes());
        }

        var atStart = (ProcessFacts.PeakResidentBytes(broker.Pid) - before) >> 20;
        TestContext.Current.TestOutputHelper?.WriteLine($"{whileRunning} MiB more while it ran, {atStart} MiB after the start");
        Assert.InRange(Math.Max(whileRunning, atStart), 0, 100);
    }

    /// <summary>The audit trail took one change of any size. Five times this request, which changes nothing, filled the heap.</summary>
    [Fact]
    public async Task A_change_whose_audit_events_are_too_large_is_refused_and_half_of_it_is_accepted()
    {
        const sbyte clientMetrics = 16;
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);

        var refused = await ChangeAsync(resources: 12_000);

        Assert.Equal(PolicyViolation, refused.Int16());
        Assert.Contains("accepted: at most 33554432. Nothing was changed; send several smaller requests.", refused.String(), StringComparison.Ordinal);
        Assert.Equal(0, (await ChangeAsync(resources: 6000)).Int16());

        async Task<FrameReader> ChangeAsync(int resources)
        {
            await client.SendAsync(
                Frames.Header(Frames.IncrementalAlterConfigs, 0, 1).Int32(resources).Each(resources, (frame, i) => frame.Int8(clientMetrics).String($"{i:d520}").Int32(0)).Int8(0).ToFrame(), Cancel);
            // After correlation id, pause and count.
            return new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4);
        }
    }

    /// <summary>Each shard ran a compressor of its own, and the commits of fifty groups got the broker killed.</summary>
    [Fact]
    public async Task Commits_are_not_compressed_when_a_client_sets_a_codec_for_their_topic()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1)).Int16());
        await CommitAsync(client, "g", CommitOf("first"));
        await SetAsync(client, TopicResource, "__consumer_offsets", "compression.type", "zstd");
        var metadata = new string('m', 4000);

        await CommitAsync(client, "g", CommitOf(metadata));

        // The shard of "g". A fetch of this version would be refused a batch in zstd.
        await client.SendAsync(Frames.FetchFrom(1, "__consumer_offsets", 'g' % 50, 0), Cancel);
        Assert.Contains(metadata, System.Text.Encoding.ASCII.GetString(await client.ReceiveAsync(Cancel)), StringComparison.Ordinal);

        static byte[] CommitOf(string metadata) =>
            Frames.Header(OffsetCommit, 2, 1).String("g").Int32(-1).String("").Int64(-1).Int32(1).String(Topic).Int32(1).Int32(0).Int64(0).String(metadata).ToFrame();
    }

    /// <summary>With such an expiration, a flood of producers was never refused. The start after a crash had no memory for them.</summary>
    [Fact]
    public async Task A_tiny_expiration_of_producers_does_not_make_the_broker_forget_them_at_once()
    {
        await using var broker = await StartAsync();
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1)).Int16());
        await SetAsync(client, BrokerResource, "", "producer.id.expiration.ms", "1");
        var batch = Frames.IdempotentBatch(1, 0, 0, "once"u8.ToArray());

        Assert.Equal(0, await ProduceAsync(client, batch));
        await Task.Delay(50, Cancel);
        Assert.Equal(0, await ProduceAsync(client, batch));

        await client.SendAsync(Frames.FetchFrom(1, Topic, 0, 0), Cancel);
        Assert.Equal(1, (await client.ReceiveAsync(Cancel)).AsSpan().Count("once"u8));
    }

    private static Task<BrokerProcess> StartAsync(Dictionary<string, string>? configs = null)
    {
        SuiteEnvironment.OnlyFlyMQ();
        return BrokerProcess.StartAsync(new BrokerSettings { Wrapper = ["env", SmallHeap], FlyMQ = configs ?? [] });
    }

    /// <summary>The bytes in the send queue of each socket on the broker's side, closed ones included.</summary>
    private static List<long> UnsentOf(int port) =>
    [
        .. from line in File.ReadLines("/proc/net/tcp").Skip(1)
           let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
           where fields[1].EndsWith($":{port:X4}", StringComparison.Ordinal)
           select Convert.ToInt64(fields[4].Split(':')[0], 16),
    ];

    private static async Task<short> ProduceAsync(RawConnection client, byte[] batch, int partition = 0)
    {
        await client.SendAsync(ProduceTo(Topic, 1).Int32(partition).Int32(batch.Length).Raw(batch).ToFrame(), Cancel);
        return FirstErrorOfProduce(await client.ReceiveAsync(Cancel));
    }

    private static byte[] FromNewProducers(int firstId, int partitions) => ProduceTo(Topic, partitions).Each(partitions, (frame, i) =>
    {
        var batch = Frames.IdempotentBatch(firstId + i, 0, 0, [1]);
        frame.Int32(i).Int32(batch.Length).Raw(batch);
    }).ToFrame();
}
