using FlyMQ.Protocol;
using static FlyMQ.Coordination.Transactions.TransactionStatus;

namespace FlyMQ.Coordination.Transactions;

/// <summary>The answer to a request, and the state that it leads to; null if the state stays.</summary>
internal readonly record struct Step(TransactionVerdict Verdict, TransactionState? Next = null)
{
    public static implicit operator Step(ErrorCode error) => new(TransactionVerdict.Refused(error));

    public static Step To(TransactionState next) => Stay(next) with { Next = next };

    public static Step Stay(TransactionState state) =>
        new(new TransactionVerdict(ErrorCode.None, state.Successor, state.Number));
}

/// <summary>The state machine of one transactional id (KIP-98, KIP-360, KIP-890). Times are ms since 1970.</summary>
/// <param name="takeProducerId">Gives a new producer id, or null while the node has none.</param>
internal sealed class TransactionRules(Func<long?> takeProducerId)
{
    /// <summary>Clients ask again after this error, and the broker fetches more ids meanwhile.</summary>
    private const ErrorCode NoProducerId = ErrorCode.CoordinatorLoadInProgress;

    /// <summary>Adds partitions to the producer's transaction. The first ones begin it.</summary>
    public static Step Add(
        TransactionState? state,
        ProducerIdentity producer,
        IReadOnlyCollection<(string Topic, int Partition)> partitions,
        long nowMs
    )
    {
        if (ProblemOfWriter(state, producer) is var problem and not ErrorCode.None)
        {
            return problem;
        }

        if (state!.Status == Ongoing && partitions.All(state.Partitions.Contains))
        {
            return Step.Stay(state);
        }

        var ongoing = state.Status == Ongoing ? state : Begin(state, nowMs);
        return Step.To(
            ongoing with
            {
                Partitions = ongoing.Partitions.Union(partitions),
                UpdatedMs = NotBefore(state.UpdatedMs, nowMs),
            }
        );
    }

    /// <summary>Whether the producer may write in its transaction. The caller looks for the partitions.</summary>
    public static Step Verify(TransactionState? state, ProducerIdentity producer) =>
        ProblemOfWriter(state, producer) is var problem and not ErrorCode.None ? problem : Step.Stay(state!);

    /// <summary>Aborts an ongoing transaction under a higher epoch, which keeps its producer from writing on.</summary>
    /// <param name="mayResume">True if the producer may ask for the new epoch.</param>
    public static TransactionState Fence(TransactionState state, bool mayResume, long nowMs) =>
        state with
        {
            Status = PrepareAbort,
            Producer = state.Producer.Next,
            Previous = mayResume ? state.Producer : ProducerIdentity.None,
            RaisedEpoch = true,
            UpdatedMs = nowMs,
        };

    /// <summary>The state after all markers are committed.</summary>
    public static TransactionState Complete(TransactionState state, long nowMs) =>
        state with
        {
            Status = state.Status == PrepareCommit ? CompleteCommit : CompleteAbort,
            Producer = state.Successor,
            NextProducerId = -1,
            Partitions = TransactionState.NoPartitions,
            UpdatedMs = NotBefore(state.UpdatedMs, nowMs),
        };

    /// <summary>Gives the id to a new producer, or a new epoch to the one that has it.</summary>
    /// <param name="expected">The identity that the producer has now; None for a new producer.</param>
    public Step Init(TransactionState? state, ProducerIdentity expected, int timeoutMs, long nowMs)
    {
        var isNew = expected == ProducerIdentity.None;
        if (state is not null && !isNew && !MayResume(state, expected))
        {
            return ErrorCode.ProducerFenced;
        }

        switch (state)
        {
            case { IsEnding: true }:
                return ErrorCode.ConcurrentTransactions;
            case { Status: Ongoing }:
                return new Step(
                    TransactionVerdict.Refused(ErrorCode.ConcurrentTransactions),
                    Fence(state, mayResume: !isNew, nowMs)
                );
            default:
                break;
        }

        // A producer that has missed an answer, or has timed out, gets the epoch that it has not heard of.
        var next = state is null || (!isNew && expected == state.Previous) ? state?.Producer : Raise(state.Producer);
        if ((next is { IsExhausted: false } ? next : NewIdentity()) is not { } producer)
        {
            return NoProducerId;
        }

        return Step.To(
            new TransactionState(producer, timeoutMs, Empty, nowMs) { Previous = expected, Number = state?.Number ?? 0 }
        );
    }

    /// <summary>Decides the outcome of the producer's transaction.</summary>
    /// <param name="raisesEpoch">True under version 2, where each transaction has an epoch of its own.</param>
    public Step End(TransactionState? state, ProducerIdentity producer, bool commits, bool raisesEpoch, long nowMs)
    {
        if (raisesEpoch && state is { Commits: not null } && producer.Id >= 0 && producer == state.Previous)
        {
            return EndAgain(state, commits, nowMs);
        }

        if (ProblemOfIdentity(state, producer) is var problem and not ErrorCode.None)
        {
            return problem;
        }

        return state switch
        {
            null => ErrorCode.InvalidProducerIdMapping,
            { Status: Ongoing } => Prepare(state, commits, raisesEpoch, nowMs),
            // Under version 2 the producer has its next epoch before the markers are written.
            { IsEnding: true } when raisesEpoch || state.Commits == commits => ErrorCode.ConcurrentTransactions,
            // A producer does not know whether a failed produce has begun a transaction.
            _ when raisesEpoch && !commits => Prepare(Begin(state, nowMs), commits, raisesEpoch, nowMs),
            _ when !raisesEpoch && state.Commits == commits => Step.Stay(state),
            _ => ErrorCode.InvalidTxnState,
        };
    }

    private static bool MayResume(TransactionState state, ProducerIdentity expected) =>
        (expected == state.Successor && !expected.IsExhausted)
        || (expected == state.Previous && state.Status != Ongoing);

    private static ErrorCode ProblemOfIdentity(TransactionState? state, ProducerIdentity producer) =>
        state switch
        {
            null => ErrorCode.InvalidProducerIdMapping,
            _ when producer == state.Successor && !producer.IsExhausted => ErrorCode.None,
            _ when producer.Id == state.Producer.Id || (producer.Id >= 0 && producer == state.Previous) =>
                ErrorCode.ProducerFenced,
            _ => ErrorCode.InvalidProducerIdMapping,
        };

    private static ErrorCode ProblemOfWriter(TransactionState? state, ProducerIdentity producer) =>
        ProblemOfIdentity(state, producer) is var problem and not ErrorCode.None ? problem
        : state!.IsEnding ? ErrorCode.ConcurrentTransactions
        : ErrorCode.None;

    // The producer has shown that it knows its identity, so the previous one has no further use.
    private static TransactionState Begin(TransactionState state, long nowMs) =>
        state with
        {
            Status = Ongoing,
            StartedMs = nowMs,
            Number = state.Number + 1,
            Previous = ProducerIdentity.None,
            RaisedEpoch = false,
        };

    /// <summary>
    /// Within an epoch, a mirror tells transactions apart by the times of their markers, so those rise also when the clock
    /// steps back. A time that is further ahead than an hour was wrong, and would hold retention up.
    /// </summary>
    private static long NotBefore(long lastMs, long nowMs) => lastMs - nowMs is > 0 and < 3_600_000 ? lastMs : nowMs;

    private static ProducerIdentity Raise(ProducerIdentity producer) => producer.IsExhausted ? producer : producer.Next;

    private ProducerIdentity? NewIdentity() => takeProducerId() is { } id ? new ProducerIdentity(id, 0) : null;

    private Step Prepare(TransactionState state, bool commits, bool raisesEpoch, long nowMs)
    {
        var decidedAtMs = raisesEpoch ? nowMs : NotBefore(state.UpdatedMs + 1, nowMs);
        var prepared = state with { Status = commits ? PrepareCommit : PrepareAbort, UpdatedMs = decidedAtMs };
        if (!raisesEpoch)
        {
            return Step.To(prepared);
        }

        prepared = prepared with { Producer = state.Producer.Next, Previous = state.Producer, RaisedEpoch = true };
        return !prepared.Producer.IsExhausted ? Step.To(prepared)
            : takeProducerId() is { } next ? Step.To(prepared with { NextProducerId = next })
            : NoProducerId;
    }

    /// <summary>The request is a retry, or its transaction has timed out.</summary>
    private Step EndAgain(TransactionState state, bool commits, long nowMs)
    {
        if (state.Commits != commits)
        {
            // A commit that comes after the time-out. Clients recover from this error, and not from the other.
            return commits ? ErrorCode.ProducerFenced : ErrorCode.InvalidTxnState;
        }

        return state.IsEnding ? ErrorCode.ConcurrentTransactions
            : !state.Producer.IsExhausted ? Step.Stay(state)
            : NewIdentity() is { } next ? Step.To(state with { Producer = next, UpdatedMs = nowMs })
            : NoProducerId;
    }
}
