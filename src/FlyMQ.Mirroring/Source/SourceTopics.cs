using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Data;
using ListedOffset = FlyMQ.Protocol.Messages.Data.ListOffsetsResponse.ListOffsetsPartitionResponse;

namespace FlyMQ.Mirroring.Source;

/// <summary>The value that holds for a key of a source's topic.</summary>
/// <param name="IsOwn">The topic sets it. Otherwise it comes from the brokers.</param>
public sealed record SourceConfig(string Key, string Value, bool IsOwn);

/// <param name="Id"><see cref="Guid.Empty"/> if the source has no topic ids.</param>
/// <param name="Error">Why the partitions or the configuration are not known.</param>
public sealed record SourceTopic(
    string Name,
    Guid Id,
    int Partitions,
    IReadOnlyList<SourceConfig> Configs,
    ErrorCode Error = ErrorCode.None
)
{
    /// <summary>Its <see cref="TopicImage.OriginIds"/>. Only a FlyMQ after 0.2.0 tells them.</summary>
    public IReadOnlyList<Guid> OriginIds { get; init; } = [];
}

/// <summary>Reads the topics of a source, with requests that Kafka 2.8 knows.</summary>
public static class SourceTopics
{
    /// <summary>An answer has about 2 KiB for each.</summary>
    private const int TopicsOfRequest = 500;

    /// <summary>Whether the source has a topic, and no later one of its name. Either side may know no id.</summary>
    public static bool Lists(this SourceCluster source, string topic, Guid id) =>
        source.Topics.GetValueOrDefault(topic)?.TopicId is { } listed
        && (listed == id || listed == Guid.Empty || id == Guid.Empty);

    /// <summary>Describes the topics that are wanted and not internal.</summary>
    public static async Task<List<SourceTopic>> DescribeAsync(
        this SourceCluster source,
        Func<string, bool> isWanted,
        CancellationToken cancellation
    )
    {
        List<SourceTopic> described = [];
        var wanted = source.Topics.Values.Where(topic => !topic.IsInternal && isWanted(topic.Name!)).ToList();
        if (wanted.Count > source.MaxTopics)
        {
            throw new RefusedException(
                Refusal.Request,
                $"{wanted.Count} topics match, and this cluster holds at most {source.MaxTopics} partitions. Choose fewer."
            );
        }

        // A broker tells the values that it would use itself, and a topic behaves as its leaders say.
        var chunks = wanted
            .GroupBy(topic => topic.Partitions.MinBy(p => p.PartitionIndex)?.LeaderId ?? PartitionImage.NoLeader)
            .SelectMany(led => led.Chunk(TopicsOfRequest), (led, topics) => (led.Key, topics));
        foreach (var (leader, topics) in chunks)
        {
            var request = new DescribeConfigsRequest
            {
                Resources =
                [
                    .. topics.Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = (sbyte)ConfigResourceType.Topic,
                        ResourceName = topic.Name!,
                        ConfigurationKeys = null,
                    }),
                ],
            };
            var answers = await source.AskEachAsync(
                source.Brokers.Contains(leader) ? [leader] : [],
                (_, connection) => connection.AskAsync(request, cancellation),
                // Then another broker tells, or fails the same way.
                failed: _ => { },
                cancellation
            );
            var answer = answers.SingleOrDefault() ?? await source.AskAnyAsync(request, cancellation);
            var results = answer.Results.ToLookup(r => r.ResourceName);
            described.AddRange(topics.Select(topic => TopicOf(topic, results[topic.Name!].FirstOrDefault())));
        }

        return [.. described.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
    }

    /// <summary>
    /// Asks the leaders for the starts or the ends of all partitions of some topics. An end includes the records that
    /// <c>acks=1</c> has acknowledged, and that a hung follower keeps from being committed.
    /// </summary>
    /// <param name="timestamp">One of <see cref="ListOffsetsTimestamp"/>.</param>
    public static async Task<Dictionary<(string Topic, int Partition), long>> OffsetsAsync(
        this SourceCluster source,
        IEnumerable<string> topics,
        long timestamp,
        CancellationToken cancellation
    ) => (await source.ListOffsetsAsync(topics, timestamp, cancellation)).ToDictionary(p => p.Key, p => p.Value.Offset);

    /// <inheritdoc cref="OffsetsAsync"/>
    public static async Task<Dictionary<(string Topic, int Partition), ListedOffset>> ListOffsetsAsync(
        this SourceCluster source,
        IEnumerable<string> topics,
        long timestamp,
        CancellationToken cancellation
    )
    {
        var led = ByLeader(source, topics);
        if (led[PartitionImage.NoLeader].FirstOrDefault() is ({ } offline, var index))
        {
            throw new IOException($"Partition {index} of {offline} has no leader at the source.");
        }

        var offsets = await AskLeadersAsync(source, led, timestamp, failed: null, cancellation);
        foreach (var ((topic, partition), answer) in offsets)
        {
            RefusedException.ThrowIfError(answer.ErrorCode, $"get the offsets of partition {partition} of {topic}");
        }

        return led.SelectMany(partitions => partitions).All(offsets.ContainsKey)
            ? offsets
            : throw new IOException("The source has left partitions out of its answer.");
    }

    /// <summary>The ends of some topics, without the partitions that have no leader or whose leader fails.</summary>
    public static async Task<Dictionary<(string Topic, int Partition), long>> AnsweredEndsAsync(
        this SourceCluster source,
        IEnumerable<string> topics,
        CancellationToken cancellation
    )
    {
        var led = ByLeader(source, topics);
        var ends = await AskLeadersAsync(source, led, ListOffsetsTimestamp.Latest, failed: _ => { }, cancellation);
        return ends.Where(end => end.Value.ErrorCode == ErrorCode.None).ToDictionary(e => e.Key, e => e.Value.Offset);
    }

    /// <summary>One of some topics that the source does not list because the mirror's user may not describe it; else null.</summary>
    public static async Task<string?> FirstHiddenAsync(
        this SourceCluster source,
        IEnumerable<string> topics,
        CancellationToken cancellation
    )
    {
        var unlisted = topics.Except(source.Topics.Keys);
        var request = new MetadataRequest
        {
            Topics = [.. unlisted.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            AllowAutoTopicCreation = false,
        };
        var told = request.Topics.Count == 0 ? [] : (await source.AskAnyAsync(request, cancellation)).Topics;
        return told.Find(topic => topic.ErrorCode == ErrorCode.TopicAuthorizationFailed)?.Name;
    }

    /// <summary>The ends of the partitions of some mirrored topics that their copies can still reach.</summary>
    public static async Task<Dictionary<(string Topic, int Partition), long>> ReachableEndsAsync(
        this SourceCluster source,
        IEnumerable<TopicImage> mirrored,
        CancellationToken cancellation
    )
    {
        var topics = mirrored
            .Where(topic => source.Lists(topic.Name, topic.Mirror!.SourceTopicId))
            .ToDictionary(topic => topic.Name);
        var ends = await source.OffsetsAsync(topics.Keys, ListOffsetsTimestamp.Latest, cancellation);
        return ends.Where(end =>
                topics.GetValueOrDefault(end.Key.Topic)?.Mirror![end.Key.Partition] is { } known
                && known.Stop?.Kind is not (MirrorStopKind.LogCut or MirrorStopKind.TopicRecreated)
            )
            .ToDictionary();
    }

    /// <summary>The bytes on the leaders' disks, by topic.</summary>
    public static async Task<Dictionary<string, long>> SizesAsync(
        this SourceCluster source,
        IEnumerable<string> topics,
        CancellationToken cancellation
    )
    {
        var led = ByLeader(source, topics);
        var answers = await source.AskEachAsync(
            led.Select(partitions => partitions.Key),
            async (broker, connection) =>
            {
                var request = new DescribeLogDirsRequest
                {
                    Topics =
                    [
                        .. led[broker]
                            .GroupBy(p => p.Topic, p => p.Partition)
                            .Select(t => new DescribeLogDirsRequest.DescribableLogDirTopic
                            {
                                Topic = t.Key,
                                Partitions = [.. t],
                            }),
                    ],
                };
                var answer = await connection.AskAsync(request, cancellation);
                // Before version 3 a refusal is an empty answer.
                RefusedException.ThrowIfError(
                    answer is { ErrorCode: ErrorCode.None, Results: [] }
                        ? ErrorCode.ClusterAuthorizationFailed
                        : answer.ErrorCode,
                    "get the sizes of topics"
                );
                return answer;
            },
            failed: null,
            cancellation
        );
        return answers
            .SelectMany(answer => answer.Results)
            .SelectMany(folder => folder.Topics)
            .GroupBy(topic => topic.Name)
            .ToDictionary(
                topic => topic.Key,
                topic => topic.SelectMany(t => t.Partitions).Where(p => !p.IsFutureKey).Sum(p => p.PartitionSize)
            );
    }

    private static async Task<Dictionary<(string Topic, int Partition), ListedOffset>> AskLeadersAsync(
        SourceCluster source,
        ILookup<int, (string Topic, int Partition)> led,
        long timestamp,
        Action<Exception>? failed,
        CancellationToken cancellation
    )
    {
        var answers = await source.AskEachAsync(
            led.Select(partitions => partitions.Key),
            (broker, connection) => connection.AskAsync(RequestOf(led[broker], timestamp), cancellation),
            failed,
            cancellation
        );
        return answers
            .SelectMany(answer => answer.Topics)
            .SelectMany(topic => topic.Partitions, (topic, p) => (Id: (topic.Name, p.PartitionIndex), Offset: p))
            .DistinctBy(partition => partition.Id)
            .ToDictionary(partition => partition.Id, partition => partition.Offset);
    }

    private static ILookup<int, (string Topic, int Partition)> ByLeader(
        SourceCluster source,
        IEnumerable<string> topics
    ) =>
        topics
            .SelectMany(
                name =>
                    source.Topics.GetValueOrDefault(name)?.Partitions
                    ?? throw new IOException($"The source does not list the topic {name} any more."),
                (name, partition) => (partition.LeaderId, Id: (name, partition.PartitionIndex))
            )
            .ToLookup(partition => partition.LeaderId, partition => partition.Id);

    private static ListOffsetsRequest RequestOf(
        IEnumerable<(string Topic, int Partition)> partitions,
        long timestamp
    ) =>
        new()
        {
            ReplicaId = ListOffsetsRequest.DebuggingReplica,
            TimeoutMs = 10_000,
            Topics =
            [
                .. partitions
                    .GroupBy(p => p.Topic)
                    .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(p => new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = p.Partition,
                                Timestamp = timestamp,
                            }),
                        ],
                    }),
            ],
        };

    private static SourceTopic TopicOf(
        MetadataResponse.MetadataResponseTopic topic,
        DescribeConfigsResponse.DescribeConfigsResult? result
    ) =>
        new(
            topic.Name!,
            topic.TopicId,
            topic.Partitions.Count,
            [
                .. from config in (result?.Configs ?? []).DistinctBy(c => c.Name)
                where config.Value is not null
                select new SourceConfig(config.Name, config.Value!, config.ConfigSource == (sbyte)ConfigSource.Topic),
            ],
            topic.ErrorCode != ErrorCode.None ? topic.ErrorCode
                : topic.Partitions.Count == 0 ? ErrorCode.LeaderNotAvailable
                : result?.ErrorCode ?? ErrorCode.UnknownTopicOrPartition
        )
        {
            OriginIds = [.. topic.OriginIds.TakeLast(TopicImage.MaxOriginIds)],
        };
}
