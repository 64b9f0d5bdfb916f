using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Records;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Candidate = (FlyMQ.Metadata.TopicImage Topic, int Index);

namespace FlyMQ.Admin.Routes;

/// <summary>Elections of partitions' leaders on request (KIP-460).</summary>
internal static class ElectionRoutes
{
    public static void Map(IEndpointRouteBuilder api) =>
        api.MapPost("/cluster/elections", ElectAsync)
            .WithName("electLeaders")
            .Declare(
                "Elects the preferred leaders, or any for offline partitions",
                RouteRight.Cluster(AclOperation.Alter)
            );

    internal static async Task<ElectionResult> ElectAsync(AdminCall call, HoldElection body)
    {
        var due = Due(await call.CurrentImageAsync(), body);
        var (after, errors) =
            call.DryRun || due.Count == 0
                ? Foresee(call.Image, due, body.Unclean)
                : await HoldAsync(call, due, body.Unclean);
        var partitions = Describe(due, errors, after);
        return new ElectionResult(call.DryRun, Summarize(partitions, body.Unclean, call.DryRun), partitions)
        {
            Unchanged = partitions.Count == 0,
        };
    }

    private static List<Candidate> Due(ClusterImage image, HoldElection body) =>
        [
            .. Asked(image, body)
                .Where(p => ElectLeaders.Judge(image, StateOf(p), body.Unclean) != ErrorCode.ElectionNotNeeded)
                .OrderBy(p => p.Topic.Name, StringComparer.Ordinal),
        ];

    private static IEnumerable<Candidate> Asked(ClusterImage image, HoldElection body)
    {
        // An empty list must not be taken for all.
        if (body.Topics is { } named && (named.Count == 0 || named.Values.Any(partitions => partitions is [])))
        {
            throw ApiException.Bad("topics, or a list of partitions in it, is empty. Null stands for all.");
        }

        return from name in body.Topics?.Keys ?? image.Topics.Values.Select(topic => topic.Name)
            let topic = image.TopicOrNull(name)
                ?? throw ApiException.Of(ErrorCode.UnknownTopicOrPartition, $"The topic {name}")
            from index in AskedPartitions.Of(topic, body.Topics?[name])
            select (topic, index);
    }

    // Kafka's request has no dry run. The command itself is pure.
    private static (ClusterImage After, List<ErrorCode> Errors) Foresee(
        ClusterImage image,
        List<Candidate> due,
        bool unclean
    )
    {
        var (after, result) = MetadataStateMachine.Apply(
            image,
            new ElectLeaders(Guid.Empty, unclean, [.. due.Select(p => new TopicIdPartition(p.Topic.Id, p.Index))])
        );
        return (after, [.. due.Select((_, i) => result.OutcomeOf(i).Error)]);
    }

    private static async Task<(ClusterImage After, List<ErrorCode> Errors)> HoldAsync(
        AdminCall call,
        List<Candidate> due,
        bool unclean
    )
    {
        var answer = await call.Kafka.AskAsync(
            new ElectLeadersRequest
            {
                ElectionType = (sbyte)(unclean ? 1 : 0),
                TimeoutMs = KafkaRequests.TimeoutMs,
                TopicPartitions =
                [
                    .. due.GroupBy(p => p.Topic.Name, p => p.Index)
                        .Select(t => new ElectLeadersRequest.TopicPartitionsData
                        {
                            Topic = t.Key,
                            Partitions = [.. t],
                        }),
                ],
            }
        );
        ApiException.ThrowIf(answer.ErrorCode, "The election");
        var errors = answer
            .ReplicaElectionResults.SelectMany(t =>
                t.PartitionResult.Select(p => ((t.Topic, p.PartitionId), p.ErrorCode))
            )
            .ToDictionary();
        return (call.Image, due.ConvertAll(p => errors[(p.Topic.Name, p.Index)]));
    }

    private static List<PartitionElection> Describe(List<Candidate> due, List<ErrorCode> errors, ClusterImage after) =>
        [
            .. due.Zip(errors)
                .Where(pair => pair.Second != ErrorCode.ElectionNotNeeded)
                .Select(pair => Describe(pair.First, pair.Second, after)),
        ];

    private static PartitionElection Describe(Candidate partition, ErrorCode error, ClusterImage after)
    {
        var (topic, index) = partition;
        var message = error switch
        {
            ErrorCode.None => null,
            ErrorCode.PreferredLeaderNotAvailable => $"Node {StateOf(partition).Replicas[0]} is down or not in sync.",
            ErrorCode.EligibleLeadersNotAvailable => "No replica that could lead is running.",
            _ => ApiException.Explain(error, KafkaRequests.About(topic, index), message: null),
        };
        return new PartitionElection(
            topic.Name,
            index,
            LeaderOf(StateOf(partition)),
            LeaderOf(after.TopicOrNull(topic.Id)?.PartitionOrNull(index)),
            error == ErrorCode.None ? null : error.KafkaName(),
            message
        );
    }

    private static string Summarize(List<PartitionElection> partitions, bool unclean, bool isDryRun)
    {
        if (partitions.Count == 0)
        {
            return unclean
                ? "No partition needs an election: none is offline."
                : "No partition needs an election: each has its preferred leader.";
        }

        var elected = partitions.Count(p => p.Error is null);
        var noun = partitions.Count == 1 ? "partition" : "partitions";
        var summary = $"{elected} of {partitions.Count} {noun} {(isDryRun ? "would get" : "got")} a new leader.";
        return unclean && elected > 0
            ? $"{summary} Records that a new leader lacks {(isDryRun ? "would be" : "are")} lost."
            : summary;
    }

    private static PartitionImage StateOf(Candidate partition) => partition.Topic.Partitions[partition.Index];

    private static int? LeaderOf(PartitionImage? partition) =>
        partition is { HasLeader: true } ? partition.Leader : null;
}
