using System.Diagnostics;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Requests;

/// <summary>The facts about a request that are not in its fields, and its measurements.</summary>
/// <param name="Version">The version of the API. A handler uses it only where behaviour itself differs, and names the KIP.</param>
/// <param name="Aborted">Cancelled when the connection is gone: abandon the wait, never the write.</param>
public sealed record RequestContext(ClientInfo Client, short Version, string? ClientId, CancellationToken Aborted) : IErrorSink
{
    /// <summary>About the memory of an element's objects: in the request, in the question to the shard and in the answer.</summary>
    internal const long ElementBytes = WorkLimits.ElementBytes;

    /// <summary>A request that waits keeps this much of its client id. Each connection may have one that waits for minutes, and the longest id takes four times the memory of a connection.</summary>
    internal const int KeptClientIdChars = 1024;

    private RequestLatency _latency;
    private RequestTimes _times;

    /// <summary>The client id of the request. A very long one is whole only until the handler first waits.</summary>
    public string? ClientId { get; private set; } = ClientId;

    /// <summary>The latency histograms that this request is recorded in. A handler adds its topics' histograms before it answers.</summary>
    public ref RequestLatency Latency => ref _latency;

    /// <summary>Timestamps and durations of the request's stages. A handler adds the time it spent waiting.</summary>
    public ref RequestTimes Times => ref _times;

    /// <summary>The client as the audit trail names it.</summary>
    public AuditOrigin Origin => Client.Origin(ClientId) with { Api = ApiName };

    /// <summary>The name of the request: <c>CreateTopics</c>, or method and path of one that came over HTTP.</summary>
    public string? ApiName => Endpoint ?? Metrics?.Api.Name;

    /// <summary>Method and path of a request that came over HTTP.</summary>
    public string? Endpoint { get; init; }

    /// <summary>The first topic of the request, if its handler sets it.</summary>
    public string? Topic { get; set; }

    /// <summary>The time after the answer in which the connection starts no further request of the client. The answer tells the client.</summary>
    internal int ThrottleMs { get; private set; }

    /// <summary>The trace that the request is part of, once it is answered; none when it is not sampled.</summary>
    public ActivityTraceId TraceId => Span.TraceId;

    /// <summary>The request's own span in that trace.</summary>
    internal ActivityContext Span { get; private set; }

    /// <summary>The notes that become the request's spans when it is answered; null when it is not traced.</summary>
    internal RequestTrace? Trace { get; set; }

    /// <summary>Bytes of the request, its size excluded.</summary>
    internal int Bytes { get; init; }

    /// <summary>The turn that the request has taken, if any. Other clients' requests may have to wait until it is started.</summary>
    internal RequestTurn? Turn { get; init; }

    /// <summary>The memory for the objects of a produce with many partitions. Null for other requests.</summary>
    internal ProduceRoom? Room { get; init; }

    /// <summary>The elements of all its arrays, each array counted as one more.</summary>
    internal long Elements { get; set; }

    /// <summary>About the memory that the decoded request takes with what its handler makes of it. A million tiny elements take ten times their bytes.</summary>
    internal long MemoryBytes => Bytes + (Elements * ElementBytes);

    internal TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Null in tests of handlers alone.</summary>
    internal ApiMetrics? Metrics { get; init; }

    /// <summary>Decides what the client may do.</summary>
    public AccessControl AccessControl { get; init; } = AccessControl.AllowAll;

    /// <summary>Decides how much the client may do.</summary>
    public ClientQuotas Quotas { get; init; } = ClientQuotas.None;

    /// <summary>The resources and operations that the handler has declared; null in tests of handlers alone.</summary>
    internal RequiredAccess? RequiredAccess { get; init; }

    /// <summary>How often the client was refused something in this request.</summary>
    internal int Refusals { get; set; }

    /// <summary>The first error in the answer.</summary>
    internal ErrorCode FirstError { get; private set; }

    /// <summary>Gives up the request's turn before a wait that may be long, if its objects can be counted.</summary>
    /// <returns>False if other requests would have to wait with it.</returns>
    internal bool TryEndTurn() => Turn?.TryEnd(MemoryBytes) ?? true;

    /// <summary>Called when the handler has returned, or waits for the first time.</summary>
    internal void ShortenClientId()
    {
        if (ClientId is { Length: > KeptClientIdChars } whole)
        {
            ClientId = whole[..(char.IsHighSurrogate(whole[KeptClientIdChars - 1]) ? KeptClientIdChars - 1 : KeptClientIdChars)];
        }
    }

    /// <summary>Makes the client pause after the answer. If there are several reasons, the longest pause counts.</summary>
    public void Throttle(int pauseMs) => ThrottleMs = Math.Max(ThrottleMs, pauseMs);

    /// <summary>Called when the request is answered. Makes its spans.</summary>
    internal void EndTrace()
    {
        if (Trace is null)
        {
            return;
        }

        var clock = new SpanClock(Clock);
        for (var trace = Trace; trace is not null; trace = trace.Next)
        {
            // The newest trace comes first, so this ends up as the first batch's span.
            Span = trace.Write(clock);
        }

        Trace = null;
        Client.Traces.Release(this);
    }

    /// <summary>Awaits a task and counts the time as a wait, not as the handler's work.</summary>
    public ValueTask<T> WaitAsync<T>(RequestStage stage, ValueTask<T> awaited)
    {
        return awaited.IsCompleted ? awaited : TimedAsync(Clock.GetTimestamp());

        async ValueTask<T> TimedAsync(long began)
        {
            try
            {
                return await awaited.ConfigureAwait(false);
            }
            finally
            {
                // Also when the client has gone: the wait was no work of the broker.
                Times.Add(stage, Clock.GetElapsedTime(began));
            }
        }
    }

    void IErrorSink.Add(ErrorCode code)
    {
        Metrics?.Count(code);
        FirstError = FirstError == ErrorCode.None ? code : FirstError;
    }
}
