namespace FlyMQ.Protocol;

/// <summary>Limits that Kafka's clients rely on, and that no configuration changes.</summary>
public static class KafkaLimits
{
    /// <summary>The most characters of a topic's name. All of them are ASCII.</summary>
    public const int LongestTopicName = 249;
}
