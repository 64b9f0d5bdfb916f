namespace FlyMQ.Observability.Prometheus;

/// <summary>
/// Writes one page at a time, because each takes a view of all topics and groups. Scrapes that come while one is written share the next. So a page is never older than
/// the request for it, and no scraper sees a counter go back.
/// </summary>
/// <param name="write">Writes the page.</param>
internal sealed class SharedPages(Func<ExpositionWriter, CancellationToken, Task> write)
{
    /// <summary>No scraper waits longer. A shard of groups that hangs must not keep those from being served that come later.</summary>
    private static readonly TimeSpan WriteBound = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Task<WrittenPage>?[] _next = new Task<WrittenPage>?[Enum.GetValues<ExpositionFormat>().Length];
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>The next page of this form. Any thread may ask.</summary>
    public Task<WrittenPage> NextAsync(ExpositionFormat format)
    {
        lock (_gate)
        {
            if (_next[(int)format] is { } waiting)
            {
                return waiting;
            }

            return _next[(int)format] = WriteAsync(format);
        }
    }

    private async Task<WrittenPage> WriteAsync(ExpositionFormat format)
    {
        // The one before ends in bounded time. Yields in any case, because the caller has the lock.
        await _turn.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            lock (_gate)
            {
                // The view is taken now. A later scrape wants a later one.
                _next[(int)format] = null;
            }

            using var bound = new CancellationTokenSource(WriteBound);
            return await WrittenPage.WriteAsync(format, write, bound.Token).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }
}
