using System.Runtime.CompilerServices;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Timestamps and durations of a request's stages; 0 for a stage that it has not reached. Used by one thread at a time: the connection's, the handler's, the connection's
/// again.
/// </summary>
public struct RequestTimes
{
    private Spans _spans;

    /// <summary>The request's last byte has arrived.</summary>
    public long ArrivedAt { get; set; }

    /// <summary>The connection has started the request.</summary>
    public long StartedAt { get; set; }

    public long DecodedAt { get; set; }

    /// <summary>The handler has finished. For a produce: the records are appended.</summary>
    public long HandledAt { get; set; }

    /// <summary>The answer is ready; 0 if it was ready when the handler had finished.</summary>
    public long ReadyAt { get; set; }

    /// <summary>The answer's turn has come, and it is encoded next.</summary>
    public long AnsweredAt { get; set; }

    /// <summary>The answer's bytes are in the socket's pipe.</summary>
    public long EncodedAt { get; set; }

    /// <summary>How long a fetch waited for records, or a member for its rebalance. Not part of the latency.</summary>
    public readonly TimeSpan Waited => _spans[(int)RequestStage.Purgatory];

    /// <summary>The duration of a stage.</summary>
    public readonly TimeSpan this[RequestStage stage] => _spans[(int)stage];

    /// <summary>Adds a wait within the handler, which does not count as the handler's work.</summary>
    public void Add(RequestStage stage, TimeSpan elapsed) => _spans[(int)stage] += elapsed;

    /// <summary>Computes the stages that lie between two timestamps.</summary>
    /// <param name="work">The stage that the handler's own time counts as.</param>
    /// <param name="time">The clock that the timestamps are of.</param>
    public void Complete(RequestStage work, TimeProvider time)
    {
        var waitedWithin = _spans[(int)RequestStage.BackPressure] + _spans[(int)RequestStage.Purgatory] + _spans[(int)RequestStage.FlushWait];
        _spans[(int)RequestStage.Queue] = time.GetElapsedTime(ArrivedAt, StartedAt);
        _spans[(int)RequestStage.Decode] = time.GetElapsedTime(StartedAt, DecodedAt);
        _spans[(int)work] = time.GetElapsedTime(DecodedAt, HandledAt) - waitedWithin;
        // A flush may be done before the connection has noted that the handler is.
        var readyAt = Math.Max(ReadyAt, HandledAt);
        // An answer that is written at once counts from the handler's end, although its flush may be done just after that.
        var answeredAt = Math.Max(AnsweredAt, readyAt);
        _spans[(int)RequestStage.FlushWait] += time.GetElapsedTime(HandledAt, readyAt);
        _spans[(int)RequestStage.ResponseQueue] = time.GetElapsedTime(readyAt, answeredAt);
        _spans[(int)RequestStage.Encode] = time.GetElapsedTime(answeredAt, EncodedAt);
    }

    [InlineArray(RequestStages.Count)]
    private struct Spans
    {
        private TimeSpan _first;
    }
}
