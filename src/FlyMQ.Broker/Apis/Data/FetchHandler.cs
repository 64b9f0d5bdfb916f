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

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Topic), (AclOperation.ClusterAction, AclResourceType.Cluster));

    public ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
    {
        var fetch = sessions.Enter(request, context.Version >= TopicIdsSince);
        // The request stays in memory until it is answered, which may take days. So clear its large fields.
        (request.Topics, request.ForgottenTopicsData, request.RackId, request.ClusterId) = ([], [], "", null);
        if (fetch.Error != ErrorCode.None)
        {
            return ValueTask.FromResult(new FetchResponse { ErrorCode = fetch.Error });
        }

        return fetch.IsLargeSession ? FetchLargeSessionAsync(request, fetch, context) : FetchAsync(request, fetch, context);
    }

    // Checking thousands of partitions takes much CPU time. So such fetches take turns, which leaves threads for other clients.
    private async ValueTask<FetchResponse> FetchLargeSessionAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        ValueTask<FetchResponse> fetching;
        using (await _largeSessions.TakeAsync(fetch.Session!.Weight, context.Client.Network, context.Aborted).ConfigureAwait(false))
        {
            // Move to the thread pool. The current thread may be serving the sockets of all clients.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            // The fetch is awaited outside the using block, so that it does not hold the turn while it waits for records.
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
                // The disk has too many queued reads, so the client gets an empty answer and a pause.
                context.ThrottleMs = Math.Max(context.ThrottleMs, BusyDiskThrottleMs);
                return sessions.AnswerWithoutRecords(fetch);
            }

            // Wait for min_bytes. The broker refuses the wait if too many fetches are waiting already.
            var waitWasRefused = round.ShouldWait && !await round.TryWaitAsync().ConfigureAwait(false);
            if (!round.IsReplica && !context.Quotas.TryChargeFetch(context, round.Bytes))
            {
                // The client is over its quota.
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
            }

            if (waitWasRefused)
            {
                // Throttle the client, or it would ask again at once.
                context.ThrottleMs = Math.Max(context.ThrottleMs, Math.Min(request.MaxWaitMs, LongestThrottleMs));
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
