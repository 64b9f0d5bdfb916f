using FlyMQ.Http;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Trails;

/// <summary>Reads the trails of all nodes for a client of this node. Each request has connections of its own.</summary>
public sealed class ClusterTrails(
    int nodeId,
    INodeNetwork nodes,
    IMetadataQuorum metadata,
    TrailServer own,
    TimeProvider time,
    AdminEvents events
)
{
    /// <summary>More handshakes at once could displace those of the cluster's own connections.</summary>
    private const int MaxRequests = 4;

    /// <summary>A node that serves may need long for its archives. One that is fenced may hang.</summary>
    private static readonly TimeSpan ActiveWait = TimeSpan.FromMinutes(1),
        FencedWait = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _requests = new(MaxRequests);

    /// <summary>The ids of all nodes, in order.</summary>
    public IReadOnlyList<int> Nodes => [.. nodes.Peers.Add(nodeId).Order()];

    public async Task<AuditPage> PageAsync(IReadOnlyList<int> asked, TrailRequest request, CancellationToken gone)
    {
        var pages = await AskEachAsync(asked, PageOfAsync, gone).ConfigureAwait(false);
        return MergedTrails.Page([.. pages.OfType<AuditPage>()], request.Limit, request.OldestFirst) with
        {
            Nodes = asked,
            MissingNodes = [.. asked.Where((_, i) => pages[i] is null)],
        };

        async Task<AuditPage?> PageOfAsync(int node)
        {
            if (node == nodeId)
            {
                return await own.PageAsync(request, gone).ConfigureAwait(false);
            }

            using var connection = nodes.Connect(node);
            return await TryAskAsync(node, connection, request, gone).ConfigureAwait(false);
        }
    }

    /// <param name="send">
    /// Is given the nodes that did not answer, and the events of the others. A node that fails later makes the events
    /// throw.
    /// </param>
    public async Task ExportAsync(
        IReadOnlyList<int> asked,
        AuditQuery query,
        Func<IReadOnlyList<int>, Func<ReadingTurn, IEnumerable<AuditRecord>>, Task> send,
        CancellationToken gone
    )
    {
        var connections = asked.Where(node => node != nodeId).ToDictionary(node => node, nodes.Connect);
        try
        {
            int[] others = [.. connections.Keys];
            var begin = new TrailRequest(TrailRequestKind.BeginExport, query);
            var begun = await AskEachAsync(others, node => TryAskAsync(node, connections[node], begin, gone), gone)
                .ConfigureAwait(false);
            int[] missing = [.. others.Where((_, i) => begun[i] is null)];
            IEnumerable<AuditRecord> TrailOf(int node, ReadingTurn turn) =>
                node == nodeId ? own.All(query, turn) : Continue(node, connections[node], turn, gone);

            await send(missing, turn =>
                    MergedTrails.All([.. asked.Except(missing).Select(node => TrailOf(node, turn))])
                )
                .ConfigureAwait(false);
        }
        finally
        {
            foreach (var connection in connections.Values)
            {
                connection.Dispose();
            }
        }
    }

    private async Task<AuditPage?[]> AskEachAsync(
        IReadOnlyList<int> asked,
        Func<int, Task<AuditPage?>> ask,
        CancellationToken gone
    )
    {
        await _requests.WaitAsync(gone).ConfigureAwait(false);
        try
        {
            return await Task.WhenAll(asked.Select(ask)).ConfigureAwait(false);
        }
        finally
        {
            _requests.Release();
        }
    }

    private IEnumerable<AuditRecord> Continue(
        int node,
        INodeConnection connection,
        ReadingTurn turn,
        CancellationToken gone
    )
    {
        var request = new TrailRequest(TrailRequestKind.ContinueExport, new AuditQuery());
        AuditPage? page = null;
        do
        {
            // Without the turn, because the other node may be waiting for this one's.
            turn.While(() =>
                page = AskAsync(node, connection, request, TimeSpan.MaxValue, gone).GetAwaiter().GetResult()
            );
            foreach (var record in page!.Records)
            {
                yield return record;
            }
        } while (page.Next is not null);
    }

    private async Task<AuditPage?> TryAskAsync(
        int node,
        INodeConnection connection,
        TrailRequest request,
        CancellationToken gone
    )
    {
        try
        {
            return await AskAsync(node, connection, request, ActiveWait, gone).ConfigureAwait(false);
        }
        catch (IOException error)
        {
            events.NodeIsMissing(node, error.Message);
            return null;
        }
    }

    private async Task<AuditPage> AskAsync(
        int node,
        INodeConnection connection,
        TrailRequest request,
        TimeSpan longest,
        CancellationToken gone
    )
    {
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(gone);
        var began = time.GetTimestamp();
        Task<ReadOnlyMemory<byte>> asking = connection
            .AskAsync(NodeApi.AuditQuery, request.Encode(), givenUp.Token)
            .AsTask();
        do
        {
            await ((Task)asking)
                .WaitAsync(FencedWait, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        } while (
            !asking.IsCompleted
            && metadata.Image.BrokerOrNull(node) is { IsActive: true }
            && time.GetElapsedTime(began) < longest
        );

        await givenUp.CancelAsync().ConfigureAwait(false);
        try
        {
            return AuditPage.Read(await asking.ConfigureAwait(false));
        }
        catch (OperationCanceledException) when (!gone.IsCancellationRequested)
        {
            throw new IOException($"Node {node} does not answer.");
        }
    }
}
