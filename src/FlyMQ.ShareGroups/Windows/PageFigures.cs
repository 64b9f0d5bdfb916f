namespace FlyMQ.ShareGroups.Windows;

/// <summary>What a page holds. A time or an offset that it has none of is <see cref="Never"/>.</summary>
public struct PageFigures
{
    public const long Never = long.MaxValue;

    public static readonly PageFigures None = new()
    {
        FirstReady = Never,
        FirstUnread = Never,
        FirstDying = Never,
        FirstLockEndMs = Never,
        FirstDueMs = Never,
    };

    public WindowTotals Totals;
    public long FirstReady,
        FirstUnread,
        FirstDying,
        FirstLockEndMs,
        FirstDueMs;

    public void Add(in WindowRecord record)
    {
        Totals.Records++;
        if (record.Has(RecordMarks.Unread))
        {
            FirstUnread = Math.Min(FirstUnread, record.Offset);
        }

        if (record.State == RecordState.Acquired)
        {
            Totals.Acquired++;
            FirstLockEndMs = Math.Min(FirstLockEndMs, record.LockEndMs);
        }
        else if (record.State == RecordState.Dying)
        {
            Totals.Dying++;
            FirstDying = record.AwaitsLetter ? Math.Min(FirstDying, record.Offset) : FirstDying;
        }
        else if (record.State == RecordState.Waiting && record.Has(RecordMarks.Delayed))
        {
            Totals.Delayed++;
            FirstDueMs = Math.Min(FirstDueMs, record.DueMs);
        }
        else if (record.State == RecordState.Waiting)
        {
            Totals.Available++;
            Totals.Blocked += record.Has(RecordMarks.Blocked) ? 1 : 0;
            FirstReady = record.IsReady ? Math.Min(FirstReady, record.Offset) : FirstReady;
        }
    }
}

/// <summary>The records of a page or of a window, by their states.</summary>
public struct WindowTotals
{
    /// <summary>Also finished ones that have not left yet.</summary>
    public int Records;

    /// <summary>Those that are due. Some may wait for an earlier record of their key.</summary>
    public int Available;

    /// <summary>Those of them that do.</summary>
    public int Blocked;
    public int Delayed,
        Acquired,
        Dying;
    public long Bytes;

    /// <param name="sign">−1 takes them off.</param>
    public void Add(in WindowTotals other, int sign = 1)
    {
        Records += sign * other.Records;
        Available += sign * other.Available;
        Blocked += sign * other.Blocked;
        Delayed += sign * other.Delayed;
        Acquired += sign * other.Acquired;
        Dying += sign * other.Dying;
        Bytes += sign * other.Bytes;
    }
}
