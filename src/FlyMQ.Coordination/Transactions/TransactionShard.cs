using FlyMQ.Coordination.Groups;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Transactions;

/// <summary>The transactional ids of one partition of <c>__transaction_state</c>. Not thread-safe: one owner.</summary>
public sealed class TransactionShard : ICoordinatorShard
{
    /// <summary>The pause before the shard repeats a step of its own that has not come to an end.</summary>
    private const int RetryMs = 500;

    private readonly Dictionary<string, StoredId> _entries = new(StringComparer.Ordinal);
    private readonly TransactionOptions _options;
    private readonly ITransactionListener _listener;
    private readonly TransactionRules _rules;
    private readonly IdDeadlines _deadlines;
    private readonly MemoryAccount _idMemory,
        _openMemory;

    /// <param name="takeProducerId">Gives a new producer id, or null while the node has none.</param>
    /// <param name="memory">Counts the ids of all shards; null when this is the only one.</param>
    public TransactionShard(
        TransactionOptions options,
        Func<long?> takeProducerId,
        ITransactionListener listener,
        GroupMemory? memory = null
    )
        : this(options, takeProducerId, listener, memory ?? new(long.MaxValue), new GroupMemory(long.MaxValue)) { }

    /// <param name="takeProducerId">Gives a new producer id, or null while the node has none.</param>
    /// <param name="idMemory">Counts the ids of all shards.</param>
    /// <param name="openMemory">Counts their open transactions, which no number of idle ids may keep out.</param>
    public TransactionShard(
        TransactionOptions options,
        Func<long?> takeProducerId,
        ITransactionListener listener,
        GroupMemory idMemory,
        GroupMemory openMemory
    )
    {
        (_options, _listener, _rules) = (options, listener, new TransactionRules(takeProducerId));
        (_idMemory, _openMemory) = (new MemoryAccount(idMemory), new MemoryAccount(openMemory));
        _deadlines = new IdDeadlines(_entries);
    }

    public IReadOnlyCollection<string> Entries => _entries.Keys;

    public long RecordBytes { get; private set; }

    public long MemoryBytes { get; private set; }

    /// <summary>The transactions that are committed, and may lack some markers.</summary>
    public int Committing { get; private set; }

    public IEnumerable<(string Id, TransactionState State)> All =>
        _entries.Select(entry => (entry.Key, entry.Value.State));

    public TransactionState? Find(string id) => _entries.GetValueOrDefault(id)?.State;

    /// <summary>InitProducerId. CONCURRENT_TRANSACTIONS until the former producer's transaction is over.</summary>
    /// <param name="expected">The identity that the producer has now; None for a new producer.</param>
    /// <param name="clientHost">Pays for the memory of a new id.</param>
    public TransactionVerdict Init(
        string id,
        int timeoutMs,
        ProducerIdentity expected,
        Effects effects,
        ShardContext context,
        string clientHost = ""
    ) =>
        timeoutMs <= 0 || timeoutMs > _options.MaxTimeoutMs
            ? TransactionVerdict.Refused(ErrorCode.InvalidTransactionTimeout)
            : Take(id, _rules.Init(Find(id), expected, timeoutMs, context.UnixMs), effects, clientHost);

    public TransactionVerdict Add(
        string id,
        ProducerIdentity producer,
        IReadOnlyCollection<(string Topic, int Partition)> partitions,
        Effects effects,
        ShardContext context
    ) => Take(id, TransactionRules.Add(Find(id), producer, partitions, context.UnixMs), effects);

    /// <summary>TRANSACTION_ABORTABLE unless the producer's transaction includes all of the partitions.</summary>
    public TransactionVerdict Verify(
        string id,
        ProducerIdentity producer,
        IEnumerable<(string Topic, int Partition)> partitions
    )
    {
        var state = Find(id);
        var verdict = TransactionRules.Verify(state, producer).Verdict;
        return verdict.Error != ErrorCode.None || partitions.All(state!.Partitions.Contains)
            ? verdict
            : TransactionVerdict.Refused(ErrorCode.TransactionAbortable);
    }

    /// <summary>EndTxn. The outcome is final once its record is committed; the markers follow.</summary>
    /// <param name="raisesEpoch">True under version 2 (KIP-890).</param>
    public TransactionVerdict End(
        string id,
        ProducerIdentity producer,
        bool commits,
        bool raisesEpoch,
        Effects effects,
        ShardContext context
    )
    {
        var step = _rules.End(Find(id), producer, commits, raisesEpoch, context.UnixMs);
        var isEarly = commits && raisesEpoch && step.Verdict.Error == ErrorCode.InvalidTxnState;
        if (!isEarly || _entries[id] is not IdleId { HadEarlyCommit: false } idle)
        {
            return Take(id, step, effects);
        }

        // Java's producer can send its commit ahead of its first batch. Before a retry it sends that batch.
        idle.HadEarlyCommit = true;
        return TransactionVerdict.Refused(ErrorCode.ConcurrentTransactions) with { WaitsForClient = true };
    }

    /// <summary>Every partition of a transaction has committed its marker.</summary>
    /// <param name="decided">The state that <see cref="ITransactionListener.Decided"/> was given.</param>
    public void Complete(string id, TransactionState decided, Effects effects, ShardContext context)
    {
        if (
            Find(id) is { IsEnding: true } state
            && (state.Producer, state.Number) == (decided.Producer, decided.Number)
        )
        {
            effects.Records.Add(new TransactionRecord(id, TransactionRules.Complete(state, context.UnixMs)));
        }
    }

    public IEnumerable<CoordinatorRecord> RecordsOf(string entry) =>
        Find(entry) is { } state ? [new TransactionRecord(entry, state)] : [];

    public bool Holds(CoordinatorRecord record) => record is TransactionRecord held && held.State == Find(held.Id);

    public CoordinatorRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value) =>
        TransactionRecord.Decode(key, value);

    public void Load(CoordinatorRecord record, ShardContext context)
    {
        if (record is TransactionRecord loaded)
        {
            Store(loaded);
        }
    }

    public void Apply(CoordinatorRecord record, ShardContext context, Effects effects)
    {
        var (id, state) = (TransactionRecord)record;
        var before = Find(id);
        Store((TransactionRecord)record);
        // Further partitions do not put off the time-out.
        if (before?.Status != TransactionStatus.Ongoing || state?.Status != TransactionStatus.Ongoing)
        {
            _deadlines.Set(id, state is null ? long.MaxValue : context.NowMs + TimeLeftMs(state, context));
        }

        if (state is { IsEnding: true })
        {
            AskForMarkers(id, effects);
        }
        else if (before is { IsEnding: true })
        {
            _listener.Completed(before.Commits == true);
        }
    }

    public void Loaded(ShardContext context)
    {
        foreach (var (id, state) in All)
        {
            _deadlines.Set(id, context.NowMs + (state.IsEnding ? 0 : TimeLeftMs(state, context)));
        }
    }

    public IReadOnlyList<string> Due(ShardContext context) => _deadlines.Until(context.NowMs);

    /// <summary>Aborts a transaction whose time is over, asks for markers again, or forgets an unused id.</summary>
    public void Tick(string entry, Effects effects, ShardContext context)
    {
        if (Find(entry) is not { } state || !_deadlines.IsDue(entry, context.NowMs))
        {
            return;
        }

        // This deadline stays only if no record is appended.
        _deadlines.Retry(entry, context.NowMs + RetryMs);
        if (state.IsEnding)
        {
            AskForMarkers(entry, effects);
        }
        else if (state.Status == TransactionStatus.Ongoing)
        {
            var aborted = TransactionRules.Fence(state, mayResume: true, context.UnixMs);
            effects.Records.Add(new TransactionRecord(entry, aborted));
            effects.Answer(() => _listener.TimedOut(entry, state), static _ => { });
        }
        else
        {
            effects.Records.Add(new TransactionRecord(entry, null));
        }
    }

    public long NextDeadlineMs()
    {
        ReleaseMemory();
        return _deadlines.Next;
    }

    // The markers of a deleted topic are left out when they are due.
    public IReadOnlyCollection<string> Orphaned(ShardContext context) => [];

    // Ids expire by their deadlines.
    public void Upkeep(string entry, Effects effects, ShardContext context) { }

    // Only records change an id.
    public void Restore(string entry, ErrorCode error, Effects effects, ShardContext context) { }

    public void Abandon(ErrorCode error, Effects effects)
    {
        foreach (var (id, entry) in _entries)
        {
            Charge(id, entry.State, null, entry.Payer);
            _deadlines.Set(id, long.MaxValue);
        }

        _entries.Clear();
        ReleaseMemory();
    }

    private static long RecordBytesOf(string id, TransactionState? state) =>
        state is null ? 0 : new TransactionRecord(id, state).Bytes;

    // No marker may be written before the outcome is committed. If the commit fails, the next tick asks again.
    private void AskForMarkers(string id, Effects effects)
    {
        var entry = (BusyId)_entries[id];
        effects.Answer(
            () =>
            {
                if (!entry.IsReplaced)
                {
                    _listener.Decided(id, entry.State);
                }
            },
            static _ => { }
        );
    }

    // The time of day counts only for what has passed before a load. A clock that was set back cannot prolong it.
    private long TimeLeftMs(TransactionState state, in ShardContext context)
    {
        if (state.IsEnding)
        {
            return RetryMs;
        }

        // An abort deletes nothing that was committed, and readers would wait for it after each long pause.
        var (unixMs, sinceMs, allowedMs) =
            state.Status == TransactionStatus.Ongoing
                ? (context.EarliestUnixMs + context.StartDoubtMs, state.StartedMs, state.TimeoutMs)
                : (context.EarliestUnixMs, state.UpdatedMs, _options.IdExpirationMs);
        return Math.Clamp(allowedMs - (unixMs - sinceMs), 0, allowedMs);
    }

    private TransactionVerdict Take(string id, Step step, Effects effects, string clientHost = "")
    {
        if (step.Next is not { } next)
        {
            return step.Verdict;
        }

        var known = _entries.GetValueOrDefault(id);
        var payer = known?.Payer ?? GroupMemory.PayerOf(clientHost);
        var (account, bytes) = known is null
            ? (_idMemory, StoredId.BytesOf(id, next))
            : (_openMemory, StoredId.TransactionBytesOf(next) - StoredId.TransactionBytesOf(known.State));
        if (!account.TryReserve(bytes, MemoryClaim.New, payer))
        {
            return TransactionVerdict.Refused(ErrorCode.CoordinatorNotAvailable);
        }

        effects.Records.Add(new TransactionRecord(id, next) { Payer = known?.Payer ?? account.Intern(payer) });
        return step.Verdict;
    }

    private void Store(TransactionRecord record)
    {
        var before = _entries.GetValueOrDefault(record.Id);
        (before as BusyId)?.IsReplaced = true;
        var payer = before?.Payer ?? record.Payer;
        Charge(record.Id, before?.State, record.State, payer);
        if (record.State is { } state)
        {
            _entries[record.Id] = StoredId.Of(state, payer);
        }
        else
        {
            _entries.Remove(record.Id);
            _entries.ShrinkIfSparse();
        }
    }

    private void Charge(string id, TransactionState? before, TransactionState? after, string payer)
    {
        var ofId = StoredId.BytesOf(id, after) - StoredId.BytesOf(id, before);
        var ofTransaction = StoredId.TransactionBytesOf(after) - StoredId.TransactionBytesOf(before);
        _idMemory.Change(ofId, payer);
        _openMemory.Change(ofTransaction, payer);
        MemoryBytes += ofId + ofTransaction;
        Committing +=
            (after is { IsEnding: true, Commits: true } ? 1 : 0)
            - (before is { IsEnding: true, Commits: true } ? 1 : 0);
        RecordBytes += RecordBytesOf(id, after) - RecordBytesOf(id, before);
    }

    private void ReleaseMemory()
    {
        _idMemory.Release();
        _openMemory.Release();
    }
}
