namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>What a cold page holds, so that most readers need not unpack it.</summary>
public sealed class ColdFigures
{
    /// <summary>Stands for an offset or a time that the page has none of.</summary>
    public const long Never = long.MaxValue;

    public ColdFigures(List<ColdRun> runs)
    {
        foreach (var run in runs)
        {
            End = run.End;
            if (run.IsDead)
            {
                Dead += run.Count;
                FirstDead = Math.Min(FirstDead, run.First);
                continue;
            }

            Waiting += run.Count;
            FirstWaiting = Math.Min(FirstWaiting, run.First);
            FirstDueMs = Math.Min(FirstDueMs, run.TimeMs);
            FirstWakeMs = run.IsBlocked ? FirstWakeMs : Math.Min(FirstWakeMs, run.TimeMs);
            BlockedKey = BlockedKey == 0 && run.IsBlocked ? run.KeyHash : BlockedKey;
            LastDueMs = Math.Max(LastDueMs, run.TimeMs);
            LastBackoffMs = run.IsDelayed ? LastBackoffMs : Math.Max(LastBackoffMs, run.TimeMs);
        }
    }

    public int Dead { get; }

    /// <summary>The jobs that are to be delivered.</summary>
    public int Waiting { get; }

    public long FirstDead { get; } = Never;

    public long FirstWaiting { get; } = Never;

    /// <summary>The offset after the last job.</summary>
    public long End { get; }

    public long FirstDueMs { get; } = Never;

    /// <summary>The first due time of a job that is not blocked.</summary>
    public long FirstWakeMs { get; } = Never;

    /// <summary>The key's hash of the first blocked job; 0 without any.</summary>
    public ulong BlockedKey { get; }

    public long LastDueMs { get; }

    public long LastBackoffMs { get; }
}
