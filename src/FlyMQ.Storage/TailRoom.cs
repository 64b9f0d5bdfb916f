using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage;

/// <summary>The memory that tails may take (<c>storage.tail_memory_bytes</c>), and the producers that wait until the settler has given some of it back. Safe to call from any thread.</summary>
internal sealed class TailRoom
{
    private const long MinWriteBackBytes = 4 << 20;

    /// <summary>Each write costs the same system calls, so the settler lets a log gather about this much if there is memory for it.</summary>
    private const long GatheredBytesOfLog = 128 << 10;

    /// <summary>The pause for a MiB when the tails are all but full. A connection then sends about 3 MB/s, which any settler keeps up with.</summary>
    private const double PauseMsOfMebibyte = 320;

    /// <summary>No pause is longer, however large the request is. One below a millisecond is left out, because no timer is so exact.</summary>
    private const double MaxPauseMs = 40;

    private readonly ChunkPool _chunks;
    private readonly long _limitBytes;
    private readonly Lock _lock = new();
    // Its result is true if the waits ended because there was room.
    private TaskCompletionSource<bool>? _room;
    private bool _isOver;
    private long _gatheredBytes;

    public TailRoom(ChunkPool chunks, long limitBytes)
    {
        (_chunks, _limitBytes) = (chunks, limitBytes);
        chunks.Returned = OnChunkReturned;
    }

    /// <inheritdoc cref="LogStoreOptions.LimitNow"/>
    public Func<long, long>? LimitNow { get; init; }

    /// <summary>The limit is not lowered below this, because the journal always holds a few chunks.</summary>
    public long MinLimitBytes { get; init; }

    /// <summary>True while producers have to wait.</summary>
    public bool IsTaken => _chunks.BytesOut > LimitBytes;

    /// <summary>0 until the tails are filling, and 1 when the settler is behind.</summary>
    public double Pressure => Math.Clamp(SurplusBytes * 4.0 / LimitBytes, 0, 1);

    /// <summary>True when the settler should not wait for its next turn.</summary>
    public bool IsFilling => SurplusBytes > 0;

    /// <summary>
    /// The most bytes that the settler may have on their way to the disk. Producers wait behind them, so it is little at first, and more the nearer the tails are to their limit, where producers would wait for
    /// the settler itself.
    /// </summary>
    public long WriteBackBytes => MinWriteBackBytes + Math.Max(0, SurplusBytes / 16);

    /// <summary>The limit as it is now. It is lower while the process is low on memory.</summary>
    public long LimitBytes => LimitNow is null ? _limitBytes : Math.Min(_limitBytes, Math.Max(MinLimitBytes, LimitNow(_limitBytes)));

    /// <summary>The settler lets at least this much gather before it counts the tails as filling.</summary>
    public long MinGatheredBytes => LimitBytes / 4;

    // The bytes beyond those that the settler lets gather.
    private long SurplusBytes
    {
        get
        {
            var least = MinGatheredBytes;
            return _chunks.BytesOut - Math.Clamp(Volatile.Read(ref _gatheredBytes), least, 2 * least);
        }
    }

    /// <summary>Settler. Lets a quarter of the memory gather before the next turn, and up to a half if it is spread over many logs.</summary>
    /// <param name="logs">The number of logs that have something to settle in this turn.</param>
    public void NoteUnsettled(int logs) => Volatile.Write(ref _gatheredBytes, logs * GatheredBytesOfLog);

    /// <inheritdoc cref="ILogStore.PauseBefore"/>
    public TimeSpan PauseBefore(long bytes)
    {
        var ofLastQuarter = Math.Min(1, (4.0 * _chunks.BytesOut / LimitBytes) - 3);
        var ms = ofLastQuarter <= 0 ? 0 : ofLastQuarter * ofLastQuarter * PauseMsOfMebibyte * bytes / (1 << 20);
        return ms < 1 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(ms, MaxPauseMs));
    }

    /// <summary>Completes when there is room, or when nobody will make any (<see cref="EndWaits"/>).</summary>
    /// <param name="wakeSettler">Called once the wait has begun.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async ValueTask WaitAsync(Action wakeSettler, CancellationToken cancellation)
    {
        // One returned chunk wakes all producers. They may pass the limit by a quarter, which those that come later may not. So nobody waits for ever.
        while (await NextWakeAsync(wakeSettler).WaitAsync(cancellation).ConfigureAwait(false) && _chunks.BytesOut > 1.25 * LimitBytes)
        {
        }
    }

    /// <summary>The store has failed or closes: it ends the waits that it finds, and there are no later ones.</summary>
    public void EndWaits()
    {
        lock (_lock)
        {
            _isOver = true;
            _room?.TrySetResult(false);
        }
    }

    /// <summary>Ends the waits that there are now, whether there is room or not.</summary>
    public void WakeAll() => Wake(hasRoom: false);

    private Task<bool> NextWakeAsync(Action wakeSettler)
    {
        Task<bool> room;
        lock (_lock)
        {
            if (_isOver)
            {
                return Task.FromResult(false);
            }

            _room ??= new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            room = _room.Task;
        }

        wakeSettler();
        // A chunk may have come back between the two looks.
        OnChunkReturned();
        return room;
    }

    private void OnChunkReturned()
    {
        if (!IsTaken)
        {
            Wake(hasRoom: true);
        }
    }

    private void Wake(bool hasRoom)
    {
        TaskCompletionSource<bool>? room;
        lock (_lock)
        {
            room = _room;
            _room = null;
        }

        room?.TrySetResult(hasRoom);
    }
}
