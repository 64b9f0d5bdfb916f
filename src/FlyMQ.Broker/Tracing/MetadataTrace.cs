using System.Diagnostics;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Tracing;

/// <summary>A request that writes metadata. Its span is the only one that begins before the answer, so that the spans of the metadata log have it as their parent.</summary>
internal sealed class MetadataTrace(RequestContext request, Activity span) : RequestTrace
{
    public override ActivityContext Write(in SpanClock clock)
    {
        span.SetError(request.FirstError);
        span.SetEndTime(clock.Now.UtcDateTime);
        span.Stop();
        return span.Context;
    }
}
