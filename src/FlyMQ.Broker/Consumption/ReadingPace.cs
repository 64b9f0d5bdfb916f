namespace FlyMQ.Broker.Consumption;

/// <summary>
/// How fast a group reads one partition, and how fast records arrive there. Both are measured between scrapes, over the last two and a half to five minutes. Records that were deleted unread
/// are no progress.
/// </summary>
public struct ReadingPace
{
    /// <summary>Consumers commit every five seconds by default. A shorter time may hold no commit. A lag younger than this only means that the next commit is due.</summary>
    public const double TwoCommitsSeconds = 10;

    /// <summary>The same for consumers that commit seldom: Kafka Streams does every 30 seconds, and Connect every 60.</summary>
    private const double RareCommitSeconds = 90;

    private const double HalfWindowSeconds = 150;

    private Mark _older, _newer, _last, _sameMembers;
    private long _offset, _next;
    private double _movedSeconds;

    /// <summary>The longest times between two moves of the offset, in this half of the window and in the one before.</summary>
    private byte _gapSeconds, _olderGapSeconds;

    private int _members;
    private bool _hasLooked, _hasReachedEnd;

    /// <summary>The records that the lag grows by in a second; negative while it falls. Null until the looks are far enough apart.</summary>
    public readonly double? Trend => _last.Seconds - _older.Seconds is >= TwoCommitsSeconds and var seconds
        ? (_last.End - _older.End - (HasStopped ? 0 : _last.Read - _older.Read)) / seconds
        : null;

    /// <summary>The offset has stood for clearly longer than it does between this group's commits. What the group read before then predicts nothing.</summary>
    private readonly bool HasStopped => StandingSeconds >= 1.5 * Math.Max(TwoCommitsSeconds, Math.Max(_gapSeconds, _olderGapSeconds));

    /// <summary>The age of a lag up to which the group counts as keeping up. It is longer if the last commit reached the end that the look before had seen.</summary>
    public readonly double KeepsUpSeconds => _hasReachedEnd ? RareCommitSeconds : TwoCommitsSeconds;

    /// <summary>How long the offset had been the same at the last look.</summary>
    public readonly double StandingSeconds => _last.Seconds - _movedSeconds;

    /// <summary>The two parts of <see cref="Trend"/>, but only since the group has had its present number of members. Null until the looks are far enough apart.</summary>
    public readonly ReadingRates? Rates
    {
        get
        {
            var first = _sameMembers.Seconds > _older.Seconds ? _sameMembers : _older;
            return _last.Seconds - first.Seconds is >= TwoCommitsSeconds and var seconds ? new ReadingRates(seconds, (_last.End - first.End) / seconds, (_last.Read - first.Read) / seconds) : null;
        }
    }

    /// <param name="seconds">A clock that never goes back.</param>
    /// <param name="offset">The group's offset, which may lie below the log's start.</param>
    /// <param name="next">The first record that the group can still read.</param>
    /// <param name="end">The high watermark.</param>
    /// <param name="members">The number of the group's members.</param>
    public void Look(double seconds, long offset, long next, long end, int members)
    {
        // If the offset has moved backwards, measure afresh.
        var goesOn = _hasLooked && offset >= _offset;
        _hasReachedEnd = goesOn && (offset == _offset ? _hasReachedEnd : offset >= _last.End);
        _last = new Mark(seconds, goesOn ? _last.Read + Math.Max(0, offset - _next) : 0, end);
        _gapSeconds = goesOn && offset > _offset ? Math.Max(_gapSeconds, byte.CreateSaturating(seconds - _movedSeconds)) : _gapSeconds;
        _movedSeconds = _hasLooked && offset == _offset ? _movedSeconds : seconds;
        _sameMembers = goesOn && members == _members ? _sameMembers : _last;
        (_offset, _next, _members, _hasLooked) = (offset, next, members, true);
        if (!goesOn)
        {
            _older = _newer = _last;
        }
        else if (seconds - _newer.Seconds >= HalfWindowSeconds)
        {
            (_older, _newer) = (_newer, _last);
            (_olderGapSeconds, _gapSeconds) = (_gapSeconds, 0);
        }
    }

    /// <param name="Read">The records that the group has read since the first look.</param>
    private readonly record struct Mark(double Seconds, long Read, long End);
}
