namespace FlyMQ.Tiering;

/// <summary>Gives each call of a real store its time limit, and its one type of failure.</summary>
/// <param name="causeOf">Tells the store's own exceptions apart.</param>
/// <param name="explain">Says what has gone wrong, for an operator.</param>
public sealed class StoreCalls(
    BucketAddress bucket,
    TimeProvider time,
    Func<Exception, StoreCause> causeOf,
    Func<StoreCause, Exception, string> explain
)
{
    /// <summary>A call has this long, and more for its bytes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>A copy has the time for so many bytes, because its caller does not know the size.</summary>
    public const int LargestCopyBytes = 128 << 20;

    private const int SlowestBytesPerSecond = 256 << 10;
    private const int LongestQuote = 200;

    /// <summary>A store's words reach logs and terminals, so they stay one short line.</summary>
    public static string Quote(string text) =>
        string.Concat(text.Take(LongestQuote).Select(letter => char.IsControl(letter) ? ' ' : letter));

    /// <param name="verb">Such as "Reading".</param>
    /// <param name="call">Has to end when its token is cancelled.</param>
    public async Task<T> RunAsync<T>(
        string verb,
        string key,
        int bytes,
        Func<CancellationToken, Task<T>> call,
        CancellationToken cancellation
    )
    {
        var limit = Timeout + TimeSpan.FromSeconds(bytes / SlowestBytesPerSecond);
        using var timeout = new CancellationTokenSource(limit, time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            // A fetch calls on a thread that polls clients' sockets, and an SDK may block to find its credentials.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return await call(ending.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // An SDK lets the exceptions of sockets, TLS, XML and its credentials through, in many types.
            cancellation.ThrowIfCancellationRequested();
            var reason = timeout.IsCancellationRequested
                ? new TimeoutException($"No answer within {limit.TotalSeconds:0} s.")
                : error;
            var cause = causeOf(reason);
            throw new ObjectStoreException(cause, $"{verb} {bucket.Of(key)} failed: {explain(cause, reason)}", reason);
        }
        finally
        {
            // An object's last bytes arrive on such a thread too. The caller must not check or compact them there.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }
}
