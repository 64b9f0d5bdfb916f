using System.Buffers.Binary;
using System.Net;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Hostile;

/// <summary>What hostile and odd clients do, as a table. Requests are written by hand, in the oldest version that can say it.</summary>
internal static class HostileRows
{
    /// <summary>A topic with many partitions: short questions about it have long answers.</summary>
    public const string WideTopic = "wide";

    /// <summary>A topic with megabytes of records in its first partition.</summary>
    public const string FullTopic = "full";

    /// <summary>A topic that compresses its records at a level which takes a second for a megabyte.</summary>
    public const string SlowTopic = "slow";
    public const int SlowPartitions = 12;

    private const int Million = 1_000_000, LongestString = short.MaxValue, LargeRequest = 12 << 20;
    private const Reply AnswerOrClose = Reply.Answer | Reply.Close;

    private const short ListOffsets = 2, OffsetCommit = 8, OffsetFetch = 9, FindCoordinator = 10, JoinGroup = 11, SyncGroup = 14, DescribeGroups = 15, ListGroups = 16, CreateTopics = 19, DescribeConfigs = 32,
        DeleteGroups = 42, ElectLeaders = 43, DescribeUserScramCredentials = 50, NoApi = 9999;
    private const int GroupResource = 32, UnknownTag = 99;

    private static readonly string Long = new('x', LongestString);
    private static readonly SemaphoreSlim Sending = new(1);
    private static readonly Lazy<byte[]> ListOfManyStates = new(() => ListOfStates(300_000));
    private static readonly byte[] OneRecord = Frames.Batch([1]);

    public static IReadOnlyList<HostileRow> All { get; } =
    [
        // Announced and not sent.
        new("announces 12 MiB, sends 70 kB and stalls", Reply.Silence | Reply.Close, client => client.SendAsync(Frames.ProduceTo(1, FullTopic, 0, 1, new byte[LargeRequest]).AsMemory(0, 70_000)))
        { Clients = 8 },
        new("sends three bytes and nothing more", Reply.Silence | Reply.Close, client => client.SendAsync(new byte[3])) { Clients = 300 },
        new("connects and says nothing", Reply.Silence | Reply.Close, _ => Task.CompletedTask) { Clients = 300 },
        new("connects and resets, 2,000 times", Reply.Silence | Reply.Close, client =>
        {
            for (var i = 0; i < 2000; i++)
            {
                client.Reconnect();
            }

            return Task.CompletedTask;
        }),

        // Asked and not read.
        new("pipelines fetches and reads no answer", Reply.Unread, client => client.PipelineAsync(Frames.FetchFrom(1, FullTopic, 0, 0), 1000)) { Clients = 20 },
        new("pipelines metadata requests and reads no answer", Reply.Unread, client => client.PipelineAsync(Frames.MetadataOf(1, WideTopic), 5000)) { Clients = 4 },
        new("pipelines requests for configurations and reads no answer", Reply.Unread, client => client.PipelineAsync(
            Frames.Header(DescribeConfigs, 1, 1).Int32(1).Int8(2).String(FullTopic).Int32(-1).Int8(1).ToFrame(), 5000)) { Clients = 4 },
        new("pipelines a hundred thousand small requests and reads no answer", Reply.Unread, client => client.PipelineAsync(Frames.ApiVersions(1), 100_000)),

        // The record's answer has to wait for the disk. Those of the requests behind it would repeat their names.
        new("writes to 450 topics with long names, again and again, and reads no answer", Reply.Unread, async client =>
        {
            await client.PipelineAsync(WriteToLongNames(7), 50);
            await client.PipelineAsync(WriteToLongNames(450), 10);
        }) { Clients = 8 },

        // A million things in one request.
        new("asks for the metadata of a million empty names", AnswerOrClose, client => client.SendAsync(
            Frames.Header(Frames.Metadata, 1, 1).Int32(Million).Repeat([0], 2 * Million).ToFrame())),
        new("describes two million groups without a name", AnswerOrClose, client => client.SendAsync(
            Frames.Header(DescribeGroups, 0, 1).Int32(2 * Million).Repeat([0], 4 * Million).ToFrame())),
        new("looks for the coordinators of four million groups without a name", AnswerOrClose, client => client.SendAsync(
            Frames.FlexibleHeader(FindCoordinator, 4, 1).Int8(0).CompactCount(4 * Million).Repeat([1], 4 * Million).Int8(0).ToFrame())),
        new("describes the passwords of two million users without a name", AnswerOrClose, client => client.SendAsync(
            Frames.FlexibleHeader(DescribeUserScramCredentials, 0, 1).CompactCount(2 * Million).Repeat([1, 0], 2 * Million).Int8(0).ToFrame())),
        new("elects leaders of two million partitions that do not exist", AnswerOrClose, client => client.SendAsync(
            Frames.Header(ElectLeaders, 0, 1).Int32(1).String("nowhere").Int32(2 * Million).Numbers(2 * Million).Int32(1000).ToFrame())),
        new("asks for half a million offsets", AnswerOrClose, client => client.SendAsync(
            Frames.Header(ListOffsets, 1, 1).Int32(-1).Int32(1).String(FullTopic).Int32(Million / 2).Repeat([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], Million / 2).ToFrame())),
        new("creates half a million topics without a name", AnswerOrClose, client => client.SendAsync(
            Frames.Header(CreateTopics, 2, 1).Int32(Million / 2).Repeat(new byte[16], Million / 2).Int32(1000).Int8(0).ToFrame())),

        new("asks five times in one request for the offsets of a million topics without a name", Reply.Close, client => client.SendAsync(
            Frames.FlexibleHeader(OffsetFetch, 8, 1).CompactCount(5)
                .Each(5, (frame, i) => frame.Compact($"{i}").CompactCount(Million).Repeat([1, 1, 0], Million).Int8(0)).Int8(0).Int8(0).ToFrame())),
        new("describes a million groups that nobody has", Reply.Answer, client => client.SendAsync(
            Frames.Header(DescribeGroups, 0, 1).Int32(Million).Each(Million, (frame, i) => frame.String($"{i:x}")).ToFrame())),
        new("deletes a million groups that nobody has", Reply.Answer, client => client.SendAsync(
            Frames.Header(DeleteGroups, 0, 1).Int32(Million).Each(Million, (frame, i) => frame.String($"{i:x}")).ToFrame())),
        new("asks for the offsets of half a million groups that nobody has", Reply.Answer, client => client.SendAsync(
            Frames.FlexibleHeader(OffsetFetch, 8, 1).CompactCount(Million / 2).Each(Million / 2, (frame, i) => frame.Compact($"{i:x}").CompactCount(0).Int8(0)).Int8(0).Int8(0).ToFrame())),
        new("commits one offset half a million times", Reply.Answer, client => client.SendAsync(
            Frames.Header(OffsetCommit, 2, 1).String("group").Int32(-1).String("").Int64(-1).Int32(1).String(FullTopic).Int32(Million / 2)
                .Each(Million / 2, (frame, _) => frame.Int32(0).Int64(1).String("")).ToFrame())),
        new("lists the groups that are in one of a million states", Reply.Answer, client => client.SendAsync(ListOfStates(Million))),
        new("lists the groups that are in one of 300,000 states, 40 times at once", AnswerOrClose, client => client.SendAsync(ListOfManyStates.Value)) { Clients = 40 },
        new("appends 10,000 names to each of 200 lists", Reply.Answer, AppendAsync),
        new("asks for the metadata of 100,000 topics, which creates them", Reply.Answer, client => client.SendAsync(
            Frames.Header(Frames.Metadata, 1, 1).Int32(100_000).Each(100_000, (frame, i) => frame.String($"t{i}")).ToFrame())),
        new("asks for half a million topics and reads no answer", Reply.Unread, client => client.PipelineAsync(
            Frames.Header(Frames.Metadata, 1, 1).Int32(Million / 2).Each(Million / 2, (frame, i) => frame.String($"{i:x}")).ToFrame(), 2)) { Clients = 8 },
        // The last one waits for the others, who have gone and whose sessions last longer than the row.
        new("fills a group with 2,000 members that offer 100 protocols each", Reply.Silence, FillGroupAsync) { UsesUpRoom = true },
        new("joins 300 groups with subscriptions of a megabyte and leaves them", Reply.Answer, JoinLargeAsync) { UsesUpRoom = true },
        new("asks half a million times for one committed offset", Reply.Answer, FetchOffsetsAsync),
        new("asks for the settings of 100,000 groups that nobody has", Reply.Answer, client => client.SendAsync(
            Frames.Header(DescribeConfigs, 1, 1).Int32(100_000).Each(100_000, (frame, i) => frame.Int8(GroupResource).String($"{i:x}").Int32(-1)).Int8(1).ToFrame())),
        new("begins sessions of 250,000 partitions that do not exist", Reply.Answer, BeginSessionsAsync),
        new("waits half a million times at one partition", Reply.Silence, client => client.SendAsync(
            FetchOf(waitMs: int.MaxValue, WideTopic).Int32(Million / 2).Each(Million / 2, (frame, _) => frame.Int32(0).Int64(0).Int64(0).Int32(Million)).Int32(0).ToFrame())),
        new("writes to half a million partitions, 30 times, and reads no answer", Reply.Unread, client => client.PipelineAsync(
            Frames.Header(Frames.Produce, 3, 1).String(null).Int16(Frames.AcksAll).Int32(30_000)
                .Int32(2).String("missing").Int32(Million / 2).Repeat([0, 0, 0, 0, 255, 255, 255, 255], Million / 2)
                .String(FullTopic).Int32(1).Int32(0).Int32(OneRecord.Length).Raw(OneRecord).ToFrame(),
            30)),
        new("writes no records to half a million partitions", AnswerOrClose, client => client.SendAsync(
            Frames.Header(Frames.Produce, 3, 1).String(null).Int16(1).Int32(30_000)
                .Int32(1).String("missing").Int32(Million / 2).Repeat([0, 0, 0, 0, 255, 255, 255, 255], Million / 2).ToFrame())) { Clients = 8 },
        new("waits for its group's leader with assignments for 700,000 members, 16 times", Reply.Silence, SyncWithMuchAsync) { UsesUpRoom = true },

        // The longest legal strings.
        new("asks for a topic whose name has 32,767 characters", Reply.Answer, client => client.SendAsync(Frames.MetadataOf(1, Long))),
        new("writes to a topic whose name has 32,767 characters", Reply.Answer, client => client.SendAsync(Frames.ProduceTo(1, Long, 0, 1, Frames.Batch([1])))),
        new("describes the configuration of a topic whose name has 32,767 characters", Reply.Answer, client => client.SendAsync(
            Frames.Header(DescribeConfigs, 1, 1).Int32(1).Int8(2).String(Long).Int32(-1).Int8(1).ToFrame())),
        new("joins a group under a client id of 32,767 characters", Reply.Answer, client => client.SendAsync(
            new FrameWriter().Int16(JoinGroup).Int16(2).Int32(1).String(Long)
                .String("long-client-id").Int32(10_000).Int32(10_000).String("").String("consumer").Int32(1).String("range").Int32(0).ToFrame())),
        new("commits for a group whose id has 40,000 characters", AnswerOrClose, client => client.SendAsync(
            Frames.FlexibleHeader(OffsetCommit, 8, 1).Compact(new string('g', 40_000)).Int32(-1).Compact("").Compact(null)
                .CompactCount(1).Compact(FullTopic).CompactCount(1).Int32(0).Int64(1).Int32(-1).Compact("").Int8(0).Int8(0).Int8(0).ToFrame())),

        // Little that becomes much.
        new("writes a gzip bomb and searches it by time", Reply.Answer, client => BombAsync(client, "gzip", Bombs.OfGzip())),
        new("writes a snappy bomb and searches it by time", Reply.Answer, client => BombAsync(client, "snappy", Bombs.OfSnappy())),
        new("writes an lz4 bomb and searches it by time", Reply.Answer, client => BombAsync(client, "lz4", Bombs.OfLz4())),
        new("writes a zstd bomb and searches it by time", Reply.Answer, client => BombAsync(client, "zstd", Bombs.OfZstd())),

        // Little that costs much.
        new("writes small batches to a topic that takes long to compress them", Reply.Unread, client => client.PipelineAsync(Frames.ProduceTo(1, SlowTopic, 0, Frames.AcksAll, Letters(60_000)), 20))
        { Clients = 100 },
        new("writes 12 MB at once to a topic that takes long to compress them", Reply.Answer, WriteSlowlyAsync) { Clients = 8 },
        new("asks whether it could create 3,000 topics", AnswerOrClose, client => client.SendAsync(
            Frames.Header(CreateTopics, 2, 1).Int32(3000).Each(3000, (frame, i) => frame.String($"v{i:x}").Int32(1).Int16(1).Int32(0).Int32(0)).Int32(1000).Int8(1).ToFrame())) { Clients = 100 },

        // Waits that never end.
        new("waits 24 days for 2 GiB while megabytes are written", Reply.Silence, WaitAsync),
        new("waits 24 days with 12 MiB in a field that nobody knows", Reply.Silence, WaitWithMuchAsync) { Clients = 30 },

        // Rubbish.
        new("sends correct requests of every API with one byte changed", Reply.Unread, Rubbish.SendAsync) { Clients = Rubbish.Clients },
        new("asks before it has asked for the versions", Reply.Answer, client => client.SendAsync(Frames.MetadataOf(1, FullTopic))),
        new("asks for the versions in a version that does not exist", Reply.Answer, client => client.SendAsync(Frames.FlexibleHeader(Frames.ApiVersionsKey, 3000, 1).ToFrame())),
        new("writes in a version that does not exist", Reply.Close, client => client.SendAsync(Frames.Header(Frames.Produce, 99, 1).ToFrame())),
        new("asks an API that does not exist", Reply.Close, client => client.SendAsync(Frames.Header(NoApi, 0, 1).ToFrame())),
        new("sends a request of -1 bytes", Reply.Close, client => client.SendAsync(Size(-1))),
        new("sends a request of no bytes", Reply.Close, client => client.SendAsync(Size(0))),
        new("announces a request of 2 GiB", Reply.Close, client => client.SendAsync(Size(int.MaxValue))),
        new("asks for -5 topics", Reply.Close, client => client.SendAsync(Frames.Header(Frames.Metadata, 1, 1).Int32(-5).ToFrame())),
        new("asks for a topic whose name has -7 characters", Reply.Close, client => client.SendAsync(Frames.Header(Frames.Metadata, 1, 1).Int32(1).Int16(-7).ToFrame())),
        new("asks for two billion topics in 20 bytes", Reply.Close, client => client.SendAsync(Frames.Header(Frames.Metadata, 1, 1).Int32(int.MaxValue).ToFrame())),
        new("describes a topic as if it were a group", Reply.Answer, client => client.SendAsync(Frames.Header(DescribeGroups, 0, 1).Int32(1).String(FullTopic).ToFrame())),
        new("looks for the coordinator of something that has none", Reply.Answer, client => client.SendAsync(
            Frames.Header(FindCoordinator, 1, 1).String(FullTopic).Int8(77).ToFrame())),
    ];

    private static byte[] ListOfStates(int states) => Frames.FlexibleHeader(ListGroups, 4, 1).CompactCount(states).Each(states, (frame, _) => frame.Compact("Stabel")).Int8(0).ToFrame();

    /// <summary>Writes a record to a topic, and names others that nobody has.</summary>
    private static byte[] WriteToLongNames(int names) =>
        Frames.Header(Frames.Produce, 3, 1).String(null).Int16(Frames.AcksAll).Int32(30_000)
            .Int32(1 + names).String(FullTopic).Int32(1).Int32(0).Int32(OneRecord.Length).Raw(OneRecord)
            .Each(names, (frame, _) => frame.String(Long).Int32(0)).ToFrame();

    /// <summary>A batch that takes a codec longer than bytes without any order.</summary>
    private static byte[] Letters(int count) => Frames.Batch([.. new Random(1).GetItems("abcdefghijklmnop"u8.ToArray(), count)]);

    private static Task WriteSlowlyAsync(HostileClient client)
    {
        var batch = Letters(Million);
        return client.SendAsync(
            Frames.Header(Frames.Produce, 3, 1).String(null).Int16(Frames.AcksAll).Int32(30_000)
                .Int32(1).String(SlowTopic).Int32(SlowPartitions).Each(SlowPartitions, (frame, i) => frame.Int32(i).Int32(batch.Length).Raw(batch)).ToFrame());
    }

    /// <summary>Fetch version 7 that begins a session, up to the partitions of its only topic.</summary>
    private static FrameWriter FetchOf(int waitMs, string topic) =>
        Frames.Header(Frames.Fetch, 7, 1).Int32(-1).Int32(waitMs).Int32(Million).Int32(Million).Int8(0).Int32(0).Int32(0).Int32(1).String(topic);

    private static async Task BeginSessionsAsync(HostileClient client)
    {
        const int partitions = Million / 4, sessions = 4;
        var request = FetchOf(waitMs: 0, "missing").Int32(partitions).Each(partitions, (frame, i) => frame.Int32(i).Int64(0).Int64(0).Int32(1)).Int32(0).ToFrame();
        for (var i = 1; i < sessions; i++)
        {
            await client.SendAsync(request);
            await client.ListenAsync(Reply.Answer);
        }

        await client.SendAsync(request);
    }

    private static Task AppendAsync(HostileClient client)
    {
        const int incrementalAlterConfigs = 44, clientMetrics = 16, append = 2;
        var names = string.Join(',', Enumerable.Range(0, 10_000).Select(i => $"{i:x}"))[..32_000];
        return client.SendAsync(Frames.Header(incrementalAlterConfigs, 0, 1).Int32(200)
            .Each(200, (frame, i) => frame.Int8(clientMetrics).String($"list{i}").Int32(1).String("metrics").Int8(append).String(names)).Int8(1).ToFrame());
    }

    /// <summary>A member stays for its session, also without its connection.</summary>
    private static async Task FillGroupAsync(HostileClient client)
    {
        const int together = 200;
        var join = Frames.Header(JoinGroup, 2, 1).String("full").Int32(300_000).Int32(300_000).String("").String("consumer")
            .Int32(100).Each(100, (frame, i) => frame.String($"protocol-{i}").Int32(0)).ToFrame();
        using var watching = await RawConnection.OpenAsync(client.Port, CancellationToken.None);
        for (var members = together; members <= 2000; members += together)
        {
            // The join of a client that has gone is dropped, so they stay until the group has them.
            var joining = await Task.WhenAll(Enumerable.Range(0, together).Select(_ => RawConnection.OpenAsync(client.Port, CancellationToken.None)));
            await Task.WhenAll(joining.Select(async connection => await connection.SendAsync(join, CancellationToken.None)));
            await Until.TrueAsync($"{members} members", async () =>
                // Behind correlation id, number of groups, error, id, state, type and name of the protocol.
                new FrameReader(await AskAsync(watching, Frames.Header(DescribeGroups, 0, 1).Int32(1).String("full"))).Skip(4 + 4 + 2).SkipString().SkipString().SkipString().SkipString().Int32() == members);
            Array.ForEach(joining, connection => connection.Dispose());
        }

        await client.SendAsync(join);
    }

    /// <summary>In each group a follower brings assignments along, and the leader never sends its own.</summary>
    private static async Task SyncWithMuchAsync(HostileClient client)
    {
        const int groups = 16, members = 700_000, generationOfBoth = 2;
        static FrameWriter Join(string group, string member) =>
            Frames.Header(JoinGroup, 2, 1).String(group).Int32(300_000).Int32(300_000).String(member).String("consumer").Int32(1).String("range").Int32(0);

        // Behind correlation id, throttle time, error, generation, protocol and leader.
        static string MemberOf(byte[] answer) => new FrameReader(answer).Skip(4 + 4 + 2 + 4).SkipString().SkipString().String();

        // The last group's assignments may still wait for their shard. They take the whole share of their address, whose joins would be refused.
        var elsewhere = IPAddress.Parse("127.0.0.2");
        for (var i = 0; i < groups; i++)
        {
            var group = $"waiting{i}";
            using var leader = await RawConnection.OpenAsync(client.Port, elsewhere, CancellationToken.None);
            using var follower = await RawConnection.OpenAsync(client.Port, elsewhere, CancellationToken.None);
            var leaderId = await AskAsync(leader, Join(group, ""));
            await follower.SendAsync(Join(group, "").ToFrame(), CancellationToken.None);
            // The leader's join is answered with the old generation until the follower's has arrived.
            await Until.TrueAsync(
                $"{group} has both members", async () => new FrameReader(await AskAsync(leader, Join(group, MemberOf(leaderId)))).Skip(4 + 4 + 2).Int32() == generationOfBoth);
            var followerId = MemberOf(await follower.ReceiveAsync(CancellationToken.None));
            client.Reconnect();
            await client.SendAsync(
                Frames.Header(SyncGroup, 1, 1).String(group).Int32(generationOfBoth).String(followerId).Int32(members).Each(members, (frame, id) => frame.String($"{id:x}").Int32(0)).ToFrame());
            // The next large request has its turn when this one has reached the group.
            await AskAsync(leader, Frames.Header(ListGroups, 0, 1).Raw(new byte[Million]));
        }
    }

    private static async Task<byte[]> AskAsync(RawConnection connection, FrameWriter request)
    {
        await connection.SendAsync(request.ToFrame(), CancellationToken.None);
        return await connection.ReceiveAsync(CancellationToken.None);
    }

    private static async Task JoinLargeAsync(HostileClient client)
    {
        const int groups = 300, bytes = 1_000_000;
        var subscription = new byte[bytes];
        for (var i = 0; i < groups; i++)
        {
            if (i > 0)
            {
                await client.ListenAsync(Reply.Answer);
            }

            await client.SendAsync(
                Frames.Header(JoinGroup, 2, 1).String($"large{i}").Int32(1_800_000).Int32(1_800_000).String("").String("consumer")
                    .Int32(1).String("range").Int32(bytes).Raw(subscription).ToFrame());
        }
    }

    /// <summary>Commits an offset with all the metadata it may have, and asks for it in four bytes each time.</summary>
    private static async Task FetchOffsetsAsync(HostileClient client)
    {
        const string group = "repeating";
        await client.SendAsync(Frames.Header(FindCoordinator, 1, 1).String(group).Int8(0).ToFrame());
        await client.ListenAsync(Reply.Answer);
        await client.SendAsync(
            Frames.Header(OffsetCommit, 2, 2).String(group).Int32(-1).String("").Int64(-1)
                .Int32(1).String(FullTopic).Int32(1).Int32(0).Int64(1).String(new string('m', 4096)).ToFrame());
        await client.ListenAsync(Reply.Answer);
        await client.SendAsync(Frames.Header(OffsetFetch, 1, 3).String(group).Int32(1).String(FullTopic).Int32(Million / 2).Repeat(new byte[4], Million / 2).ToFrame());
    }

    private static async Task BombAsync(HostileClient client, string codec, byte[] batch)
    {
        var topic = $"bombed-{codec}";
        await client.SendAsync(Frames.MetadataOf(1, topic));
        await client.ListenAsync(Reply.Answer);
        await client.SendAsync(Frames.ProduceTo(2, topic, 0, Frames.AcksAll, batch));
        await client.ListenAsync(Reply.Answer);
        await client.SendAsync(Frames.Header(ListOffsets, 1, 3).Int32(-1).Int32(1).String(topic).Int32(1).Int32(0).Int64(1).ToFrame());
    }

    /// <summary>Waits at the end of a log for more than will ever come. What comes is more than the tails may hold.</summary>
    private static async Task WaitAsync(HostileClient client)
    {
        const int records = 24, recordBytes = 900_000;
        using var writer = await RawConnection.OpenAsync(client.Port, CancellationToken.None);
        await writer.SendAsync(Frames.Header(ListOffsets, 1, 1).Int32(-1).Int32(1).String(FullTopic).Int32(1).Int32(0).Int64(-1).ToFrame(), CancellationToken.None);
        // Behind correlation id, topic and partition: an error, a timestamp, and the offset.
        var end = new FrameReader(await writer.ReceiveAsync(CancellationToken.None)).Skip(4 + 4).SkipString().Skip(4 + 4 + 2 + 8).Int64();
        await client.SendAsync(
            Frames.Header(Frames.Fetch, 4, 1).Int32(-1).Int32(int.MaxValue).Int32(int.MaxValue).Int32(int.MaxValue).Int8(0)
                .Int32(1).String(FullTopic).Int32(1).Int32(0).Int64(end).Int32(int.MaxValue).ToFrame());
        for (var i = 0; i < records; i++)
        {
            await writer.SendAsync(Frames.ProduceTo(i, FullTopic, 0, Frames.AcksAll, Frames.Batch(new byte[recordBytes])), CancellationToken.None);
            await writer.ReceiveAsync(CancellationToken.None);
        }
    }

    /// <summary>The clients send one after the other, so that it is not the sending that takes the memory.</summary>
    private static async Task WaitWithMuchAsync(HostileClient client)
    {
        await Sending.WaitAsync();
        try
        {
            await client.SendAsync(
                Frames.FlexibleHeader(Frames.Fetch, 12, 1).Int32(-1).Int32(int.MaxValue).Int32(Million).Int32(Million).Int8(0).Int32(0).Int32(-1)
                    .CompactCount(1).Compact(WideTopic).CompactCount(1).Int32(0).Int32(-1).Int64(0).Int32(-1).Int64(-1).Int32(Million).Int8(0).Int8(0)
                    .CompactCount(0).Compact("").Int8(1).Int8(UnknownTag).CompactCount(LargeRequest - 1).Raw(new byte[LargeRequest]).ToFrame());
        }
        finally
        {
            Sending.Release();
        }
    }

    private static byte[] Size(int size)
    {
        // Something must follow, or a broker that waits for more could not be told from one that does not mind.
        var frame = Frames.ApiVersions(1);
        BinaryPrimitives.WriteInt32BigEndian(frame, size);
        return frame;
    }
}
