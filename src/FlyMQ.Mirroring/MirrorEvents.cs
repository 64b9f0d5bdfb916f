using Microsoft.Extensions.Logging;

namespace FlyMQ.Mirroring;

/// <summary>The log lines of copying records (ids 5100–5119).</summary>
public sealed partial class MirrorEvents(ILogger logger)
{
    [LoggerMessage(5100, LogLevel.Warning, "The mirror {Mirror} cannot read its source; it is tried again. {Reason}")]
    public partial void CannotRead(string mirror, string reason);

    [LoggerMessage(5101, LogLevel.Information, "The mirror {Mirror} reads its source again.")]
    public partial void ReadsAgain(string mirror);

    [LoggerMessage(5102, LogLevel.Warning, "The copying of {Topic}-{Partition} has stopped. {Reason}")]
    public partial void Stopped(string topic, int partition, string reason);

    [LoggerMessage(5103, LogLevel.Warning, "The copy of {Topic}-{Partition} may differ from its source. {Reason}")]
    public partial void MayDiffer(string topic, int partition, string reason);

    [LoggerMessage(5104, LogLevel.Debug, "{Topic}-{Partition} is promoted, and takes producers.")]
    public partial void Promoted(string topic, int partition);

    [LoggerMessage(5105, LogLevel.Error, "The mirror {Mirror} has met an unexpected error; it is tried again.")]
    public partial void Unexpected(string mirror, Exception error);
}
