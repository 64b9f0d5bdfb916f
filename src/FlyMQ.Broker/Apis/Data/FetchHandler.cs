using System.Net;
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
/// Handles Fetch: reads the partitions in the order of the request or of its session. It waits until it has <c>min_bytes</c>, but at most <c>max_wait_ms</c>.
/// The first batch is sent even if it exceeds the size limits (KIP-74). Supports sessions (KIP-227), leader epochs (KIP-320, KIP-595) and topic ids (KIP-516).
/// </summary>
internal sealed class FetchHandler(FetchServices services, FetchSessions sessions, RequestTracing? tracing)
    : IApiHandler<FetchRequest, FetchResponse>
{
    private const short TopicIdsSince = 13;

    /// <summary>When too many partitions are watched, a fetch is throttled instead of waiting. This is the longest such throttle.</summary>
    private const int LongestPauseMs = 1000;

    /// <summary>How long a fetch is throttled when too many partitions are queued for disk reads. It is answered without records.</summary>
    private const int BusyDiskPauseMs = 500;

    private readonly Turns _largeSessions = new();

    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Read, AclResourceType.Topic), (AclOperation.ClusterAction, AclResourceType.Cluster));

    public ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
    {
        var fetch = sessions.Enter(request, context.Version >= TopicIdsSince);
        // Free the request's lists, because the wait may last for days. The partitions were copied into the FetchContext or its session, without duplicates.
        (request.Topics, request.ForgottenTopicsData, request.RackId, request.ClusterId) = ([], [], "", null);
        return fetch.Error != ErrorCode.None ? ValueTask.FromResult(new FetchResponse { ErrorCode = fetch.Error })
            : fetch.IsUnlisted ? FetchInTurnAsync(request, fetch, context)
            : FetchAsync(request, fetch, context);
    }

    private async ValueTask<FetchResponse> FetchInTurnAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        ValueTask<FetchResponse> fetching;
        using (await _largeSessions.TakeAsync(fetch.Session!.Places, context.Client.Network, context.Aborted).ConfigureAwait(false))
        {
            // Start FetchAsync inside the using block but await it outside, so that a waiting fetch does not hold the turn.
            // Always move to the thread pool: TakeAsync may have completed at once, on the thread that polls sockets.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            fetching = FetchAsync(request, fetch.Listed(), context);
        }

        return await fetching.ConfigureAwait(false);
    }

    private async ValueTask<FetchResponse> FetchAsync(FetchRequest request, FetchContext fetch, RequestContext context)
    {
        var round = new FetchRound(services, request, fetch, context, tracing);
        try
        {
            var places = fetch.Partitions.Sum(static p => p.Key.Places) + FetchKey.PlacesOf(context.ClientId ?? "");
            if (WorkThreads.FileReaders.IsCurrent || !round.ReadsFiles())
            {
                round.ReadAll();
            }
            else if (!await TryReadFilesAsync(round, context.Client.Network, places, context.Aborted).ConfigureAwait(false))
            {
                context.PauseMs = Math.Max(context.PauseMs, BusyDiskPauseMs);
                return sessions.AnswerWithoutRecords(fetch);
            }

            var mustPause = round.ShouldWait && !await TryWaitAsync(round, context.Client.Network, places).ConfigureAwait(false);
            if (!round.IsReplica && !context.Quotas.MayFetch(context, round.Bytes))
            {
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
            }

            if (mustPause)
            {
                // The fetch was not allowed to wait, so the client would ask again at once. Throttle it for max_wait_ms, at most a second. Unlike a wait, that holds no memory.
                context.PauseMs = Math.Max(context.PauseMs, Math.Min(request.MaxWaitMs, LongestPauseMs));
            }

            return round.Answer();
        }
        catch
        {
            round.ReleaseRecords();
            throw;
        }
    }

    /// <returns>False if nothing was read, because the limit on partitions queued for disk reads is reached.</returns>
    private async ValueTask<bool> TryReadFilesAsync(FetchRound round, IPAddress client, int places, CancellationToken aborted)
    {
        // Cap the places that are requested. Otherwise a fetch larger than the limit could never read, even when alone.
        using var wait = services.Reading.TryEnter(client, Math.Min(places, services.Reading.MostOfOne));
        if (wait is null)
        {
            return false;
        }

        await ThreadShares.FileReaders.YieldAsync(client);
        // A client may disconnect with thousands of fetches still queued. Once one of them throws here, the connection skips the rest.
        aborted.ThrowIfCancellationRequested();
        round.ReadAll();
        return true;
    }

    /// <returns>False if the fetch may not wait, because other fetches already wait for too many partitions.</returns>
    private async ValueTask<bool> TryWaitAsync(FetchRound round, IPAddress client, int places)
    {
        using var wait = services.Waiting.TryEnter(client, places);
        if (wait is null)
        {
            return false;
        }

        do
        {
            await round.WaitForMoreAsync().ConfigureAwait(false);
        }
        while (round.ShouldWait && wait.MayGoOn);
        return true;
    }
}
