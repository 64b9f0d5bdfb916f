using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Fetch: returns records of the requested partitions. The handler waits until there are <c>min_bytes</c> of them, but no longer than <c>max_wait_ms</c>.
/// The first batch is sent even if it exceeds the size limits (KIP-74). Supports sessions (KIP-227), leader epochs (KIP-320, KIP-595) and topic ids (KIP-516).
/// </summary>
internal sealed class FetchHandler(FetchServices services, FetchSessions sessions, RequestTracing? tracing)
    : IApiHandler<FetchRequest, FetchResponse>
{
    private const short TopicIdsSince = 13;
    private const int BusyDiskThrottleMs = 500, LongestThrottleMs = 1000;

    private readonly Turns _largeSessions = new();

    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Read, AclResourceType.Topic), (AclOperation.ClusterAction, AclResourceType.Cluster));

    public ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
    {
        var fetch = sessions.Enter(request, context.Version >= TopicIdsSince);
        // A client can make a fetch wait for days. Free the request's large fields, which are no longer needed.
        (request.Topics, request.ForgottenTopicsData, request.RackId, request.ClusterId) = ([], [], "", null);
        return fetch.Error != ErrorCode.None ? ValueTask.FromResult(new FetchResponse { ErrorCode = fetch.Error })
            : fetch.IsLargeSession ? FetchLargeSessionAsync(request, fetch, context)
            : FetchAsync(request, fetch, context);
    }

    // A session with thousands of partitions takes long to go through. Such fetches start one at a time, so that other clients still get a thread.
    private async ValueTask<FetchResponse> FetchLargeSessionAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        ValueTask<FetchResponse> fetching;
        using (await _largeSessions.TakeAsync(fetch.Session!.Places, context.Client.Network, context.Aborted).ConfigureAwait(false))
        {
            // Move to the thread pool, because this thread may be the one that polls the sockets.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            // Start the fetch here, but await it below. It must give up its turn before it waits for records.
            fetching = FetchAsync(request, fetch.WithAllPartitions(), context);
        }

        return await fetching.ConfigureAwait(false);
    }

    private async ValueTask<FetchResponse> FetchAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        var round = new FetchRound(services, request, fetch, context, tracing);
        try
        {
            if (!await round.TryReadAsync().ConfigureAwait(false))
            {
                // Too many reads are queued for the disk.
                context.PauseMs = Math.Max(context.PauseMs, BusyDiskThrottleMs);
                return sessions.AnswerWithoutRecords(fetch);
            }

            var couldNotWait = false;
            if (round.ShouldWait)
            {
                // The long poll.
                couldNotWait = !await round.TryWaitAsync().ConfigureAwait(false);
            }

            if (!round.IsReplica && !context.Quotas.MayFetch(context, round.Bytes))
            {
                // The client is over its quota.
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
            }

            if (couldNotWait)
            {
                // Too many fetches are waiting already, so this one is answered early. Throttle the client, or it would ask again at once.
                context.PauseMs = Math.Max(context.PauseMs, Math.Min(request.MaxWaitMs, LongestThrottleMs));
            }

            return round.Answer();
        }
        catch
        {
            round.ReleaseRecords();
            throw;
        }
    }
}
