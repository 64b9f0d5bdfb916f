using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Groups;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Transactions;

/// <summary>
/// The transactional ids that this node coordinates: one shard for each partition of <c>__transaction_state</c> that
/// it leads. An id belongs to the partition that it hashes to, as in Kafka.
/// </summary>
/// <param name="groups">Shares its view of the topics.</param>
/// <param name="backlogBytes">The memory of the requests that wait in all shards.</param>
public sealed class TransactionCoordinator(
    CoordinatorOptions options,
    GroupCoordinator groups,
    ProducerIds ids,
    MarkerSender markers,
    LeadershipCheck leadership,
    ITailMemory tails,
    long backlogBytes,
    TimeProvider time,
    ILogger logger
) : IAsyncDisposable
{
    /// <summary>How long a request waits for the markers of the transaction before it. Then its client asks again.</summary>
    private static readonly TimeSpan MarkerPatience = TimeSpan.FromSeconds(1);

    /// <summary>The pause of such a request while the markers are not under way yet.</summary>
    private static readonly TimeSpan MarkerPause = TimeSpan.FromMilliseconds(5);

    private readonly ShardTable<LedShard> _shards = new(TopicNames.TransactionState);
    private readonly ShardBacklogMemory _backlogs = new(backlogBytes),
        _asked = new(backlogBytes);
    private readonly ShardLoads _loads = new(places: 2);

    public TransactionCounts Counts { get; } = new();

    public CommitGate Gate { get; } = new();

    public TransactionMemory Memory { get; } = new(options.Transactions, new TransactionEvents(logger), time);

    /// <summary>Shards whose ids are unavailable because they could not be loaded or written.</summary>
    public int FailedShards => _shards.Snapshot.Count(shard => shard.Runner.HasFailed);

    /// <summary>Called by <see cref="LocalPartitions"/>: this node leads a partition under a new epoch, or no longer.</summary>
    public void OnLeadershipChanged(Partition partition, bool leads) =>
        _shards.OnLeadershipChanged(partition, leads, NewOwner);

    /// <summary>The partition of <c>__transaction_state</c> that an id belongs to; null without that topic.</summary>
    public int? PartitionOf(string transactionalId) =>
        groups.Topics.PartitionsOf(TopicNames.TransactionState) is > 0 and var partitions
            ? (GroupCoordinator.JavaHash(transactionalId) & int.MaxValue) % partitions
            : null;

    /// <summary>Whether this node has the ids of a partition, loaded or not yet.</summary>
    public bool Coordinates(int partition) => _shards.Find(partition) is not null;

    /// <summary>
    /// Lets an id's shard decide a request. While the transaction before it ends, the request waits here. Kafka has
    /// the client ask again, after a pause of its own.
    /// </summary>
    public async ValueTask<TransactionVerdict> DecideAsync(
        string transactionalId,
        Func<TransactionShard, Effects, ShardContext, TransactionVerdict> decide,
        Asker asker
    )
    {
        var (began, hasRefilled) = (time.GetTimestamp(), false);
        while (ShardOf(transactionalId) is { } shard)
        {
            if (shard.MarkersOf(transactionalId) is { } markersWritten && TimeLeft() is { Ticks: > 0 } left)
            {
                await markersWritten
                    .WaitAsync(left, time, asker.Abandoned)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            var verdict = await shard
                .AskAsync(transactionalId, decide, TransactionVerdict.Refused, asker, mayAppend: true)
                .ConfigureAwait(false);
            if (verdict.Error == ErrorCode.CoordinatorLoadInProgress && shard.Runner.IsLoaded && !hasRefilled)
            {
                // The node's block of producer ids is used up.
                hasRefilled = true;
                await ids.NextAsync(asker.Abandoned).ConfigureAwait(false);
            }
            else if (LeadershipCheck.IsFinal(verdict.Error))
            {
                var isCurrent = leadership.IsCurrentAsync(shard.Runner.Id, shard.Runner.Epoch, asker.Abandoned);
                return await isCurrent.ConfigureAwait(false)
                    ? verdict
                    : TransactionVerdict.Refused(ErrorCode.NotCoordinator);
            }
            else if (
                verdict.Error != ErrorCode.ConcurrentTransactions
                || verdict.WaitsForClient
                || TimeLeft() <= TimeSpan.Zero
            )
            {
                return verdict;
            }
            else if (shard.MarkersOf(transactionalId) is null)
            {
                await Task.Delay(MarkerPause, time, asker.Abandoned).ConfigureAwait(false);
            }
        }

        return TransactionVerdict.Refused(ErrorCode.NotCoordinator);

        TimeSpan TimeLeft() => MarkerPatience - time.GetElapsedTime(began);
    }

    /// <summary>Answers a partition's question, or a client's AddPartitionsToTxn.</summary>
    public ValueTask<TransactionVerdict> VerifyAsync(Verification asked, Asker asker) =>
        DecideAsync(
            asked.TransactionalId,
            (shard, effects, context) =>
                asked.Adds
                    ? shard.Add(asked.TransactionalId, asked.Producer, asked.Partitions, effects, context)
                    : shard.Verify(asked.TransactionalId, asked.Producer, asked.Partitions),
            asker
        );

    /// <returns>No state and no error if the id is unknown.</returns>
    public ValueTask<(ErrorCode Error, TransactionState? State)> FindAsync(string transactionalId, Asker asker) =>
        ShardOf(transactionalId)
            ?.AskAsync<(ErrorCode, TransactionState?)>(
                transactionalId,
                (shard, _, _) => (ErrorCode.None, shard.Find(transactionalId)),
                static error => (error, null),
                asker,
                mayAppend: false
            )
        ?? ValueTask.FromResult<(ErrorCode, TransactionState?)>((ErrorCode.NotCoordinator, null));

    /// <summary>Every id of this node.</summary>
    public async ValueTask<(ErrorCode Error, List<(string Id, TransactionState State)> Ids)> ListAsync(Asker asker)
    {
        List<(string, TransactionState)> all = [];
        foreach (var led in _shards.Snapshot)
        {
            var (error, ofShard) = await led.AskAsync<(ErrorCode, List<(string, TransactionState)>)>(
                    transactionalId: null,
                    static (shard, _, _) => (ErrorCode.None, [.. shard.All]),
                    static error => (error, []),
                    asker,
                    mayAppend: false
                )
                .ConfigureAwait(false);
            if (error != ErrorCode.None)
            {
                // Clients ask a node again only after this error.
                return (ErrorCode.CoordinatorLoadInProgress, []);
            }

            all.AddRange(ofShard);
        }

        return (ErrorCode.None, all);
    }

    /// <summary>Completes when the markers that are under way now are written, or given up.</summary>
    public Task MarkersWritten() => Task.WhenAll(_shards.Live.SelectMany(static shard => shard.Ending));

    /// <returns>This node's shards. Null if one of them has a commit that lacks markers, or cannot tell.</returns>
    public async Task<List<(TopicIdPartition Id, LeaderEpoch Epoch)>?> ShardsWithoutCommitsAsync(
        CancellationToken abandoned
    )
    {
        var shards = _shards.Snapshot;
        var asked = shards.Select(led =>
            led.AskAsync(
                    transactionalId: null,
                    static (shard, _, _) => shard.Committing == 0,
                    static _ => false,
                    new Asker(Network: null, Bytes: 0, abandoned),
                    mayAppend: false
                )
                .AsTask()
        );
        return (await Task.WhenAll(asked).ConfigureAwait(false)).Contains(false)
            ? null
            : [.. shards.Select(led => (led.Runner.Id, led.Runner.Epoch))];
    }

    /// <summary>May be called again.</summary>
    public ValueTask DisposeAsync() => _shards.DisposeAsync();

    private LedShard? ShardOf(string transactionalId) =>
        PartitionOf(transactionalId) is { } index ? _shards.Find(index) : null;

    private LedShard NewOwner(Partition partition) =>
        new(owner => NewRunner(partition, owner), markers, Counts, Gate, new TransactionEvents(logger));

    private ShardRunner<TransactionShard> NewRunner(Partition partition, ITransactionListener owner) =>
        new(
            partition,
            partition.View.LeaderEpoch,
            () => new TransactionShard(options.Transactions, ids.TryTake, owner, Memory.Ids, Memory.Open),
            groups.Topics,
            tails,
            _backlogs,
            TimeSpan.FromMilliseconds(options.CommitTimeoutMs),
            time,
            new CoordinatorEvents(logger)
        )
        {
            Loads = _loads,
            Asked = _asked,
            Closing = _shards.Closing,
        };
}
