using System.Diagnostics;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// The notes about a traced request. They become spans when it is answered. So a request under way has no span that must be ended, carried along
/// or taken out of the thread's context, and a fetch that brings nothing costs none. The handler uses it first, then the
/// connection. A request whose connection ends before the answer has no spans.
/// </summary>
internal abstract class RequestTrace
{
    /// <summary>The next trace of the same request: a produce has one for each batch.</summary>
    public RequestTrace? Next { get; set; }

    /// <summary>Makes the spans; the request ends at the clock's now.</summary>
    /// <returns>The span of the request; default when there is none.</returns>
    public abstract ActivityContext Write(in SpanClock clock);
}
