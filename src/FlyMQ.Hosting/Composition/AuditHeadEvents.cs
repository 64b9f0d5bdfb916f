using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Composition;

internal sealed partial class AuditHeadEvents(ILogger logger)
{
    [LoggerMessage(8150, LogLevel.Warning, "The cluster does not remember line {Seq} of the audit trail, so it cannot miss it. It is tried again with the next signature. {Reason}")]
    public partial void NotKept(long seq, string reason);
}
