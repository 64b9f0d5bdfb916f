using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// Starts the fetches of large sessions one at a time. Such a request has a few bytes, but the broker reads thousands of partitions for it. Without this line, a few clients could
/// occupy all threads. Safe to call from any thread.
/// </summary>
internal sealed class LargeSessionLine
{
    private readonly Turns _turns = new();

    /// <param name="fetch">A fetch whose partitions are still only in its session.</param>
    /// <param name="context">The context of the request.</param>
    /// <param name="run">Gets the fetch with its partitions, and carries it out.</param>
    public async ValueTask<FetchResponse> RunAsync(FetchContext fetch, RequestContext context, Func<FetchContext, ValueTask<FetchResponse>> run)
    {
        ValueTask<FetchResponse> running;
        using (await _turns.TakeAsync(fetch.Session!.Weight, context.Client.Network, context.Aborted).ConfigureAwait(false))
        {
            // The caller's thread may be serving the sockets of other clients.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            running = run(fetch.WithSessionPartitions());
        }

        // The turn has ended, so a fetch that waits for records holds up nobody.
        return await running.ConfigureAwait(false);
    }
}
