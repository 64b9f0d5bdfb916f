namespace FlyMQ.Storage.Settling;

/// <summary>
/// Keeps a busy settler in step with the journal. Both write to the same disk, so a settler at full speed slows every acknowledgement until its round is over. With this pace it earns credit for each
/// byte that the journal writes, and sleeps when the credit is spent. Under light load it pauses after each small piece instead. Used by the settler alone.
/// </summary>
/// <param name="journalBytes">The bytes that the journal has written so far.</param>
/// <param name="pressure">How full the tails are: 0 when the settler wakes, 1 when it is behind.</param>
/// <param name="mayWait">False when somebody waits for the settler, its turn has lasted too long, or the store is no longer busy.</param>
/// <param name="sleep">Sleeps for about a millisecond.</param>
internal sealed class SettlePace(Func<long> journalBytes, Func<double> pressure, Func<bool> mayWait, Action sleep)
{
    /// <summary>After so many sleeps the settler goes on without credit. Producers may have stopped, or the journal may be waiting for room that only a checkpoint makes.</summary>
    public const int MaxSleeps = 25;

    /// <summary>The credit with which the settler goes on. Thousands of small pieces must not sleep one by one.</summary>
    public const long MinCredit = 1 << 20;

    /// <summary>The limit on saved credit, and so on a burst of writes.</summary>
    public const long MaxCredit = 4 << 20;

    /// <summary>Under light load the settler pauses after this much. A round of the journal then waits for one small piece, and not for all that half a second has gathered.</summary>
    public const int LightPieceBytes = 64 << 10;

    // Bytes of credit for a byte of the journal. It is more than 1, so that the settler catches up.
    private const double CalmRatio = 1.25, PressedRatio = 3.25;

    private long _seenBytes;
    private long _credit;
    private long _sleeps;
    private long _bytesSincePause;

    /// <summary>True while the settler has so little to write that it can spread it out.</summary>
    public Func<bool> IsLoadLight { get; init; } = static () => false;

    /// <summary>How often the settler has slept for lack of credit. Any thread.</summary>
    public long Sleeps => Volatile.Read(ref _sleeps);

    /// <summary>Called after each small write to a segment. Returns when the next one may begin.</summary>
    public void Spend(long bytes)
    {
        if (IsLoadLight())
        {
            PauseAfter(bytes);
            return;
        }

        _credit -= bytes;
        if (_credit >= 0)
        {
            return;
        }

        for (var sleeps = 0; sleeps < MaxSleeps && Earn() < MinCredit && pressure() < 1 && mayWait(); sleeps++)
        {
            Volatile.Write(ref _sleeps, _sleeps + 1);
            sleep();
        }

        _credit = Math.Max(_credit, MinCredit);
    }

    private void PauseAfter(long bytes)
    {
        _bytesSincePause += bytes;
        if (_bytesSincePause >= LightPieceBytes)
        {
            _bytesSincePause = 0;
            sleep();
        }
    }

    private long Earn()
    {
        var written = journalBytes();
        _credit = Math.Min(MaxCredit, _credit + (long)((written - _seenBytes) * double.Lerp(CalmRatio, PressedRatio, pressure())));
        _seenBytes = written;
        return _credit;
    }
}
