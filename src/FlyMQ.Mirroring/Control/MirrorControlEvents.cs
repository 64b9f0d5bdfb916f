using Microsoft.Extensions.Logging;

namespace FlyMQ.Mirroring.Control;

internal sealed partial class MirrorControlEvents(ILogger logger)
{
    [LoggerMessage(7680, LogLevel.Warning, "The mirror {Mirror} has {Count} problem(s). The first new one: {Problem}")]
    public partial void Problems(string mirror, int count, string problem);

    [LoggerMessage(7681, LogLevel.Information, "The topics and groups of the mirror {Mirror} follow again.")]
    public partial void NoProblems(string mirror);

    [LoggerMessage(7682, LogLevel.Error, "A round of the mirror {Mirror} has failed. It is repeated.")]
    public partial void RoundFailed(string mirror, Exception exception);
}
