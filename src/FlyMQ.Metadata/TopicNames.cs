using FlyMQ.Protocol;

namespace FlyMQ.Metadata;

/// <summary>Kafka's rules for the names of topics.</summary>
public static class TopicNames
{
    public const int MaxLength = KafkaLimits.LongestTopicName;
    public const string ConsumerOffsets = "__consumer_offsets";
    public const string TransactionState = "__transaction_state";

    /// <summary>The name of the metadata log in DescribeQuorum. No topic may have it.</summary>
    public const string ClusterMetadata = "__cluster_metadata";

    /// <summary>The canary's topic. No topic of a client can have this name.</summary>
    public const string Canary = "@canary";

    public static bool IsValid(string name) => Problem(name) is null;

    public static bool IsAllowed(char character) => char.IsAsciiLetterOrDigit(character) || character is '.' or '_' or '-';

    /// <summary>The reason why no topic can have this name, in a sentence; null when one can.</summary>
    public static string? Problem(string name) => name switch
    {
        "" => "Topic name is invalid: the empty string is not allowed",
        "." or ".." => $"Topic name is invalid: '{name}' is not allowed",
        ClusterMetadata => $"Topic name is invalid: '{name}' is the cluster's metadata log",
        { Length: > MaxLength } => $"Topic name is invalid: the length of '{name}' is longer than the max allowed length {MaxLength}",
        _ when !name.All(IsAllowed) =>
            $"Topic name is invalid: '{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
        _ => null,
    };
}
