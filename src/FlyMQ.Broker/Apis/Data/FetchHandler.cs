using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Fetch: returns records of the requested partitions. The handler waits until <c>min_bytes</c> are available or <c>max_wait_ms</c> have passed.
/// The first batch is sent even if it is larger than <c>max_bytes</c> or <c>partition_max_bytes</c> (KIP-74).
/// <see cref="FetchRound"/> checks the client's permissions and does the reads.
/// Supports sessions (KIP-227), leader epochs (KIP-320, KIP-595), fetching from followers (KIP-392) and topic ids (KIP-516).
/// </summary>
internal sealed class FetchHandler(FetchServices services, FetchSessions sessions, RequestTracing? tracing)
    : IApiHandler<FetchRequest, FetchResponse>
{
    private const short TopicIdsSince = 13;
    private const int BusyDiskThrottleMs = 500, MaxThrottleMs = 1000;

    private readonly LargeSessionLine _largeSessions = new();

    // A consumer needs the Read permission on the topic. If a request sets replica_id, the client is acting as another broker and needs the ClusterAction permission, as in Kafka.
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

    // A fetch can wait a long time, and its request stays in memory meanwhile. To save memory, clear the request's lists and strings.
    // This is safe: sessions.Enter() has already taken what the fetch needs.
    private void ClearLargeFields(FetchRequest request)
    {
        request.Topics = [];
        request.ForgottenTopicsData = [];
        // The name of a known rack is shared with the metadata.
        request.RackId = services.Racks?.RackOf(request.RackId)?.Name ?? "";
        request.ClusterId = null;
    }

    // A large fetch session is one that covers more than a thousand partitions. Each fetch in such a session takes a lot of CPU time.
    // These fetches wait in a queue, so that they cannot occupy all threads.
    private ValueTask<FetchResponse> FetchLargeSessionAsync(FetchRequest request, FetchContext queued, RequestContext context)
        => _largeSessions.RunAsync(queued, context, fetch => FetchAsync(request, fetch, context));

    private async ValueTask<FetchResponse> FetchAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        var round = new FetchRound(services, request, fetch, context, tracing);
        try
        {
            if (!await round.TryReadAsync().ConfigureAwait(false))
            {
                // Nothing was read, because the disk has too many queued reads. Tell the client to come back later.
                context.Throttle(BusyDiskThrottleMs);
                return sessions.AnswerWithoutRecords(fetch);
            }

            // Wait for min_bytes. A fetch is not always allowed to wait. For example, too many others may be waiting already. In that case TryWaitAsync returns false at once.
            var isWaitRefused = round.ShouldWait && !await round.TryWaitAsync().ConfigureAwait(false);
            if (isWaitRefused)
            {
                // This fetch was not allowed to wait, so it is answered now. Delay the client's next request, so that it does not ask again in a tight loop.
                context.Throttle(Math.Min(request.MaxWaitMs, MaxThrottleMs));
            }

            if (!round.IsReplica && !context.Quotas.TryChargeFetch(context, round.Bytes))
            {
                // The client is over its quota. TryChargeFetch has set the throttle time.
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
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
