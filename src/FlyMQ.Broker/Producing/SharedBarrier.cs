namespace FlyMQ.Broker.Producing;

/// <summary>One read barrier at a time, however many requests wait for one. Safe to call from any thread.</summary>
/// <param name="readBarrier">That of the metadata quorum.</param>
public sealed class SharedBarrier(Func<CancellationToken, ValueTask> readBarrier, TimeProvider time)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Task _running = Task.CompletedTask;

    // A barrier that has begun may miss what its later callers know of, so they share the next one.
    private Task<bool>? _next;

    /// <returns>True once the image has all that was committed before the call. False if the quorum does not answer.</returns>
    public Task<bool> PassAsync()
    {
        lock (_gate)
        {
            return _next ??= RunAsync(_running);
        }
    }

    private async Task<bool> RunAsync(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _running = _next!;
            _next = null;
        }

        using var limit = new CancellationTokenSource(LongestWait, time);
        try
        {
            await readBarrier(limit.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return true;
        }
        catch (Exception error) when (error is OperationCanceledException or InvalidOperationException)
        {
            return false;
        }
    }
}
