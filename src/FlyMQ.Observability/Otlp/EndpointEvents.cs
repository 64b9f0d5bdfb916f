using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Otlp;

/// <summary>Log lines about the servers that the broker calls over HTTP (ids 7460–7469).</summary>
public sealed partial class EndpointEvents(ILogger logger)
{
    [LoggerMessage(
        7460,
        LogLevel.Information,
        "The certificates of {KeyPrefix}* have changed, and the new ones are in use."
    )]
    public partial void CertificatesLoaded(string keyPrefix);

    [LoggerMessage(7461, LogLevel.Warning, "The old certificates stay in use. {Reason}")]
    public partial void CertificatesRefused(string reason);

    [LoggerMessage(
        7462,
        LogLevel.Warning,
        "{Endpoint} is reached without TLS, so {Consequence}. For TLS, begin {KeyPrefix}endpoint with https://."
    )]
    public partial void ClearText(Uri endpoint, string consequence, string keyPrefix);

    [LoggerMessage(
        7463,
        LogLevel.Warning,
        "{Endpoint} has taken a request, and rejected {Rejected} of its {Items}. It says: {Message}"
    )]
    public partial void PartlyTaken(Uri endpoint, long rejected, string items, string message);
}
