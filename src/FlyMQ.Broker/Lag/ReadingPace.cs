namespace FlyMQ.Broker.Lag;

/// <summary>
/// How fast a group reads one partition, and how fast records arrive there. Both are measured between scrapes, over the last two and a half to five minutes. Records that were deleted unread
/// are no progress.
/// </summary>
internal struct ReadingPace
{
    /// <summary>Consumers commit every five seconds by default. A shorter time may hold no commit, and a lag that is no older is only the wait for the next one.</summary>
    public const double TwoCommitsSeconds = 10;

    private const double HalfWindowSeconds = 150;

    private Mark _older, _newer, _last;
    private long _offset, _next;
    private bool _hasLooked;

    /// <summary>The records that the lag grows by in a second; negative while it falls. Null until the looks are far enough apart.</summary>
    public readonly double? Trend => _last.Seconds - _older.Seconds is >= TwoCommitsSeconds and var seconds ? (_last.End - _older.End - (_last.Read - _older.Read)) / seconds : null;

    /// <param name="seconds">A clock that never goes back.</param>
    /// <param name="offset">The group's offset, which may lie below the log's start.</param>
    /// <param name="next">The first record that the group can still read.</param>
    /// <param name="end">The high watermark.</param>
    public void Look(double seconds, long offset, long next, long end)
    {
        // A group that was set back begins a new way.
        var goesOn = _hasLooked && offset >= _offset;
        _last = new Mark(seconds, goesOn ? _last.Read + Math.Max(0, offset - _next) : 0, end);
        (_offset, _next, _hasLooked) = (offset, next, true);
        if (!goesOn)
        {
            _older = _newer = _last;
        }
        else if (seconds - _newer.Seconds >= HalfWindowSeconds)
        {
            (_older, _newer) = (_newer, _last);
        }
    }

    /// <param name="Read">The records that the group has read since the first look.</param>
    private readonly record struct Mark(double Seconds, long Read, long End);
}
