namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Cancels a connection's call when its <see cref="SilenceLimit"/> is exceeded. One timer and one token serve call
/// after call. The silence is counted in samples, so a pause of this process is not blamed on the peer.
/// </summary>
/// <param name="sample">Called on the timer's thread.</param>
internal sealed class SilenceTimer(TimeProvider time, Func<(long Bytes, bool IsConnected)> sample)
{
    private readonly Lock _lock = new();
    private readonly SilenceLimit _limit = new();
    private ITimer? _timer;
    private CancellationTokenSource _source = new();
    private TimeSpan _interval;
    private bool _isRunning;
    private bool _isExceeded;

    /// <returns>Cancelled when the limit is exceeded. The caller may cancel it too, until <see cref="Stop"/>.</returns>
    public CancellationTokenSource Start(TimeSpan silence, int requestBytes)
    {
        lock (_lock)
        {
            if (_isExceeded || _source.IsCancellationRequested)
            {
                _source = new CancellationTokenSource();
            }

            // A timer drops the fractions of a millisecond.
            _interval = TimeSpan.FromMilliseconds(Math.Ceiling(silence.TotalMilliseconds / SilenceLimit.Samples));
            (_isRunning, _isExceeded) = (true, false);
            _limit.Begin(requestBytes);
            _timer ??= time.CreateTimer(
                static timer => ((SilenceTimer)timer!).OnTimer(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
            _timer.Change(_interval, Timeout.InfiniteTimeSpan);
            return _source;
        }
    }

    /// <summary>A stopped timer holds no resource.</summary>
    public void Stop(bool isAnswered)
    {
        lock (_lock)
        {
            _isRunning = false;
            _timer!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            if (isAnswered)
            {
                _limit.NoteAnswer();
            }
        }
    }

    private void OnTimer()
    {
        var (bytes, isConnected) = sample();
        CancellationTokenSource exceeded;
        lock (_lock)
        {
            if (!_isRunning)
            {
                return;
            }

            if (!_limit.IsExceeded(bytes, isConnected))
            {
                _timer!.Change(_interval, Timeout.InfiniteTimeSpan);
                return;
            }

            (_isRunning, _isExceeded, exceeded) = (false, true, _source);
        }

        // The call may continue on this thread.
        exceeded.Cancel();
    }
}
