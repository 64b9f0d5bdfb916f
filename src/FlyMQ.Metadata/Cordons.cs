using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata;

/// <summary>
/// A cordoned node gets no new replicas, and keeps those that it has. The mark is Kafka's configuration of a broker
/// (KIP-1066), so it outlasts restarts. Proposers heed it, and the state machine does not.
/// </summary>
public static class Cordons
{
    public const string Key = "cordoned.log.dirs";

    /// <summary>A node has one folder, so any value cordons it.</summary>
    public static bool Has(ClusterImage image, int node) =>
        !string.IsNullOrWhiteSpace(image.ConfigsOf(ConfigResource.Broker(node)).GetValueOrDefault(Key));

    public static ConfigChange Change(int node, bool isCordoned) =>
        new(
            ConfigResource.Broker(node),
            ReplaceAll: false,
            [isCordoned ? new(Key, ConfigOperation.Set, "*") : new(Key, ConfigOperation.Delete, null)]
        );

    /// <param name="nodes">Those that are to get a new replica.</param>
    /// <returns>Null if none is cordoned.</returns>
    public static (ErrorCode Error, string Message)? Refusal(ClusterImage image, IEnumerable<int> nodes) =>
        Notice(nodes.Where(node => Has(image, node))) is { Length: > 0 } notice
            ? (ErrorCode.InvalidReplicaAssignment, notice.TrimStart())
            : null;

    /// <summary>A sentence to add to a refusal, with a space before it. Empty if no node is cordoned.</summary>
    public static string Notice(ClusterImage image) => Notice(image.Brokers.Keys.Where(node => Has(image, node)));

    /// <inheritdoc cref="Notice(ClusterImage)"/>
    public static string Notice(IEnumerable<int> cordoned) =>
        cordoned.Order().ToList() switch
        {
            [] => "",
            [var node] => $" Node {node} is cordoned, and gets no replicas until: flymq-cli cluster uncordon {node}",
            var nodes =>
                $" The nodes {string.Join(", ", nodes)} are cordoned, and get no replicas until: flymq-cli cluster uncordon NODE",
        };
}
