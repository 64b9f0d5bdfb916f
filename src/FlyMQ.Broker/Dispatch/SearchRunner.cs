namespace FlyMQ.Broker.Dispatch;

/// <summary>
/// Runs the searches by time of one request, one after the other. A search reads files and decompresses a batch, so it counts as <see cref="HeavyWork"/>.
/// Dispose the runner after the last search.
/// </summary>
/// <remarks>
/// A large request may have a <see cref="RequestTurn"/>, which makes other requests wait. Normally it gives up the turn before it searches. That fails when the memory for waiting requests is full.
/// The request must then finish quickly: it searches only if it need not wait, and only for five seconds.
/// </remarks>
internal sealed class SearchRunner(HeavyWork heavy, RequestContext context) : IDisposable
{
    private static readonly TimeSpan MaxTimeInTurn = TimeSpan.FromSeconds(5);

    private readonly long _began = context.Clock.GetTimestamp();
    private KeptPlace? _place;

    /// <returns>False if the broker is too busy, and the search was not run.</returns>
    public async ValueTask<bool> TryRunAsync(Action search)
    {
        if (_place?.TryKeep() != true)
        {
            // HeavyWork notices a disconnect only while it waits.
            context.Aborted.ThrowIfCancellationRequested();
            var taken = context.TryEndTurn() ? await heavy.WaitToSearchAsync(context.Client, context.Aborted).ConfigureAwait(false)
                : _place is null || context.Clock.GetElapsedTime(_began) <= MaxTimeInTurn ? heavy.TryToSearch()
                : null;
            if (taken is not { } place)
            {
                return false;
            }

            _place = new KeptPlace(place, context.Clock);
        }

        await WorkThreads.Heavy.EnterAsync();
        search();
        return true;
    }

    public void Dispose() => _place?.Dispose();
}
