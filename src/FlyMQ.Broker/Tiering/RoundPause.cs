using FlyMQ.Tiering;

namespace FlyMQ.Broker.Tiering;

/// <summary>The pause between the rounds of one loop. A backup ends it early, and shortens the next ones.</summary>
/// <param name="isInHurry">Asked on the loop, after each round.</param>
internal sealed class RoundPause(TierParts parts, Func<bool> isInHurry)
{
    private volatile TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Any thread. A call during a round ends the pause after it.</summary>
    public void Wake() => _woken.TrySetResult();

    public async Task WaitAsync()
    {
        var pauseMs = isInHurry() ? parts.Options.BackupRoundMs : parts.Options.RoundMs;
        await _woken
            .Task.WaitAsync(TimeSpan.FromMilliseconds(pauseMs), parts.Time, parts.Stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        parts.Stopping.ThrowIfCancellationRequested();
        if (_woken.Task.IsCompleted)
        {
            _woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
