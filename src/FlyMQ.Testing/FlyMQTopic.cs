namespace FlyMQ.Testing;

/// <summary>A topic to create.</summary>
/// <param name="name">The topic's name.</param>
/// <param name="partitions">The number of its partitions.</param>
public sealed class FlyMQTopic(string name, int partitions = 1)
{
    /// <summary>The topic's name.</summary>
    public string Name { get; } = name ?? throw new ArgumentNullException(nameof(name));

    /// <summary>The number of its partitions.</summary>
    public int Partitions { get; } = partitions;

    /// <summary>The copies of each partition. Null for the default: 1 on a broker, and 3 in a cluster.</summary>
    public short? ReplicationFactor { get; init; }

    /// <summary>Kafka's topic configurations, such as <c>["cleanup.policy"] = "compact"</c>.</summary>
    public IDictionary<string, string> Configs { get; } = new Dictionary<string, string>(StringComparer.Ordinal);
}
