namespace FlyMQ.Broker.Positions;

/// <summary>
/// Runs a job again and again, one round at a time. Callers can ask for a round sooner, and share it.
/// </summary>
internal sealed class Rounds(TimeProvider time)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _asked = NewSignal();
    private TaskCompletionSource _next = NewSignal();

    /// <summary>
    /// Completes when a round has ended that began after this call, or when there are no more rounds.
    /// </summary>
    public Task NextAsync()
    {
        lock (_gate)
        {
            _asked.TrySetResult();
            return _next.Task;
        }
    }

    /// <param name="interval">The pause between two rounds that nobody asks for.</param>
    public async Task RunAsync(Func<CancellationToken, Task> round, TimeSpan interval, CancellationToken ending)
    {
        try
        {
            while (true)
            {
                await _asked
                    .Task.WaitAsync(interval, time, ending)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ending.ThrowIfCancellationRequested();
                TaskCompletionSource done;
                lock (_gate)
                {
                    (done, _next, _asked) = (_next, NewSignal(), NewSignal());
                }

                try
                {
                    await round(ending).ConfigureAwait(false);
                }
                finally
                {
                    done.SetResult();
                }
            }
        }
        finally
        {
            _next.SetResult();
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
