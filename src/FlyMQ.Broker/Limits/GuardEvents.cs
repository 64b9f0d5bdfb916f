using System.Net;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Limits;

/// <summary>The log lines of the <see cref="MemoryGuard"/> (ids 2400–2499).</summary>
internal sealed partial class GuardEvents(ILogger logger)
{
    [LoggerMessage(2400, LogLevel.Warning, "Memory is low: {UsedMb} of {LimitMb} MiB are in use. Until there is more, large requests may have to wait, and producers may be slowed down.")]
    public partial void Low(long usedMb, long limitMb);

    [LoggerMessage(2401, LogLevel.Error, "The memory could not be measured or given back; the broker tries again.")]
    public partial void Failed(Exception error);

    [LoggerMessage(2403, LogLevel.Warning, "Memory is exhausted: {UsedMb} of {LimitMb} MiB are in use after a collection. Until there is more, small requests are slowed down, and large ones wait.")]
    public partial void Exhausted(long usedMb, long limitMb);

    [LoggerMessage(2402, LogLevel.Warning, "Refusing a search by time from {Remote}: {Reason}")]
    public partial void SearchRefused(IPEndPoint remote, string reason);
}
