using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;

namespace FlyMQ.Testing.Nodes;

/// <summary>Creates topics with the requests that a client would send.</summary>
internal static class TopicSetup
{
    /// <summary>The key types of FindCoordinator.</summary>
    public const sbyte GroupKey = 0,
        TransactionKey = 1;

    public static async Task CreateAsync(NodeSet nodes, FlyMQTopic topic, Wait wait)
    {
        var wanted = new CreateTopicsRequest.CreatableTopic
        {
            Name = topic.Name,
            NumPartitions = topic.Partitions,
            ReplicationFactor = topic.ReplicationFactor ?? -1,
            Configs =
            [
                .. topic.Configs.Select(c => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = c.Key,
                    Value = c.Value,
                }),
            ],
        };
        wait.Reason = $"The topic {topic.Name} was not created.";
        var request = new CreateTopicsRequest { Topics = [wanted] };
        var result = (await wait.RetryAsync(() => nodes.Running[0].AskAsync(request, wait))).Topics[0];
        if (result.ErrorCode != ErrorCode.None)
        {
            var refusal =
                $"The topic {topic.Name} is refused with {result.ErrorCode.KafkaName()}: {result.ErrorMessage}";
            throw result.ErrorCode.IsRetriable()
                ? new InvalidOperationException(refusal)
                : new ArgumentException(refusal);
        }

        await wait.UntilAsync(() =>
            nodes.Running.FirstOrDefault(node => node.Image.TopicOrNull(topic.Name) is null) is { } behind
                ? $"Node {behind.NodeId} does not know the topic {topic.Name}."
                : null
        );
    }

    /// <summary>Creates the topics of groups and transactions. Their replicas need all nodes, and a test may stop one first.</summary>
    public static async Task CreateInternalAsync(NodeSet nodes, Wait wait)
    {
        await wait.RetryAsync(() => CoordinatorOfAsync(nodes, GroupKey, "any", wait));
        await wait.RetryAsync(() => CoordinatorOfAsync(nodes, TransactionKey, "any", wait));
    }

    /// <summary>Finds a coordinator. The first such request creates its topic.</summary>
    public static async Task<RunningNode> CoordinatorOfAsync(NodeSet nodes, sbyte keyType, string key, Wait wait)
    {
        var request = new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] };
        var found = (await nodes.Running[0].AskAsync(request, wait)).Coordinators[0];
        NotYetException.ThrowIf(found.ErrorCode, $"The search for the coordinator of {key}");
        return nodes.Running.FirstOrDefault(node => node.NodeId == found.NodeId)
            ?? throw new NotYetException($"The coordinator of {key} is node {found.NodeId}, which is stopped.");
    }
}
