namespace FlyMQ.Broker.Requests;

/// <summary>
/// The time that a client gives an administrative request. When it is over the request is answered with REQUEST_TIMED_OUT, and the work goes on.
/// </summary>
internal sealed class RequestDeadline : IDisposable
{
    private readonly RequestContext _context;
    private readonly CancellationTokenSource _time;
    private readonly CancellationTokenSource _either;

    /// <param name="context">The request; its client may leave before.</param>
    /// <param name="timeoutMs">As the client says; nothing is waited for when it is 0 or less.</param>
    public RequestDeadline(RequestContext context, int timeoutMs)
    {
        _context = context;
        _time = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(0, timeoutMs)), context.Clock);
        _either = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, _time.Token);
    }

    /// <summary>Abandons the wait, never the work.</summary>
    public CancellationToken Token => _either.Token;

    /// <summary>The client is there and waits for an answer, but no longer for the work.</summary>
    public bool IsOver => _time.IsCancellationRequested && !_context.Aborted.IsCancellationRequested;

    public void Dispose()
    {
        _either.Dispose();
        _time.Dispose();
    }
}
