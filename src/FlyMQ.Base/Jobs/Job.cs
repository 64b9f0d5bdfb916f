namespace FlyMQ.Base.Jobs;

/// <summary>
/// Work in the background: one loop, or several that stop together. A loop that throws has failed, unless the stop has
/// cancelled it, and its <see cref="JobBoard"/> is told. A job has no task or timer before its start. Any thread.
/// </summary>
public sealed class Job : IAsyncDisposable
{
    private readonly string _name;
    private readonly TimeProvider _time;
    private readonly Action<string, Exception> _failed;
    private readonly CancellationTokenSource _stopping = new();

    // Guards the loops.
    private readonly Lock _gate = new();
    private readonly List<Task> _loops = [];

    internal Job(string name, TimeProvider time, Action<string, Exception> failed) =>
        (_name, _time, _failed) = (name, time, failed);

    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Starts a loop in the thread pool. After the stop it does nothing.</summary>
    public void Start(Func<CancellationToken, Task> loop) => Add(_name, loop);

    /// <summary>Starts one of several loops. Its failure is named after the job and the part.</summary>
    public void Start(string part, Func<CancellationToken, Task> loop) => Add($"{_name}: {part}", loop);

    /// <summary>Starts a loop with a round at each interval from now on. A round that takes longer delays the next.</summary>
    /// <param name="beginsNow">The first round does not wait for an interval.</param>
    public void Repeat(TimeSpan interval, Func<CancellationToken, Task> round, bool beginsNow = false)
    {
        var timer = new PeriodicTimer(interval, _time);
        Stopping.Register(timer.Dispose);
        Start(async stopping =>
        {
            await (beginsNow ? round(stopping) : Task.CompletedTask).ConfigureAwait(false);
            while (await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false))
            {
                await round(stopping).ConfigureAwait(false);
            }
        });
    }

    /// <exception cref="OperationCanceledException">The job stops.</exception>
    public Task PauseAsync(TimeSpan pause) => Task.Delay(pause, _time, Stopping);

    /// <summary>Completes when the loops that were started before have ended. It never fails.</summary>
    public Task EndedAsync()
    {
        lock (_gate)
        {
            return Task.WhenAll(_loops);
        }
    }

    /// <summary>Cancels the loops, and waits for them. May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await EndedAsync().ConfigureAwait(false);
    }

    private void Add(string name, Func<CancellationToken, Task> loop)
    {
        lock (_gate)
        {
            if (!Stopping.IsCancellationRequested)
            {
                _loops.RemoveAll(static other => other.IsCompleted);
                _loops.Add(RunAsync(name, loop));
            }
        }
    }

    private async Task RunAsync(string name, Func<CancellationToken, Task> loop)
    {
        // The caller may hold a lock, or be a thread that polls sockets.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            await loop(Stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Stopping.IsCancellationRequested)
        {
            // That is how a loop ends.
        }
        catch (Exception error)
        {
            _failed(name, error);
        }
    }
}
