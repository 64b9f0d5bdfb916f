using System.Collections.Concurrent;

namespace FlyMQ.Replication;

/// <summary>Loops that run until their owner ends. One that fails ends the process, because the node would stand still.</summary>
/// <param name="failed">Told what has failed, and why.</param>
public sealed class BackgroundLoops(Action<string> failed) : IAsyncDisposable
{
    private readonly CancellationTokenSource _ending = new();
    private readonly ConcurrentQueue<Task> _loops = new();

    public CancellationToken Ending => _ending.Token;

    /// <summary>Any thread. A loop that comes after the end does not run.</summary>
    public void Start(string name, Func<CancellationToken, Task> loop) =>
        _loops.Enqueue(Task.Run(() => RunAsync(name, loop)));

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(false);
    }

    private async Task RunAsync(string name, Func<CancellationToken, Task> loop)
    {
        try
        {
            Ending.ThrowIfCancellationRequested();
            await loop(Ending).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Ending.IsCancellationRequested)
        {
            // The owner ends.
        }
        catch (Exception e)
        {
            failed($"{name} has failed: {e}");
        }
    }
}
