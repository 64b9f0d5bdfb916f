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
/// Handles Fetch: returns records of the requested partitions. The handler waits until <c>min_bytes</c> are available or <c>max_wait_ms</c> have passed.
/// The first batch is sent even if it exceeds the size limits (KIP-74). <see cref="FetchRound"/> checks the client's permissions and does the reads.
/// Supports sessions (KIP-227), leader epochs (KIP-320, KIP-595) and topic ids (KIP-516).
/// </summary>
internal sealed class FetchHandler(FetchServices services, FetchSessions sessions, RequestTracing? tracing)
    : IApiHandler<FetchRequest, FetchResponse>
{
    private const short TopicIdsSince = 13;
    private const int BusyDiskThrottleMs = 500, LongestThrottleMs = 1000;

    private readonly Turns _largeSessionTurns = new();

    // Consumers need Read. A fetch that comes from a replica needs ClusterAction.
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Topic), (AclOperation.ClusterAction, AclResourceType.Cluster));

    public ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
    {
        var fetch = sessions.Enter(request, usesTopicIds: context.Version >= TopicIdsSince);
        ClearLargeFields(request);
        if (fetch.Error != ErrorCode.None)
        {
            return ValueTask.FromResult(new FetchResponse { ErrorCode = fetch.Error });
        }

        return fetch.IsLargeSession ? FetchLargeSessionAsync(request, fetch, context) : FetchAsync(request, fetch, context);
    }

    // The request stays in memory until it is answered. These fields can be large, and FetchSessions has already taken what it needs from them.
    private static void ClearLargeFields(FetchRequest request)
    {
        request.Topics = [];
        request.ForgottenTopicsData = [];
        request.RackId = "";
        request.ClusterId = null;
    }

    // A session with thousands of partitions costs much CPU time. Its fetches queue for a turn, so that they cannot occupy all threads.
    private ValueTask<FetchResponse> FetchLargeSessionAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        // Copying the session's partition list is expensive, so do it only after the fetch has got its turn.
        ValueTask<FetchResponse> FetchInTurnAsync() => FetchAsync(request, fetch.WithSessionPartitions(), context);

        // Turns are shared fairly among the clients' addresses. RunAsync holds the turn only until the first await that suspends the fetch.
        return _largeSessionTurns.RunAsync(fetch.Session!.Weight, context.Client.Network, FetchInTurnAsync, context.Aborted);
    }

    private async ValueTask<FetchResponse> FetchAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        var round = new FetchRound(services, request, fetch, context, tracing);
        try
        {
            if (!await round.TryReadAsync().ConfigureAwait(false))
            {
                // The disk has too many queued reads. Throttle the client, and send an empty answer.
                context.ThrottleMs = Math.Max(context.ThrottleMs, BusyDiskThrottleMs);
                return sessions.AnswerWithoutRecords(fetch);
            }

            var waitWasRefused = false;
            if (round.ShouldWait)
            {
                // Wait for min_bytes. A waiting fetch keeps its partition list in memory, so the broker refuses the wait when memory is short.
                waitWasRefused = !await round.TryWaitAsync().ConfigureAwait(false);
            }

            if (!round.IsReplica && !context.Quotas.TryChargeFetch(context, round.Bytes))
            {
                // The client is over its quota. TryChargeFetch has set the throttle time.
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
            }

            if (waitWasRefused)
            {
                // The fetch could not wait, so the client gets less than min_bytes. Throttle the client, or it would ask again in a tight loop.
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
