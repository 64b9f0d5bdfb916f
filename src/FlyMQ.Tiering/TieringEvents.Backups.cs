using Microsoft.Extensions.Logging;

namespace FlyMQ.Tiering;

/// <summary>The log lines of backups (ids 9140–9159).</summary>
public sealed partial class TieringEvents
{
    private long? _refusedAt;

    /// <summary>An answer to DeleteRecords has no place for a message. Clients retry at once, so one in ten seconds is logged.</summary>
    public void DeletionRefused(string refusal)
    {
        lock (_gate)
        {
            if (_refusedAt is { } at && time.GetElapsedTime(at) < Quiet)
            {
                return;
            }

            _refusedAt = time.GetTimestamp();
        }

        LogRefusal(refusal);
    }

    [LoggerMessage(
        9141,
        LogLevel.Warning,
        "Some records of {Topic} are only in the bucket. The topic gets remote.storage.enable=true, so that it stays tiered without backup.enable."
    )]
    public partial void StaysTiered(string topic);

    [LoggerMessage(9140, LogLevel.Warning, "A deletion of tiered records is refused. {Refusal}")]
    private partial void LogRefusal(string refusal);
}
