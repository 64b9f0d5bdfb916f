namespace FlyMQ.Coordination.Transactions;

/// <summary>
/// An id without a transaction, in one small object. Some clients leave an id behind every few seconds, so
/// nearly all ids are idle.
/// </summary>
internal sealed class IdleId(TransactionState state, string payer) : StoredId(payer)
{
    private readonly long _producerId = state.Producer.Id,
        _previousId = state.Previous.Id,
        _updatedMs = state.UpdatedMs,
        _startedMs = state.StartedMs,
        _number = state.Number;
    private readonly int _timeoutMs = state.TimeoutMs;
    private readonly short _epoch = state.Producer.Epoch,
        _previousEpoch = state.Previous.Epoch;
    private readonly TransactionStatus _status = state.Status;
    private readonly bool _raisedEpoch = state.RaisedEpoch;

    /// <summary>On the clock of <see cref="ShardContext.NowMs"/>.</summary>
    public long ExpiresAtMs { get; set; } = long.MaxValue;

    /// <summary>A commit has come before its transaction began. The log does not keep this.</summary>
    public bool HadEarlyCommit { get; set; }

    public override TransactionState State =>
        new(new ProducerIdentity(_producerId, _epoch), _timeoutMs, _status, _updatedMs)
        {
            Previous = new ProducerIdentity(_previousId, _previousEpoch),
            StartedMs = _startedMs,
            Number = _number,
            RaisedEpoch = _raisedEpoch,
        };

    /// <summary>Whether this form keeps all of a state.</summary>
    public static bool Fits(TransactionState state) =>
        state
            is { Status: not TransactionStatus.Ongoing, IsEnding: false, Partitions.IsEmpty: true, NextProducerId: -1 };
}
