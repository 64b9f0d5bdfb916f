using FlyMQ.Protocol;

namespace FlyMQ.Broker.Fetching;

/// <summary>A partition as a fetch names it: by topic id from version 13 on, by name before. The other of the two is empty.</summary>
internal readonly record struct FetchKey(Guid TopicId, string Topic, int Partition)
{
    /// <summary>The number of places that the partition takes among those that sessions remember: one, and more if the name is longer than that of any topic.</summary>
    public int Places => 1 + PlacesOf(Topic);

    /// <summary>The number of places that a long name takes by itself.</summary>
    public static int PlacesOf(string name) => name.Length / (KafkaLimits.LongestTopicName + 1);

    /// <inheritdoc cref="SeededComparer{T}"/>
    public override int GetHashCode() => HashCode.Combine(SeededComparer<Guid>.Instance.GetHashCode(TopicId), Topic, Partition);
}
