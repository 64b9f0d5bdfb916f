using System.Buffers;
using System.Text;
using FlyMQ.Broker.Tests.Configs;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>A broker whose groups may have short locks and sessions.</summary>
public class ShareBroker : TestBroker
{
    public int LockMs { get; init; } = 30_000;

    protected override IReadOnlyDictionary<string, string> StaticConfigs { get; } =
        new Dictionary<string, string>
        {
            ["group.share.min.record.lock.duration.ms"] = "1",
            ["group.share.min.heartbeat.interval.ms"] = "1",
            ["group.share.min.session.timeout.ms"] = "1",
        };

    private protected override BrokerSettings Change(BrokerSettings settings)
    {
        var share = new ShareGroupOptions();
        share = share with
        {
            LockDurationMs = share.LockDurationMs with { Value = LockMs, Min = 1 },
            HeartbeatIntervalMs = share.HeartbeatIntervalMs with { Min = 1 },
            SessionTimeoutMs = share.SessionTimeoutMs with { Min = 1 },
        };
        return settings with
        {
            Groups = settings.Groups with { Groups = settings.Groups.Groups with { Share = share } },
        };
    }
}

/// <summary>A new topic and a share group that reads it from its start, with an administrator's connection.</summary>
internal sealed class ShareScene(TestBroker broker, Client admin, string name, Guid topicId) : IAsyncDisposable
{
    private const sbyte GroupResource = 32;

    private readonly List<Worker> _workers = [];

    public Client Admin => admin;

    public string Topic => name;

    public string Group { get; private init; } = $"a:{name}";

    public Guid TopicId => topicId;

    public string DeadLetterTopic => $"dlq.{name}";

    /// <param name="settings">Keys of the group, as <c>key=value</c>.</param>
    public static async Task<ShareScene> OpenAsync(TestBroker broker, params string[] settings)
    {
        var (admin, name) = (await broker.ConnectAsync(), $"jobs-{Guid.NewGuid():N}");
        var scene = new ShareScene(broker, admin, name, await admin.CreateAsync(name));
        await admin.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [scene.Group] });
        foreach (var setting in settings)
        {
            Assert.Equal(ErrorCode.None, await scene.SetAsync(setting));
        }

        return scene;
    }

    /// <summary>The records of some batches, as <c>key=value</c> followed by their headers.</summary>
    public static List<(long Offset, string Text)> RecordsOf(IRecordsSource? batches)
    {
        List<(long, string)> records = [];
        foreach (var batch in new RecordBatchReader(((SequenceRecordsSource)batches!).Records.ToArray()))
        {
            Assert.Equal(
                RecordBatchFault.None,
                RecordBatchValidator.ValidateLayout(new ReadOnlySequence<byte>(batch), out var header)
            );
            Assert.Equal(header.Crc, Crc32C.Compute(batch.Span[RecordBatchHeader.CrcCoverageStart..]));
            using var opened = OpenedBatch.Open(batch, header, 4 << 20);
            foreach (var record in opened.Records)
            {
                var text =
                    (record.IsKeyNull ? "" : $"{Encoding.UTF8.GetString(record.Key)}=")
                    + Encoding.UTF8.GetString(record.Value);
                foreach (var one in record.Headers)
                {
                    text += $"|{Encoding.UTF8.GetString(one.Key)}:{Encoding.UTF8.GetString(one.Value)}";
                }

                records.Add((record.Offset.Value, text));
            }
        }

        return records;
    }

    /// <summary>One batch of records that are written as in <see cref="RecordsOf"/>.</summary>
    public static byte[] BatchOf(
        IEnumerable<string> records,
        long? timestampMs = null,
        CompressionType codec = CompressionType.None
    )
    {
        using var builder = new RecordBatchBuilder { Compression = codec };
        foreach (var parts in records.Select(record => record.Split('|')))
        {
            var body = Array.ConvertAll(parts[0].Split('='), Encoding.UTF8.GetBytes);
            var headers = parts
                .Skip(1)
                .Select(h => h.Split(':', 2))
                .Select(h => new RecordHeader(h[0], Encoding.UTF8.GetBytes(h[1])));
            builder.Append(timestampMs ?? Batches.NowMs(), body.Length > 1 ? body[0] : null, body[^1], [.. headers]);
        }

        return builder.Build();
    }

    /// <summary>The same group in another topic. It needs no disposal.</summary>
    public ShareScene Reading(string topic, Guid id) => new(broker, admin, topic, id) { Group = Group };

    public Task<ErrorCode> SetAsync(string setting) =>
        AlterConfigsTests.AlterAsync(admin, GroupResource, Group, (setting.Split('=')[0], 0, setting.Split('=')[1]));

    public Task ProduceAsync(params string[] records) => admin.AppendAsync(name, BatchOf(records));

    public async Task<Worker> JoinAsync(bool beats = true)
    {
        var worker = new Worker(await broker.ConnectAsync(), this, $"member-{_workers.Count}");
        _workers.Add(worker);
        await Until.TrueAsync(
            async () => !beats || (await worker.BeatAsync(epoch: 0, [name])).ErrorCode == ErrorCode.None,
            "the member joins"
        );
        return worker;
    }

    /// <summary>The start offset and the lag of the first partition.</summary>
    public async Task<(long Start, long Lag)> ProgressAsync()
    {
        var request = new DescribeShareGroupOffsetsRequest
        {
            Groups = [new() { GroupId = Group, Topics = [new() { TopicName = name, Partitions = [0] }] }],
        };
        var partition = (await admin.AskAsync(request)).Groups.Single().Topics.SingleOrDefault()?.Partitions.Single();
        return (partition?.StartOffset ?? -2, partition?.Lag ?? -2);
    }

    public Task UntilProgressAsync(long start, long lag) =>
        Until.TrueAsync(async () => await ProgressAsync() == (start, lag), $"the start {start} and the lag {lag}");

    public async Task UseDeadLettersAsync(bool copies, params (string, string)[] topicConfigs)
    {
        await admin.CreateAsync(DeadLetterTopic, 1, [("errors.deadletterqueue.group.enable", "true"), .. topicConfigs]);
        await SetAsync($"errors.deadletterqueue.topic.name={DeadLetterTopic}");
        await SetAsync($"errors.deadletterqueue.copy.record.enable={copies}");
    }

    /// <summary>The headers that the broker gives a dead letter.</summary>
    public string Letter(long offset, int deliveries, string message) =>
        $"|flymq-topic-id:{KafkaUuid.ToText(topicId)}|flymq-dead-job:listed"
        + $"|__dlq.errors.topic:{name}|__dlq.errors.partition:0|__dlq.errors.offset:{offset}|__dlq.errors.group:{Group}"
        + $"|__dlq.errors.delivery.count:{deliveries}|__dlq.errors.message:{message}";

    public async Task<IEnumerable<string>> LettersAsync() =>
        RecordsOf((await admin.FetchAsync(FlyMQ.TestKit.Wire.Words.Fetch(DeadLetterTopic, 0))).Records)
            .Select(letter => letter.Text);

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _workers.Select(worker => worker.Connection).Append(admin))
        {
            await client.DisposeAsync();
        }
    }
}
