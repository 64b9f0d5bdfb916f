using FlyMQ.Client.Brokers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Mirroring.Source;

/// <param name="TopicId">Empty if the source has no ids, or no such topic.</param>
internal readonly record struct SourceLeader(
    ErrorCode Error,
    Guid TopicId,
    BrokerAddress Address = default,
    int Epoch = -1
);

/// <summary>The leaders that a Metadata answer of a mirror's source names.</summary>
internal sealed class SourceLeaders
{
    private readonly Dictionary<string, SourceLeader> _ofOthers = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Topic, int Partition), SourceLeader> _leaders = [];

    /// <param name="asked">The topics of the request.</param>
    public SourceLeaders(IEnumerable<string> asked, MetadataResponse answer)
    {
        var brokers = new Dictionary<int, BrokerAddress>(SeededComparer<int>.Instance);
        foreach (var broker in answer.Brokers.Where(IsAddress))
        {
            brokers[broker.NodeId] = new BrokerAddress(broker.Host, broker.Port);
        }

        foreach (var name in asked)
        {
            _ofOthers[name] = new SourceLeader(ErrorCode.UnknownTopicOrPartition, Guid.Empty);
        }

        foreach (var topic in answer.Topics.Where(topic => _ofOthers.ContainsKey(topic.Name ?? "")))
        {
            var error = topic.ErrorCode == ErrorCode.None ? ErrorCode.UnknownTopicOrPartition : topic.ErrorCode;
            _ofOthers[topic.Name!] = new SourceLeader(error, topic.TopicId);
            foreach (var partition in topic.Partitions)
            {
                // A partition's error may be about its followers, so only the leader counts.
                _leaders[(topic.Name!, partition.PartitionIndex)] = brokers.TryGetValue(partition.LeaderId, out var at)
                    ? new SourceLeader(ErrorCode.None, topic.TopicId, at, partition.LeaderEpoch)
                    : new SourceLeader(ErrorCode.LeaderNotAvailable, topic.TopicId);
            }
        }
    }

    /// <returns>Null for a topic that was not asked for.</returns>
    public SourceLeader? Find(string topic, int partition) =>
        _leaders.TryGetValue((topic, partition), out var leader) || _ofOthers.TryGetValue(topic, out leader)
            ? leader
            : null;

    private static bool IsAddress(MetadataResponse.MetadataResponseBroker broker) =>
        broker is { Port: > 0 and <= ushort.MaxValue, Host.Length: > 0 and <= 255 };
}
