using FlyMQ.Client.Brokers;
using FlyMQ.Records;

namespace FlyMQ.Queues.Sessions;

/// <summary>A broker, and the assigned partitions that it leads.</summary>
/// <param name="Topics">The name of each partition's topic.</param>
internal sealed record Route(BrokerAddress Address, IReadOnlyDictionary<TopicIdPartition, string> Topics);
