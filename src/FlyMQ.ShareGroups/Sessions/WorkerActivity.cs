using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>When a session last got and answered records. It serves diagnoses only, so threads may race on it.</summary>
public sealed class WorkerActivity
{
    /// <summary>The first delivery since the last answer.</summary>
    private long _owedSinceMs = -1;

    /// <summary>The time of the last delivery or answer; −1 without any.</summary>
    public long LastMs { get; private set; } = -1;

    public void NoteDelivery(long nowMs)
    {
        _owedSinceMs = _owedSinceMs < 0 ? nowMs : _owedSinceMs;
        LastMs = nowMs;
    }

    /// <summary>Renewals are no answer, because a worker that hangs may still send them.</summary>
    public void NoteAnswers(List<Acknowledgement> batches, LedShare? share)
    {
        if (share is not null && batches.Exists(static some => some.Types.Any(t => t != (sbyte)AcknowledgeType.Renew)))
        {
            _owedSinceMs = -1;
            LastMs = share.Now().NowMs;
        }
    }

    /// <summary>The time for which a session that holds records has answered none, at least.</summary>
    public long SilentMs(long nowMs) =>
        (_owedSinceMs is >= 0 and var owed ? owed : LastMs) is >= 0 and var since ? Math.Max(0, nowMs - since) : 0;
}
