using FlyMQ.Broker.Tests.Sharing;
using FlyMQ.Broker.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Records;
using FlyMQ.TestKit.Stores;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;

namespace FlyMQ.Broker.Tests.Tiering;

/// <summary>A broker with a bucket in memory, small ranges, and short intervals.</summary>
internal sealed class TieredBroker : ShareBroker
{
    /// <summary>A topic that keeps its records for ever, and as few as possible on the disk.</summary>
    public static readonly (string, string)[] Tiered =
    [
        ("remote.storage.enable", "true"),
        ("local.retention.bytes", "0"),
        ("retention.ms", "-1"),
    ];

    private static readonly TieringOptions Usual = new()
    {
        MaxLagMs = 0,
        CatalogIntervalMs = 10,
        RoundMs = 10,
        RetentionIntervalMs = 0,
        RetryMs = 5,
        RangeBytes = 2000,
        BlockBytes = 500,
        RangesOfPage = 4,
    };

    public MemoryStore Store { get; } = new();

    private TieringOptions Options { get; init; } = Usual;

    public static async Task<TieredBroker> StartAsync(Func<TieringOptions, TieringOptions>? change = null)
    {
        var broker = new TieredBroker { Options = change?.Invoke(Usual) ?? Usual };
        await broker.InitializeAsync();
        return broker;
    }

    public Partition PartitionOf(string topic, int index = 0) => Broker.Partitions.Find(topic, index)!;

    public TierPointer PointerOf(string topic, int index = 0) => Metadata.Image.TopicOrNull(topic)!.Pointers[index];

    public IEnumerable<string> ObjectsOf(Guid topicId) =>
        Store.Objects.Keys.Where(key => key.Contains(KafkaUuid.ToText(topicId), StringComparison.Ordinal));

    /// <summary>Leaves all records of a topic only in the bucket. A further one in each partition stays on the disk.</summary>
    /// <param name="last">The value of that record.</param>
    public async Task TierAsync(Client client, string topic, string last = "local")
    {
        var partitions = Enumerable.Range(0, Metadata.Image.TopicOrNull(topic)!.Partitions.Length);
        List<(Partition Partition, Offset End)> ends = [];
        foreach (var partition in partitions.Select(index => PartitionOf(topic, index)))
        {
            partition.Log.EndSegment();
            ends.Add(
                (partition, new Offset(await client.AppendAsync(topic, Batches.Of(last), partition.Id.Partition)))
            );
        }

        await UntilAsync(
            () => ends.TrueForAll(each => each.Partition.View.LocalStartOffset >= each.End),
            "local retention"
        );
    }

    public static Task UntilAsync(Func<bool> condition, string what) =>
        Until.TrueAsync(() => Task.FromResult(condition()), what);

    public static async Task<(ErrorCode Error, string? Message)> SetAsync(
        Client client,
        string topic,
        params (string Name, string Value)[] configs
    )
    {
        var response = await client.AskAsync(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = (sbyte)ConfigResourceType.Topic,
                        ResourceName = topic,
                        Configs =
                        [
                            .. configs.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig
                            {
                                Name = c.Name,
                                Value = c.Value,
                            }),
                        ],
                    },
                ],
            }
        );
        return (response.Responses[0].ErrorCode, response.Responses[0].ErrorMessage);
    }

    private protected override TierSettings Change(TierSettings tiers) =>
        tiers with
        {
            NewStore = () => Store,
            Address = new(StoreKind.S3, "records", "brokers"),
            Options = Options,
            CleanerNow = static () => new() { BackoffMs = 10 },
        };

    private protected override BrokerSettings Change(BrokerSettings settings) =>
        base.Change(settings) with
        {
            Advertised = settings.Advertised.ToDictionary(each => each.Key, _ => ("127.0.0.1", (int?)null)),
        };

    protected override Storage.LogStoreOptions Change(Storage.LogStoreOptions options) =>
        options with
        {
            RetentionCheckIntervalMs = 20,
            Cleaner = new() { BackoffMs = 20 },
        };
}
