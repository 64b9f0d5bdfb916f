namespace FlyMQ.Registry.Store;

/// <summary>Lets one node's changes of a subject take turns, so that they do not outdate each other. Safe to call from any thread.</summary>
internal sealed class SubjectTurns
{
    private readonly Lock _gate = new();

    // Only the subjects for which a change runs or waits.
    private readonly Dictionary<string, (SemaphoreSlim Turn, int Changes)> _busy = new(StringComparer.Ordinal);

    /// <param name="cancellation">Abandons only a change that has not begun.</param>
    public async Task<T> RunAsync<T>(string subject, Func<Task<T>> change, CancellationToken cancellation)
    {
        var turn = Count(subject, 1);
        try
        {
            await turn.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                return await change().ConfigureAwait(false);
            }
            finally
            {
                turn.Release();
            }
        }
        finally
        {
            Count(subject, -1);
        }
    }

    private SemaphoreSlim Count(string subject, int more)
    {
        lock (_gate)
        {
            var (turn, changes) = _busy.Remove(subject, out var known) ? known : (new SemaphoreSlim(1), 0);
            if (changes + more > 0)
            {
                _busy[subject] = (turn, changes + more);
            }

            return turn;
        }
    }
}
