using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol.Messages.Configs;

namespace FlyMQ.Admin.Balancing;

/// <summary>
/// Throttles moves with Kafka's configurations (KIP-73): one rate for all nodes, and on each topic the list of its new
/// replicas. Only those are slowed down, and not a replica that catches up after a restart.
/// </summary>
internal static class MoveThrottle
{
    public const string RateKey = "follower.replication.throttled.rate",
        ReplicasKey = "follower.replication.throttled.replicas";

    private const long LeastRate = 1024;

    /// <summary>Names no replica. It tells the <see cref="ThrottleSweeper"/> that no operator has written the list.</summary>
    private const string Mark = "-1:-1,";

    /// <summary>Each change has an audit event, and those of one request need room in the trail together.</summary>
    private const int ChangesOfRequest = 200;

    public static bool IsSetOn(TopicImage topic) => ListOf(topic).StartsWith(Mark, StringComparison.Ordinal);

    public static bool IsSetByHandOn(TopicImage topic) => ListOf(topic).Length > 0 && !IsSetOn(topic);

    public static long? RateOf(ClusterImage image) =>
        image.ConfigsOf(ConfigResource.AllBrokers).TryGetValue(RateKey, out var rate)
        && image.Topics.Values.Any(IsSetOn)
            ? long.Parse(rate, CultureInfo.InvariantCulture)
            : null;

    /// <summary>Throttles the moves under way, and those that are about to start.</summary>
    public static async Task SetAsync(AdminCall call, long rate, IEnumerable<PartitionMove> starting)
    {
        if (rate < LeastRate)
        {
            throw ApiException.Bad(
                $"A throttle of {rate} is not accepted. Accepted: {LeastRate} bytes a second or more"
            );
        }

        var image = call.Image;
        var lists = ClusterSurvey
            .PartitionsOf(image)
            .SelectMany(p => p.State.Adding.Select(node => (Topic: p.Topic.Name, Pair: $"{p.Index}:{node}")))
            .Union(
                starting.SelectMany(m => m.To.Except(m.From!).Select(node => (m.Topic, Pair: $"{m.Partition}:{node}")))
            )
            .GroupBy(replica => replica.Topic, replica => replica.Pair)
            .Select(pairs => Change(ConfigResource.Topic(pairs.Key), ReplicasKey, ListOf(pairs)))
            .ToList();
        if (lists.Count > 0)
        {
            RefuseOtherThrottles(image);
            await AlterAsync(call, [.. lists, Change(ConfigResource.AllBrokers, RateKey, $"{rate}")]);
        }
    }

    public static Task LiftAsync(AdminCall call) =>
        RateOf(call.Image) is null
            ? Task.CompletedTask
            : AlterAsync(
                call,
                [
                    Change(ConfigResource.AllBrokers, RateKey, null),
                    .. call
                        .Image.Topics.Values.Where(IsSetOn)
                        .Select(t => Change(ConfigResource.Topic(t.Name), ReplicasKey, null)),
                ]
            );

    private static string ListOf(TopicImage topic) => topic.Configs.GetValueOrDefault(ReplicasKey, "");

    private static string ListOf(IGrouping<string, string> pairs) =>
        Mark + string.Join(',', pairs) is { Length: <= short.MaxValue } list
            ? list
            : throw MoveRefusals.Because(
                $"{pairs.Key} gets {pairs.Count()} new replicas, and a throttle cannot list so many. "
                    + $"Go without, or set {ReplicasKey}=* and {RateKey} yourself."
            );

    // A node has one rate, so two throttles would change each other.
    private static void RefuseOtherThrottles(ClusterImage image)
    {
        var other = image
            .Topics.Values.Where(IsSetByHandOn)
            .Select(topic => $"The topic {topic.Name} has {ReplicasKey}")
            .Concat(
                from node in image.Brokers.Keys
                where image.ConfigsOf(ConfigResource.Broker(node)).ContainsKey(RateKey)
                select $"Node {node} has {RateKey}"
            )
            .FirstOrDefault();
        if (other is not null)
        {
            throw MoveRefusals.Because($"{other} from another throttle. Delete that key, or go without a throttle.");
        }
    }

    private static IncrementalAlterConfigsRequest.AlterConfigsResource Change(
        ConfigResource resource,
        string key,
        string? value
    ) =>
        new()
        {
            ResourceType = (sbyte)resource.Type,
            ResourceName = resource.Name,
            Configs =
            [
                new()
                {
                    Name = key,
                    Value = value,
                    ConfigOperation = (sbyte)(value is null ? ConfigOperation.Delete : ConfigOperation.Set),
                },
            ],
        };

    private static async Task AlterAsync(
        AdminCall call,
        List<IncrementalAlterConfigsRequest.AlterConfigsResource> changes
    )
    {
        foreach (var piece in changes.Chunk(ChangesOfRequest))
        {
            var answer = await call.Kafka.AskAsync(
                new IncrementalAlterConfigsRequest { Resources = [.. piece], ValidateOnly = call.DryRun }
            );
            answer.Responses.ForEach(r => ApiException.ThrowIf(r.ErrorCode, "The throttle", r.ErrorMessage));
        }
    }
}
