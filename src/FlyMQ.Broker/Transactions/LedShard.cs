using System.Collections.Concurrent;
using System.Net;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Transactions;

/// <summary>
/// One partition of <c>__transaction_state</c> while this node leads it under one epoch: the runner of its shard, and
/// the markers that are under way. Any thread.
/// </summary>
internal sealed class LedShard : ITransactionListener, IShardOwner
{
    /// <summary>About the memory that any request takes in the shard's queue.</summary>
    private const int WorkBytes = 1024;

    private readonly ConcurrentDictionary<string, Task> _ending = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _resigned = new();
    private readonly MarkerSender _markers;
    private readonly TransactionCounts _counts;
    private readonly CommitGate _gate;
    private readonly TransactionEvents _events;

    public LedShard(
        Func<ITransactionListener, ShardRunner<TransactionShard>> newRunner,
        MarkerSender markers,
        TransactionCounts counts,
        CommitGate gate,
        TransactionEvents events
    )
    {
        (_markers, _counts, _gate, _events) = (markers, counts, gate, events);
        Runner = newRunner(this);
    }

    public ShardRunner<TransactionShard> Runner { get; }

    /// <summary>One task for each transaction whose markers are under way.</summary>
    public IEnumerable<Task> Ending => _ending.Values;

    /// <summary>Completes when an id's markers are written; null if none are under way.</summary>
    public Task? MarkersOf(string transactionalId) => _ending.GetValueOrDefault(transactionalId);

    /// <summary>Lets the shard decide, and answers when everything up to that decision is committed.</summary>
    /// <param name="transactionalId">Null for a question about all ids.</param>
    public async ValueTask<T> AskAsync<T>(
        string? transactionalId,
        Func<TransactionShard, Effects, ShardContext, T> decide,
        Func<ErrorCode, T> failed,
        Asker asker,
        bool mayAppend
    )
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        void Fail(ErrorCode error) => answer.TrySetResult(failed(error));
        var work = new ShardWork<TransactionShard>(
            transactionalId,
            (shard, effects, context) =>
            {
                var result = decide(shard, effects, context);
                effects.Answer(() => answer.TrySetResult(result), Fail);
            },
            Fail,
            mayAppend,
            asker.Bytes + WorkBytes,
            asker.Abandoned,
            IsForAnswer: true
        )
        {
            Network = asker.Network,
            // A producer's requests do not put off its time-out.
            Member = "",
        };
        await Runner.PostAsync(work, asker.Abandoned).ConfigureAwait(false);
        return await answer.Task.WaitAsync(asker.Abandoned).ConfigureAwait(false);
    }

    public void Start(Task previous) => Runner.Start(previous);

    public async ValueTask DisposeAsync()
    {
        var ended = Runner.DisposeAsync();
        await _resigned.CancelAsync().ConfigureAwait(false);
        await ended.ConfigureAwait(false);
        await Task.WhenAll(_ending.Values).ConfigureAwait(false);
    }

    void ITransactionListener.Decided(string transactionalId, TransactionState state)
    {
        if (state.Commits == true)
        {
            _gate.CountDecision();
        }

        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_ending.TryAdd(transactionalId, over.Task))
        {
            // The caller may be the shard's owner.
            _ = Task.Run(() => EndAsync(transactionalId, state, over));
        }
    }

    void ITransactionListener.Completed(bool isCommitted) => _counts.CountEnd(isCommitted);

    void ITransactionListener.TimedOut(string transactionalId, TransactionState state)
    {
        _counts.CountTimeout();
        _events.TimedOut(TransactionEvents.Short(transactionalId), state.Producer.Id, state.TimeoutMs);
    }

    private async Task EndAsync(string id, TransactionState state, TaskCompletionSource over)
    {
        var marker = new TransactionMarker(
            state.Producer.Id,
            state.Producer.Epoch,
            state.Commits == true,
            Runner.Epoch.Value
        )
        {
            RaisesEpoch = state.RaisedEpoch,
            Number = state.Number,
            DecidedAtMs = state.UpdatedMs,
        };
        try
        {
            _resigned.Token.ThrowIfCancellationRequested();
            await _markers.SendAsync(id, marker, state.Partitions, _resigned.Token).ConfigureAwait(false);
            // The producer's next request need not wait until this record is committed. Its own answer does.
            var completion = new ShardWork<TransactionShard>(
                id,
                (shard, effects, context) =>
                {
                    shard.Complete(id, state, effects, context);
                    Over();
                },
                _ => Over(),
                Bytes: WorkBytes
            );
            await Runner.PostAsync(completion, _resigned.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The shard asks again, or its next owner does.
            if (!_resigned.IsCancellationRequested)
            {
                _events.MarkersFailed(e, TransactionEvents.Short(id));
            }

            Over();
        }

        void Over()
        {
            _ending.TryRemove(KeyValuePair.Create(id, over.Task));
            over.TrySetResult();
        }
    }
}

/// <summary>The sender of a question to a shard.</summary>
/// <param name="Network">The client's address; null for another node.</param>
/// <param name="Bytes">The memory that the question keeps while it waits.</param>
public readonly record struct Asker(IPAddress? Network, long Bytes, CancellationToken Abandoned)
{
    public static Asker Of(RequestContext request) => new(request.Client.Network, request.MemoryBytes, request.Aborted);
}
