using FlyMQ.Broker.Auditing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Topics;

/// <summary>
/// Has the cluster create topics and waits for their partitions on this node. A topic stays when some of its logs cannot be created: producers may have written to the
/// others by then, and <see cref="LocalPartitions"/> tries again.
/// </summary>
public sealed class TopicProposals(IMetadataQuorum metadata, AuditedChanges changes, ILocalPartitions local, Func<Guid> newId)
{
    /// <param name="topics">The topics.</param>
    /// <param name="by">The client that wants them, or the broker itself.</param>
    /// <param name="cancellation">The caller no longer waits. The creation goes on.</param>
    /// <returns>The result of each topic, in order. Clients retry the error of a full disk.</returns>
    public async ValueTask<IReadOnlyList<(ErrorCode Error, string? Message)>> CreateAsync(IReadOnlyList<NewTopic> topics, AuditOrigin by, CancellationToken cancellation)
    {
        if (local.RefusalOf(topics.Sum(t => t.Assignments.Length), CreateTopics.LimitsOf(topics, metadata.Limits)) is var (error, message))
        {
            return [.. topics.Select(_ => (error, (string?)message))];
        }

        var result = await changes.ProposeAsync(new CreateTopics(newId(), [.. topics]), [.. topics.Select(t => TopicAuditEvents.Created(t, by))], cancellation).ConfigureAwait(false);
        var outcomes = topics.Select((_, i) => result.OutcomeOf(i)).ToArray();
        var version = metadata.Image.Version;
        for (var i = 0; i < outcomes.Length; i++)
        {
            if (outcomes[i].Error == ErrorCode.None && await local.WaitForAsync(version, topics[i].TopicId, cancellation).ConfigureAwait(false) is { } failure)
            {
                outcomes[i] = (ErrorCode.KafkaStorageError, $"The topic exists, but not all of its partitions can be used yet: {failure}");
            }
        }

        return outcomes;
    }

    /// <summary>Returns when a topic that another request creates has its partitions on this node.</summary>
    public async ValueTask WaitForAsync(string topic, CancellationToken cancellation)
    {
        var image = metadata.Image;
        if (image.TopicOrNull(topic) is { } there)
        {
            await local.WaitForAsync(image.Version, there.Id, cancellation).ConfigureAwait(false);
        }
    }
}
