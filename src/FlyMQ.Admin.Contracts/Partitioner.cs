using System.IO.Hashing;

namespace FlyMQ.Admin.Contracts;

/// <summary>Chooses partitions as Kafka's clients do by default. They use two different hashes of the key.</summary>
public static class Partitioner
{
    /// <summary>The hash of the Java client, and of kafkajs and kafka-python.</summary>
    public const string Java = "murmur2";

    /// <summary>The hash of librdkafka, and so of Confluent's clients for .NET, Python, Go and Node, and of kcat.</summary>
    public const string Librdkafka = "crc32";

    public const string About =
        $"The hash by which a key chooses its partition: {Java} as in Java's client, or {Librdkafka} as in librdkafka and .NET's client.";

    /// <summary>The default comes first.</summary>
    public static string[] Names { get; } = [Java, Librdkafka];

    /// <param name="name">One of <see cref="Names"/>.</param>
    /// <param name="sticky">The partition of the records without a key.</param>
    public static int Of(string name, ReadOnlyMemory<byte>? key, TopicLimits topic, int sticky) =>
        key is { } bytes ? OfKey(name, bytes.Span, topic.Partitions) ?? sticky : sticky;

    /// <returns>Null if any will do. librdkafka takes an empty key for none.</returns>
    public static int? OfKey(string name, ReadOnlySpan<byte> key, int partitions) =>
        name == Java ? Murmur2.PartitionOf(key, partitions)
        : key.IsEmpty ? null
        : (int)(Crc32.HashToUInt32(key) % (uint)partitions);

    /// <summary>A random partition, with a leader if any has one.</summary>
    public static int Any(TopicLimits topic)
    {
        var led = Enumerable.Range(0, topic.Partitions).Except(topic.Offline).DefaultIfEmpty().ToList();
        return led[Random.Shared.Next(led.Count)];
    }
}
