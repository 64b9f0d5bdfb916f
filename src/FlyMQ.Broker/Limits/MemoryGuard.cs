using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Keeps the process within its memory when clients reach many limits at once. Each limit fits the memory, but their sum does not. So the guard measures what the process really uses
/// (docs/decisions/0036). Safe to call from any thread.
/// </summary>
/// <remarks>
/// The guard does two things. Work that takes much memory at once starts only if it fits (<see cref="TryClaim"/>). And while memory is low, the limits on the memory that
/// requests and tails take for a moment are lower (<see cref="LimitNow"/>). The guard does not limit lasting state, such as offsets. The fixed limits on that state fit the memory together.
/// </remarks>
/// <param name="limit">The memory that the process may have.</param>
/// <param name="process">Null when nothing is measured, and memory is never low.</param>
public sealed class MemoryGuard(long limit, IProcessMemory? process, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>A claim waits so long at most. Its request holds memory too, which others may be waiting for.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>This time is enough to give memory back. A request that has spent its patience in a line still gets it.</summary>
    private static readonly TimeSpan ShortPatience = TimeSpan.FromMilliseconds(500);

    /// <summary>A quick request leaves room for an older claim for so long. That claim gets many tries meanwhile.</summary>
    private static readonly TimeSpan Courtesy = TimeSpan.FromMilliseconds(100);

    /// <summary>Memory counts as low for so long after it last was. Otherwise the limits would change many times a second.</summary>
    internal static readonly TimeSpan Calm = TimeSpan.FromSeconds(1);

    internal static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The guard also looks without a request, because recovery and the loads of groups take memory by themselves.</summary>
    internal static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>While memory stays low and does not grow, it is given back this often. Clients may have deleted what took it.</summary>
    internal static readonly TimeSpan SlowInterval = TimeSpan.FromSeconds(10);

    /// <summary>A refusal is reported for so long, and the warning is repeated this often.</summary>
    internal static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    /// <summary>After giving memory back, the guard rests for so many times as long, and for <see cref="MinRest"/> at least.</summary>
    private const int RestFactor = 4;

    private static readonly TimeSpan MinRest = TimeSpan.FromMilliseconds(200);

    // The heap may take 14/16. The system needs the last part for sockets and files.
    private readonly long _lowBytes = limit / 16 * 10, _ceilingBytes = limit / 16 * 13;
    private ITimer? _timer;
    private long _claimed;
    private long _nextLookAt = long.MinValue;
    private long _lacksUntil = long.MinValue;
    private int _waiting;

    // The oldest claim that waits only for other claims to end. Newer ones leave its bytes free, or a stream of them would keep it out.
    private Waiter? _next;

    private long _excessBytes;
    private volatile bool _isLow;
    private volatile bool _isDisposed;

    // Only the one running watch touches these.
    private long _restsUntil = long.MinValue, _slowUntil = long.MinValue, _quietUntil = long.MinValue, _quietOfBrakeUntil = long.MinValue;
    private long _leftBytes;

    /// <summary>A guard that lets everything pass.</summary>
    public static MemoryGuard None { get; } = new(long.MaxValue, process: null, TimeProvider.System, NullLogger.Instance);

    /// <summary>The memory that the process may have.</summary>
    public long Limit => limit;

    public bool IsLow => _isLow;

    /// <summary>True while even a collection leaves no room for any claim. The heap is close to its end then.</summary>
    public bool IsExhausted => ExcessBytes > 0;

    /// <summary>True if work was refused in the last minute because it found no memory in time, or if the memory was exhausted.</summary>
    public bool HasRefused => time.GetTimestamp() < Volatile.Read(ref _lacksUntil);

    internal GuardEvents Events { get; } = new(logger);

    internal TimeProvider Time => time;

    /// <summary>How far the memory that stays after a collection is above the ceiling for claims.</summary>
    internal long ExcessBytes => Volatile.Read(ref _excessBytes);

    /// <summary>The part of a limit that holds now: all of it, or a quarter while memory is low. No lock.</summary>
    public long LimitNow(long configured) => _isLow ? configured / 4 : configured;

    /// <summary>Begins to look at the memory between requests too.</summary>
    public void Start() => _timer = time.CreateTimer(static guard => ((MemoryGuard)guard!).Look(), this, IdleInterval, IdleInterval);

    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
    }

    /// <summary>Called for each request. Measures the memory unless that was done a moment ago.</summary>
    internal void Look()
    {
        if (process is null || _isLow)
        {
            return;
        }

        var (now, next) = (time.GetTimestamp(), Volatile.Read(ref _nextLookAt));
        try
        {
            if (now >= next && Interlocked.CompareExchange(ref _nextLookAt, After(LookInterval), next) == next && (IsExhausted || process.UsedBytes + Volatile.Read(ref _claimed) > _lowBytes))
            {
                BeginWatch();
            }
        }
        catch (Exception error) when (error is IOException or OutOfMemoryException)
        {
            // On the timer's thread this would end the process.
            Events.Failed(error);
        }
    }

    /// <summary>Claims memory for work that is about to take it. Dispose the claim when the work is done, because measuring finds what it has left. Do not wait for a client with a claim.</summary>
    /// <returns>Null if the bytes do not fit now.</returns>
    public Claim? TryClaim(long bytes) => process is null || bytes == 0 ? Claim.Nothing : TryClaimFor(waiter: null, bytes);

    /// <summary>Waits until <see cref="TryClaim"/> succeeds. Memory is low meanwhile.</summary>
    /// <exception cref="NoMemoryException">The bytes did not fit in time.</exception>
    public ValueTask<Claim> ClaimAsync(long bytes, CancellationToken cancellation) => ClaimAsync(bytes, TimeSpan.Zero, cancellation);

    /// <summary>The same with half a second of patience, for work that holds others up while it waits.</summary>
    /// <exception cref="NoMemoryException">The bytes did not fit in time.</exception>
    public ValueTask<Claim> ClaimSoonAsync(long bytes, CancellationToken cancellation) => ClaimAsync(bytes, Patience - ShortPatience, cancellation);

    /// <inheritdoc cref="ClaimAsync(long, CancellationToken)"/>
    /// <param name="waited">The time that the request has waited in a line. It counts against the patience, so that the waits of a line do not add up.</param>
    /// <param name="isQuick">The work takes a moment, and little of its kind runs at once. So it does not wait in the line of older claims, which may take seconds each.</param>
    internal async ValueTask<Claim> ClaimAsync(long bytes, TimeSpan waited, CancellationToken cancellation, bool isQuick = false)
    {
        // Waiting cannot help a claim above the ceiling. It would only slow everybody down.
        if ((TryClaim(bytes) ?? (bytes > _ceilingBytes ? null : await WaitAsync(bytes, Longer(Patience - waited, ShortPatience), isQuick, cancellation).ConfigureAwait(false))) is { } claim)
        {
            return claim;
        }

        Volatile.Write(ref _lacksUntil, After(WarningInterval));
        throw new NoMemoryException(
            $"No memory for a request that may take {bytes >> 20} MiB: the broker uses {process!.UsedBytes >> 20} of {limit >> 20} MiB, and other requests may take {Volatile.Read(ref _claimed) >> 20} more.");
    }

    /// <summary>
    /// Claims memory for work that must not be refused, such as Metadata or a scrape. If the bytes do not fit, the work waits a moment and then goes on without them. That wait slows such work down,
    /// and gives the collector time.
    /// </summary>
    /// <param name="bytes">The memory that the work may take.</param>
    /// <param name="waited">The time that the request has waited in a line. It counts against the moment, or the whole line would get two answers a second.</param>
    /// <param name="cancellation">Nobody needs the work any more.</param>
    public async ValueTask<IDisposable> ClaimOrGoOnAsync(long bytes, TimeSpan waited, CancellationToken cancellation) =>
        TryClaim(bytes) ?? await WaitAsync(bytes, Longer(ShortPatience - waited, LookInterval), isQuick: false, cancellation).ConfigureAwait(false) ?? Claim.Nothing;

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private Claim? TryClaimFor(Waiter? waiter, long bytes)
    {
        var claim = new Claim(this, bytes);
        // The claims are read before the measurement. Work that ends in between counts twice, and never not at all.
        var claimed = Interlocked.Add(ref _claimed, bytes);
        var fits = false;
        try
        {
            var used = process!.UsedBytes;
            fits = FitsBesideOldest(waiter, bytes, claimed, free: _ceilingBytes - used);
            if (fits && used + claimed > _lowBytes)
            {
                // Requests and tails need no claim. They must not grow into memory that is promised to this work.
                BeginWatch();
            }

            return fits ? claim : null;
        }
        finally
        {
            if (!fits)
            {
                claim.Dispose();
            }
        }
    }

    /// <summary>Whether a claim leaves room for the oldest one that waits. If it does not fit and is the oldest itself, newer claims leave room for it from now on.</summary>
    /// <param name="claimed">The bytes of all claims, this one included.</param>
    private bool FitsBesideOldest(Waiter? waiter, long bytes, long claimed, long free)
    {
        var next = Volatile.Read(ref _next);
        var isFirst = next is null || waiter?.Since <= next.Since;
        // Small claims pass, because logins and other quick work must not wait for a large request.
        var passes = isFirst || bytes <= limit / 64 || (waiter is { IsQuick: true } && time.GetElapsedTime(waiter.Since) >= Courtesy);
        var fits = claimed + (passes ? 0 : next!.Bytes) <= free;
        if (waiter is not null && !fits && isFirst && (bytes <= free || next == waiter))
        {
            Interlocked.CompareExchange(ref _next, bytes <= free ? waiter : null, next);
        }

        return fits;
    }

    // Nothing tells when the system has got memory back, so the claim asks again and again.
    private async ValueTask<Claim?> WaitAsync(long bytes, TimeSpan patience, bool isQuick, CancellationToken cancellation)
    {
        var waiter = new Waiter(bytes, time.GetTimestamp(), isQuick);
        Interlocked.Increment(ref _waiting);
        try
        {
            Claim? claim = null;
            for (var end = After(patience); claim is null && time.GetTimestamp() < end;)
            {
                BeginWatch();
                await Task.Delay(LookInterval, time, cancellation).ConfigureAwait(false);
                claim = TryClaimFor(waiter, bytes);
            }

            return claim;
        }
        finally
        {
            Interlocked.CompareExchange(ref _next, null, waiter);
            Interlocked.Decrement(ref _waiting);
        }
    }

    private void BeginWatch()
    {
        if (!Interlocked.Exchange(ref _isLow, true))
        {
            _ = Task.Run(WatchAsync);
        }
    }

    /// <summary>Runs while memory is low, and gives back what nobody needs.</summary>
    private async Task WatchAsync()
    {
        try
        {
            for (var calmAt = After(Calm); time.GetTimestamp() < calmAt && !_isDisposed;)
            {
                var (used, isAwaited) = (process!.UsedBytes, Volatile.Read(ref _waiting) > 0);
                if (used > _lowBytes || isAwaited)
                {
                    calmAt = After(Calm);
                    Warn(used);
                    GiveBackIfDue(used, isAwaited);
                }
                else if (used + Volatile.Read(ref _claimed) > _lowBytes)
                {
                    calmAt = After(Calm);
                }

                SetExcess(Math.Min(used, _leftBytes));
                await Task.Delay(LookInterval, time).ConfigureAwait(false);
            }
        }
        catch (Exception error)
        {
            Events.Failed(error);
        }
        finally
        {
            _isLow = false;
        }
    }

    // A watch that fails leaves the excess as it is, because it has probably failed for lack of memory. The next watch sets it again.
    private void SetExcess(long neededBytes)
    {
        Volatile.Write(ref _excessBytes, Math.Max(0, neededBytes - _ceilingBytes));
        if (!IsExhausted)
        {
            return;
        }

        Volatile.Write(ref _lacksUntil, After(WarningInterval));
        if (IsWarningDue(ref _quietOfBrakeUntil))
        {
            Events.Exhausted(neededBytes >> 20, limit >> 20);
        }
    }

    private void Warn(long used)
    {
        if (IsWarningDue(ref _quietUntil))
        {
            Events.Low(used >> 20, limit >> 20);
        }
    }

    private bool IsWarningDue(ref long quietUntil)
    {
        var isDue = time.GetTimestamp() >= quietUntil;
        quietUntil = isDue ? After(WarningInterval) : quietUntil;
        return isDue;
    }

    // All clients stand still for it. So the guard does not repeat it at once for memory that has turned out to be needed.
    private void GiveBackIfDue(long used, bool isAwaited)
    {
        var began = time.GetTimestamp();
        // Above the ceiling a pause is the lesser harm, because the system is about to kill the process.
        var isUrgent = used > _ceilingBytes && used - _leftBytes > limit / 64;
        if (!isUrgent && (began < _restsUntil || !(isAwaited || used - _leftBytes > limit / 32 || began >= _slowUntil)))
        {
            return;
        }

        process!.GiveBack();
        _leftBytes = process.UsedBytes;
        _restsUntil = Math.Max(After(MinRest), After(RestFactor * time.GetElapsedTime(began)));
        _slowUntil = After(SlowInterval);
    }

    private long After(TimeSpan span) => time.GetTimestamp() + (long)(span.TotalSeconds * time.TimestampFrequency);

    private sealed class Waiter(long bytes, long since, bool isQuick)
    {
        public long Bytes => bytes;

        public long Since => since;

        public bool IsQuick => isQuick;
    }

    /// <summary>Memory that a piece of work may still take. Disposing it twice is harmless.</summary>
    public sealed class Claim(MemoryGuard? guard, long bytes) : IDisposable
    {
        private MemoryGuard? _guard = guard;

        public static Claim Nothing { get; } = new(guard: null, 0);

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _guard, null) is { } held)
            {
                Interlocked.Add(ref held._claimed, -bytes);
            }
        }
    }
}
