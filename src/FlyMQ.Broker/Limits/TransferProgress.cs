namespace FlyMQ.Broker.Limits;

/// <summary>
/// Detects clients that stop in the middle of a large request or response. The connection reports the bytes that it has moved, and a timer on another thread checks them. There is no
/// lock: if the timer sees fields of two moments, it is wrong for one period at most.
/// </summary>
internal sealed class TransferProgress(TimeProvider time, TimeSpan patience)
{
    private const int MinWantedBytes = BlockPool.BlockBytes;

    /// <summary>While others wait for memory, a client has to move this part of what it holds in each period. So it is done after this many periods.</summary>
    private const int MaxPeriods = 8;

    private long _moved;
    private long _held;
    private long _counted;
    private long _countedAt;
    private long _heldUpSince;
    private volatile bool _isMoving;

    /// <summary>How long a client may pause while nobody waits for memory. A network that is down for a moment must not cost a producer with acks=0 its records.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.MaxValue;

    /// <summary>The connection is in the middle of a large request or response.</summary>
    public bool IsMoving => _isMoving;

    /// <summary>The client has to send or read from now on.</summary>
    public void Begin()
    {
        Volatile.Write(ref _heldUpSince, 0);
        GoOn();
    }

    /// <summary>The client has to send again, after a pause of its own making. The time for which it has held up all others still counts.</summary>
    public void GoOn()
    {
        Volatile.Write(ref _counted, Volatile.Read(ref _moved));
        Volatile.Write(ref _countedAt, time.GetTimestamp());
        _isMoving = true;
    }

    /// <param name="bytes">The number of bytes that have moved since the last call.</param>
    /// <param name="held">The memory that the request or response takes now.</param>
    public void Moved(int bytes, long held)
    {
        Volatile.Write(ref _held, held);
        Volatile.Write(ref _moved, _moved + bytes);
    }

    /// <summary>Everything has moved, or the client waits for the broker.</summary>
    public void End() => _isMoving = false;

    /// <summary>True when the client has moved too little in the last period.</summary>
    /// <param name="othersWait">True when others wait for the memory of large requests and responses. If not, a single byte in each <see cref="LongestPause"/> is enough.</param>
    /// <param name="holdsUpAll">True when others cannot go on before this one is done. Then it has one period for all that is left, pauses included.</param>
    public bool HasStalled(bool othersWait, bool holdsUpAll = false)
    {
        if (!holdsUpAll)
        {
            Volatile.Write(ref _heldUpSince, 0);
        }
        else if (Volatile.Read(ref _heldUpSince) is not 0 and var since)
        {
            if (time.GetElapsedTime(since) > patience)
            {
                return true;
            }
        }
        else
        {
            Volatile.Write(ref _heldUpSince, time.GetTimestamp());
        }

        if (!_isMoving)
        {
            return false;
        }

        var moved = Volatile.Read(ref _moved);
        if (moved - Volatile.Read(ref _counted) >= (othersWait ? Math.Max(MinWantedBytes, Volatile.Read(ref _held) / MaxPeriods) : 1))
        {
            Volatile.Write(ref _counted, moved);
            Volatile.Write(ref _countedAt, time.GetTimestamp());
            return false;
        }

        return time.GetElapsedTime(Volatile.Read(ref _countedAt)) > (othersWait ? patience : LongestPause);
    }
}
