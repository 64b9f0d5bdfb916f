namespace FlyMQ.Metadata.Quotas;

/// <summary>The quotas that there are, as Kafka calls them.</summary>
public static class QuotaKeys
{
    /// <summary>Bytes of produce requests in a second.</summary>
    public const string ProducerByteRate = "producer_byte_rate";

    /// <summary>Bytes of fetched records in a second.</summary>
    public const string ConsumerByteRate = "consumer_byte_rate";

    /// <summary>The part of one thread's time that requests may take; 200 for two threads.</summary>
    public const string RequestPercentage = "request_percentage";

    /// <summary>Partitions that are created or deleted in a second.</summary>
    public const string ControllerMutationRate = "controller_mutation_rate";

    /// <summary>New connections of an address in a second.</summary>
    public const string ConnectionCreationRate = "connection_creation_rate";

    public static bool IsKnown(string key) => key is ProducerByteRate or ConsumerByteRate or RequestPercentage or ControllerMutationRate or ConnectionCreationRate;
}
