using System.Net;
using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles Fetch: reads the partitions in the order of the request, and waits until there are <c>min_bytes</c> or <c>max_wait_ms</c> is over. The first batch is
/// always whole (KIP-74). Supports sessions (KIP-227), leader epochs (KIP-320, KIP-595) and topic ids (KIP-516).
/// </summary>
internal sealed class FetchHandler(FetchServices services, FetchSessions sessions, RequestTracing? tracing)
    : IApiHandler<FetchRequest, FetchResponse>
{
    private const short TopicIdsSince = 13;

    /// <summary>The longest pause of a client whose fetch finds no room to wait.</summary>
    private const int LongestPauseMs = 1000;

    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Read, AclResourceType.Topic), (AclOperation.ClusterAction, AclResourceType.Cluster));

    public async ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
    {
        var byId = context.Version >= TopicIdsSince;
        var fetch = sessions.Enter(request, byId);
        if (fetch.Error != ErrorCode.None)
        {
            return new FetchResponse { ErrorCode = fetch.Error };
        }

        // The fetch may wait for days. It keeps the partitions that it watches, each once, and not the lists that named them.
        (request.Topics, request.ForgottenTopicsData) = ([], []);
        var round = new FetchRound(services, request, fetch, context, tracing);
        try
        {
            if (round.ReadsFiles())
            {
                // Reading files may wait for the disk, and this thread serves other connections too. So go on in the thread pool.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }

            round.ReadAll();
            var mustPause = round.ShouldWait && !await TryWaitAsync(round, context.Client.Network, fetch.Partitions.Sum(static p => p.Key.Places) + FetchKey.PlacesOf(context.ClientId ?? "")).ConfigureAwait(false);
            if (!round.IsReplica && !context.Quotas.MayFetch(context, round.Bytes))
            {
                round.ReleaseRecords();
                return sessions.AnswerWithoutRecords(fetch);
            }

            if (mustPause)
            {
                // Otherwise the client would ask again at once. It pauses for as long as it wanted to wait, up to a second, and its partitions take no memory meanwhile.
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

    /// <returns>False when too many partitions are waited for already.</returns>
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
