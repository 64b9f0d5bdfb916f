using FlyMQ.Protocol;

namespace FlyMQ.Broker.Fetching;

/// <summary>A partition as a fetch names it: by topic id from version 13 on, by name before. The other of the two is empty.</summary>
public readonly record struct FetchKey(Guid TopicId, string Topic, int Partition)
{
    /// <summary>What the partition counts towards the limits of sessions and waiting fetches. It is 1, or more if the name is too long for any topic.</summary>
    public int Weight => 1 + WeightOf(Topic);

    /// <summary>The extra weight of a long name.</summary>
    public static int WeightOf(string name) => name.Length / (KafkaLimits.LongestTopicName + 1);

    /// <inheritdoc cref="SeededComparer{T}"/>
    public override int GetHashCode() => HashCode.Combine(SeededComparer<Guid>.Instance.GetHashCode(TopicId), Topic, Partition);
}
