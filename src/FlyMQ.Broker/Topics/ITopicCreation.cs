using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Topics;

/// <summary>Creates a missing topic: one that a metadata request names, or <c>__consumer_offsets</c> for the first group.</summary>
public interface ITopicCreation
{
    /// <summary>The partitions that a client would create by asking for the topic. None if the topic is there, is being created, cannot be created or is the broker's own.</summary>
    int NewPartitionsOf(string topic);

    /// <summary>Returns once the topic exists and its local partitions are led. Concurrent calls for one topic share one creation.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="by">The client that needs it.</param>
    /// <param name="cancellation">The client is gone. The creation goes on.</param>
    ValueTask<ErrorCode> EnsureAsync(string topic, AuditOrigin by, CancellationToken cancellation);
}
