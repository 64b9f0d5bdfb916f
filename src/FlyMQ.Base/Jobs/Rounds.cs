namespace FlyMQ.Base.Jobs;

/// <summary>
/// A loop that does one round at a time. Callers can ask for a round sooner, and share it.
/// </summary>
public sealed class Rounds(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Signal _asked = new(time);
    private TaskCompletionSource _next = NewRound();

    /// <summary>
    /// Completes when a round has ended that began after this call, or when there are no more rounds.
    /// </summary>
    public Task NextAsync()
    {
        lock (_gate)
        {
            _asked.Set();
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
                await _asked.WaitAsync(interval, ending).ConfigureAwait(false);
                TaskCompletionSource done;
                lock (_gate)
                {
                    (done, _next) = (_next, NewRound());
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

    private static TaskCompletionSource NewRound() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
