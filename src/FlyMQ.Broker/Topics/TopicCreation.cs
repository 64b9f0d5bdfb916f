using System.Collections.Concurrent;
using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;
using FlyMQ.Security.Audit;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Topics;

/// <inheritdoc cref="ITopicCreation"/>
public sealed class TopicCreation(IMetadataQuorum metadata, TopicProposals proposals, TopicDefaults defaults, ILogger logger, Func<Guid> newId) : ITopicCreation
{
    private readonly ConcurrentDictionary<string, Lazy<Task<ErrorCode>>> _underWay = new(StringComparer.Ordinal);
    private readonly TopicEvents _events = new(logger);
    private ErrorCode _lastOfOffsets;

    public int NewPartitionsOf(string topic) =>
        _underWay.ContainsKey(topic) || metadata.Image.TopicOrNull(topic) is not null || !MayBeAskedFor(topic) || topic == TopicNames.ConsumerOffsets ? 0 : defaults.NumPartitions;

    public ValueTask<ErrorCode> EnsureAsync(string topic, AuditOrigin by, CancellationToken cancellation) =>
        topic == TopicNames.TransactionState && metadata.Image.TopicOrNull(topic) is null ? ValueTask.FromResult(ErrorCode.InvalidTopicException) : EnsureAnyAsync(topic, by, cancellation);

    public ValueTask<ErrorCode> EnsureTransactionStateAsync(CancellationToken cancellation) => EnsureAnyAsync(TopicNames.TransactionState, AuditOrigin.Broker, cancellation);

    private async ValueTask<ErrorCode> EnsureAnyAsync(string topic, AuditOrigin by, CancellationToken cancellation)
    {
        // The image shows a topic before its partitions are there: a caller that comes in between waits for the creation that is under way.
        if (metadata.Image.TopicOrNull(topic) is not null && !_underWay.ContainsKey(topic))
        {
            return ErrorCode.None;
        }

        return await _underWay.GetOrAdd(topic, name => new Lazy<Task<ErrorCode>>(() => CreateOnceAsync(name, by))).Value.WaitAsync(cancellation).ConfigureAwait(false);
    }

    private static bool MayBeAskedFor(string topic) => TopicNames.IsValid(topic) && InternalTopics.ProblemOfName(topic) is null;

    // The creation itself says when it is over: its callers may have left by then.
    private async Task<ErrorCode> CreateOnceAsync(string topic, AuditOrigin by)
    {
        try
        {
            return await CreateAsync(topic, by).ConfigureAwait(false);
        }
        finally
        {
            _underWay.TryRemove(topic, out _);
        }
    }

    private async Task<ErrorCode> CreateAsync(string topic, AuditOrigin by)
    {
        var isTransactions = topic == TopicNames.TransactionState;
        if (!isTransactions && !MayBeAskedFor(topic))
        {
            return ErrorCode.InvalidTopicException;
        }

        var image = metadata.Image;
        var isInternal = isTransactions || topic == TopicNames.ConsumerOffsets;
        // It cannot get more replicas later, so it waits for nodes that have not registered yet.
        var replicas = isInternal ? Math.Min(defaults.OffsetsReplicationFactor, Math.Max(1, metadata.Voters.Length)) : defaults.ReplicationFactor;
        if (ReplicaPlacement.Place(image, image.PartitionCount, isTransactions ? defaults.TransactionPartitions : isInternal ? defaults.OffsetsPartitions : defaults.NumPartitions, replicas, isInternal) is not { } assignments)
        {
            return ErrorCode.InvalidReplicationFactor;
        }

        var configs = isInternal ? InternalTopics.OffsetsConfigs(defaults) : ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        var outcomes = await proposals.CreateAsync([new NewTopic(newId(), topic, isInternal, assignments, configs)], isInternal ? AuditOrigin.Broker : by, CancellationToken.None).ConfigureAwait(false);
        var (error, message) = outcomes[0];
        if (error == ErrorCode.TopicAlreadyExists)
        {
            await proposals.WaitForAsync(topic, CancellationToken.None).ConfigureAwait(false);
            return ErrorCode.None;
        }

        // Clients only hear that there is no coordinator, and they ask many times a second. So the log says why, once for each kind of error.
        if (isInternal && Interlocked.Exchange(ref _lastOfOffsets, error) != error && error != ErrorCode.None)
        {
            _events.CannotCreateOffsets(isTransactions ? "Transactions" : "Consumer groups", topic, message ?? error.ToString());
        }

        return error;
    }
}
