using System.Diagnostics.Metrics;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Meters;

/// <summary>
/// The values of all instruments, taken in one walk that is reused while it is young. Nothing is walked unless an instrument is read. Any thread may read; a second one
/// waits for the walk of the first.
/// </summary>
/// <remarks>
/// Instruments are asked synchronously and shards of groups answer later, so the asking thread waits, for two seconds at most; the walk itself runs on the pool. Where it
/// does not end in time or fails, the instruments show nothing for a moment, and no second walk begins while the first goes on.
/// </remarks>
/// <param name="walk">Shows every metric to a sink.</param>
public sealed class MeterReading(Func<IMetricSink, CancellationToken, Task> walk, TimeProvider time, MeterEvents events) : IDisposable
{
    /// <summary>How long the samples of one walk are reused. A listener reads all instruments in one pass, so reads closer together than this share a walk. Becomes twice the duration of a walk if that is longer.</summary>
    internal static readonly TimeSpan Young = TimeSpan.FromMilliseconds(500);

    /// <summary>Nobody sees what is older, however often somebody asks.</summary>
    internal static readonly TimeSpan Oldest = TimeSpan.FromSeconds(5);

    internal static readonly TimeSpan WalkBound = TimeSpan.FromSeconds(2);

    private static readonly SampleCollector Nothing = new();

    private readonly object _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private SampleCollector _samples = Nothing;
    private long? _takenAt;
    private long _askedAt;
    private TimeSpan _young = Young;
    private Task _walking = Task.CompletedTask;
    private bool _failing;
    private long _failed;

    /// <summary>How often there was nothing to show because the walk failed or took too long.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    /// <param name="sample">A name as it is on the page.</param>
    public IReadOnlyList<Measurement<double>> Of(string sample)
    {
        if (!Monitor.TryEnter(_gate, WalkBound))
        {
            return [];
        }

        try
        {
            var now = time.GetTimestamp();
            if (_takenAt is not { } taken || IsOld(time.GetElapsedTime(taken, now), time.GetElapsedTime(_askedAt, now)))
            {
                _samples = Take();
                _takenAt = time.GetTimestamp();
                _young = TimeSpan.FromTicks(Math.Clamp(2 * time.GetElapsedTime(now, _takenAt.Value).Ticks, Young.Ticks, Oldest.Ticks));
                now = _takenAt.Value;
            }

            _askedAt = now;
            return _samples.Of(sample);
        }
        finally
        {
            Monitor.Exit(_gate);
        }
    }

    public void Dispose() => _ending.Cancel();

    // With very many series a round takes long, and the three instruments of a histogram are to be of one walk.
    private bool IsOld(TimeSpan age, TimeSpan sinceAsked) => age >= Oldest || (age >= _young && sinceAsked >= _young);

    /// <summary>Never throws: an exception here would end the listener's round, of other meters too.</summary>
    private SampleCollector Take()
    {
        if (_ending.IsCancellationRequested)
        {
            return Nothing;
        }

        if (!_walking.IsCompleted)
        {
            return Fail(new TimeoutException("The walk before goes on."));
        }

        var samples = new SampleCollector();
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token);
        var token = bound.Token;
        _walking = Task.Run(() => walk(samples, token), CancellationToken.None);
        try
        {
            if (!_walking.Wait(WalkBound))
            {
                // The walk may go on for a moment, but nobody reads the samples that it still adds.
                bound.Cancel();
                return Fail(new TimeoutException($"The walk took more than {WalkBound.TotalSeconds} s."));
            }
        }
        catch (AggregateException e)
        {
            return _ending.IsCancellationRequested ? Nothing : Fail(e.InnerException ?? e);
        }

        _failing = false;
        return samples;
    }

    private SampleCollector Fail(Exception reason)
    {
        Interlocked.Increment(ref _failed);
        if (!_failing)
        {
            events.WalkFailed(reason);
        }

        _failing = true;
        return Nothing;
    }
}
